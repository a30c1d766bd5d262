// Package specialtopics knows the topics in which Kafka and the tools around it keep their own
// state, and what breaks if one of them changes.
package specialtopics
