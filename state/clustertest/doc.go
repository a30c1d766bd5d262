// Package clustertest has one suite of behaviours that every cluster must show: a real
// Apache Kafka, and the sandbox. Each was observed on a real cluster first; if the
// sandbox differs, the sandbox is wrong.
//
// Read subjects_test.go first. To cover a new subject, add a file with one function, and add a line
// to subjects. The package realkafka starts Apache Kafka for all tests.
package clustertest
