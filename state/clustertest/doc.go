// Package clustertest has one suite of behaviours that every cluster must show: a real
// Apache Kafka, and the sandbox. Each was observed on a real cluster first; if the
// sandbox differs, the sandbox is wrong.
//
// Read subjects_test.go first. To cover another Kafka feature, write a func(*suite) that checks the feature, and
// list that function in the table named subjects. The package realkafka starts Apache Kafka for all tests.
package clustertest
