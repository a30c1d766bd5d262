// Package settings manages the temporary settings of a run: throttles, and a min.insync.replicas that is
// lowered during copies. It writes them, reads them back, and restores the earlier values.
//
// Package moves says which settings are needed. Package temporary decides what to do with a setting, given the
// journal's record and the value that the brokers show. This package carries out those decisions.
//
//	settings.go    writes the settings; read it first
//	restore.go     restores the earlier values
//	alter.go       sends the writes of both files to Kafka
//	lag.go         handles brokers that show a write late
//	own_writes.go  recognizes ballast's own values on such brokers
//	others.go      handles the rates that somebody lowers, and the lists that somebody edits
//	topic_ids.go   handles topics that are deleted and created again
package settings
