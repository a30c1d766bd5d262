// Package habits has hints for people who know Terraform, topicctl or Kafka's own tools: what to
// write in ballast instead of a name, a value, a flag or a command.
package habits
