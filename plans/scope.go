package plans

import (
	"slices"

	"ballast/config"
)

// Scope is the set of addresses that a plan can change. Declarations outside of it restrict
// where replicas go, but start nothing. The zero Scope is everything.
type Scope struct {
	Limited   bool      `json:"limited"`
	Addresses []Address `json:"addresses,omitempty"` // of a limited scope, sorted
}

// Only returns the scope of exactly these addresses. Without any, a plan changes nothing.
func Only(addresses ...Address) Scope {
	sorted := slices.Sorted(slices.Values(addresses))
	return Scope{Limited: true, Addresses: slices.Compact(sorted)}
}

// Has reports whether an address is in the scope.
func (s Scope) Has(a Address) bool {
	_, found := slices.BinarySearch(s.Addresses, a)
	return found || !s.Limited
}

// Outside is what a plan leaves as it is, because it is outside of the scope.
type Outside struct {
	Drifted int `json:"drifted"` // addresses that differ from their declarations
	Errors  int `json:"errors"`
}

// Review is what a pull request changes besides the cluster.
type Review struct {
	Blocks          []config.BlockChange `json:"blocks,omitempty"`
	ChangesThrottle bool                 `json:"changes_throttle,omitempty"`
}
