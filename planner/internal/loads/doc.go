// Package loads compares the brokers in two snapshots, before and after a plan: their replicas,
// leaders, disk use and traffic, and what they take over if another fails. Read table.go first.
package loads
