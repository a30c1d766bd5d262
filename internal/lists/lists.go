// Package lists has the functions on slices that the standard library lacks.
package lists

import (
	"slices"
)

// Map applies a function to each element, and returns the results.
func Map[T, U any](list []T, of func(T) U) []U {
	var out []U
	for _, x := range list {
		out = append(out, of(x))
	}
	return out
}

// Filter returns a new list of the elements for which keep is true.
func Filter[T any](list []T, keep func(T) bool) []T {
	var out []T
	for _, x := range list {
		if keep(x) {
			out = append(out, x)
		}
	}
	return out
}

// Set returns the elements of a list as the keys of a map.
func Set[T comparable](list []T) map[T]bool {
	out := map[T]bool{}
	for _, x := range list {
		out[x] = true
	}
	return out
}

// SortedUnique returns the different names of a list, sorted.
func SortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// GroupBy puts items with the same key together, in the order of the first of each.
func GroupBy[T any, K comparable](list []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range list {
		k := key(item)
		i, known := index[k]
		if !known {
			i = len(groups)
			index[k] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], item)
	}
	return groups
}
