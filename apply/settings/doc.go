// Package settings writes the temporary settings that tasks need, reads them back, and restores
// them. Package temporary decides what to do with each value, and package moves which values
// are needed. Read settings.go, then restore.go.
package settings
