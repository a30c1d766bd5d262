// Package risks says what a reviewer should know about the change of one topic, such as deleted
// records or fewer replicas. Each risk is a function in the list in risks.go.
package risks
