package apply

import (
	"slices"

	"ballast/state"
)

// mapSlice applies a function to each element, and returns the results.
func mapSlice[T, U any](list []T, of func(T) U) []U {
	var out []U
	for _, x := range list {
		out = append(out, of(x))
	}
	return out
}

// filter returns a new list of the elements for which keep is true.
func filter[T any](list []T, keep func(T) bool) []T {
	var out []T
	for _, x := range list {
		if keep(x) {
			out = append(out, x)
		}
	}
	return out
}

func setOf[T comparable](list []T) map[T]bool {
	out := map[T]bool{}
	for _, x := range list {
		out[x] = true
	}
	return out
}

// union appends the brokers that a list does not have yet.
func union(list []state.BrokerID, more ...state.BrokerID) []state.BrokerID {
	return append(list, state.Without(more, list)...)
}

// sortedUnique returns the different names of a list, sorted.
func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
