// Package git reads a configuration from the objects of a repository, so that a review and a merge
// see the same bytes on any machine. It runs the program git, and never changes the repository.
//
// checkout.go has the commits, objects.go their files, and configuration.go evaluates those. The first
// line of an error says what is wrong, and the others say what to do.
package git
