// Package warnings names the declarations that a plan cannot fulfil, such as a drain that leaves
// replicas behind. Each warning is a function in the list in warnings.go. Problems of the cluster
// itself are in package findings.
package warnings
