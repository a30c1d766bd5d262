// Package calculators shows the answers of size, allocate and consumers, one file for each.
package calculators
