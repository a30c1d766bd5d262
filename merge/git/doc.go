// Package git reads a configuration as it was at earlier commits. It runs the program git, and
// never changes the repository.
//
// checkout.go has the commits, and configuration.go evaluates them. The first line of an error
// says what is wrong, and the others say what to do.
package git
