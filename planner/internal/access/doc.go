// Package access compares principal blocks with the live ACLs, and plans grants and revocations.
// It refuses a plan that locks ballast out. Read access.go first.
package access
