// Package values converts the known value of an attribute to a Go value. Its errors say what to write.
package values
