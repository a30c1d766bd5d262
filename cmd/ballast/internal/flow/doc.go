// Package flow leads from a directory to a changed cluster: load the configuration, connect, observe,
// plan, check and apply. It knows neither flags nor the terminal: a command passes Options and a View.
//
// Read workspace.go first, then planning.go and apply.go. Each builds on the one before.
package flow
