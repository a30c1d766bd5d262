// Package validate finds the errors of a configuration that depend on the cluster, such as an
// unknown rack or fewer partitions than exist. A plan does not change a topic with errors.
// Read validate.go first. Package config finds the errors that need no cluster.
package validate
