// Package estimate simulates the moves of a plan with package schedule. It returns how long they
// take and what each broker sends and receives. Read estimate.go first. space_checks.go reports
// disks that are too small for the copies.
package estimate
