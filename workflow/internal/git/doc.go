// Package git reads a configuration from the commits of a repository instead of from its working tree. A
// review and a merge therefore see the same bytes on any machine. It runs the program git, and never
// changes the repository.
//
// checkout.go finds commits, objects.go reads their files, and configuration.go evaluates them. In an
// error of this package, the first line says what is wrong, and further lines say what to do.
//
// A function that cannot answer its question returns an error instead of false. That happens if git fails, or if a
// shallow checkout lacks the commits that it needs.
package git
