// Package schema declares the names of the configuration language: its blocks, their labels and their attributes.
// Package config reads their values.
package schema
