package state

// ByBroker is a map from broker ids to values, for code that makes millions of lookups. It is
// faster than a Go map, because it keeps small ids, which are the usual ones, as indexes of a
// slice. The zero value is an empty map.
type ByBroker[T any] struct {
	small []T
	other map[BrokerID]T
}

// maxSmallID is the largest id that ByBroker keeps in its slice.
const maxSmallID = 1 << 14

// Get returns the value of a broker, or the zero value.
func (m *ByBroker[T]) Get(id BrokerID) T {
	if id >= 0 && int(id) < len(m.small) {
		return m.small[id]
	}
	// A small id beyond the end of the slice was never set. The map lacks it too, and so gives the zero value.
	return m.other[id]
}

// Set sets the value of a broker.
func (m *ByBroker[T]) Set(id BrokerID, value T) {
	if id >= 0 && id <= maxSmallID {
		missing := max(0, int(id)+1-len(m.small))
		m.small = append(m.small, make([]T, missing)...)
		m.small[id] = value
		return
	}
	if m.other == nil {
		m.other = map[BrokerID]T{}
	}
	m.other[id] = value
}
