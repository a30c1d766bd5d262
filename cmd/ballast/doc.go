// Command ballast plans and applies changes to Kafka topics, ACLs and brokers.
//
// Each command is in the file of its name, such as plan.go. planning.go makes the plan
// that several commands share, connect.go connects to clusters, and apply_checks.go has
// the checks that can refuse a plan. suggest.go builds the commands that messages suggest.
// Read main.go first.
package main
