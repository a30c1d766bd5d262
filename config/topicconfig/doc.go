// Package topicconfig knows Kafka's topic configs: which values are valid, which values mean the same, and
// which keys belong to other tools. The definitions are in state.TopicConfigs.
//
// Read topicconfig.go first. declared.go checks a config as a person writes it: it reads units, and detects typos.
package topicconfig
