// Package functions has the functions of the language that depend only on their arguments. Read
// functions.go first. limits.go has the costs and limits of those that can produce large values.
package functions
