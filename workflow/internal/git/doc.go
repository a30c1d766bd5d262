// Package git reads a configuration from the commits of a repository instead of from its working tree. A
// review and a merge therefore see the same bytes on any machine. It runs the program git, and changes
// no file, index or branch. Only MergeInto adds objects.
//
// checkout.go finds commits, objects.go reads their files, and configuration.go evaluates them.
// submodules.go finds the team folders that are submodules. In an error of this package, the first line
// says what is wrong, and further lines say what to do.
//
// Some functions, such as Checkout.Contains, answer a yes-or-no question about commits. If git fails, or if a shallow
// checkout lacks the commits, the answer is unknown. Such a function then returns an error, and does not answer "no".
package git
