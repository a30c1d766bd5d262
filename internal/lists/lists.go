// Package lists has the functions on slices that the standard library lacks, and a parallel loop.
package lists

import (
	"cmp"
	"slices"
	"sort"
)

// Map applies a function to each element, and returns the results. It returns nil for an empty list.
func Map[T, U any](list []T, of func(T) U) []U {
	var out []U
	for _, x := range list {
		out = append(out, of(x))
	}
	return out
}

// Filter returns a new list of the elements for which keep is true. It returns nil if there are none.
func Filter[T any](list []T, keep func(T) bool) []T {
	var out []T
	for _, x := range list {
		if keep(x) {
			out = append(out, x)
		}
	}
	return out
}

// All reports whether holds is true for every element. That is the case for an empty list.
func All[T any](list []T, holds func(T) bool) bool {
	for _, x := range list {
		if !holds(x) {
			return false
		}
	}
	return true
}

// Set returns the elements of a list as the keys of a map.
func Set[T comparable](list []T) map[T]bool {
	out := map[T]bool{}
	for _, x := range list {
		out[x] = true
	}
	return out
}

// SortedUnique returns a sorted copy of a list, without duplicates.
func SortedUnique[S cmp.Ordered](names []S) []S {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// ByKey returns the elements of a list by their keys, in their order.
func ByKey[T any, K comparable](list []T, key func(T) K) map[K][]T {
	index := map[K][]T{}
	for _, element := range list {
		k := key(element)
		index[k] = append(index[k], element)
	}
	return index
}

// SortedRun returns the part of a sorted list for which compare is 0. It must be negative before that part, and
// positive after it.
func SortedRun[T any](sorted []T, compare func(T) int) []T {
	start := sort.Search(len(sorted), func(i int) bool { return compare(sorted[i]) >= 0 })
	end := sort.Search(len(sorted), func(i int) bool { return compare(sorted[i]) > 0 })
	return sorted[start:end:end]
}

// GroupBy splits a list into groups of items with the same key. The groups are in the order in which their
// keys first occur.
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
