package mincost

// Cost is what a change costs. Costs compare lexicographically: a later part only breaks ties.
// A gain is negative.
type Cost [5]int64

// Less reports whether a is less than b.
func (a *Cost) Less(b *Cost) bool {
	for i := range a {
		if a[i] != b[i] {
			return a[i] < b[i]
		}
	}
	return false
}

// PlusLess reports whether a + b is less than c. The first parts usually settle that, so it
// is faster than adding up all of them.
func (a *Cost) PlusLess(b, c *Cost) bool {
	for i := range a {
		if sum := a[i] + b[i]; sum != c[i] {
			return sum < c[i]
		}
	}
	return false
}

// Plus returns a + b.
func (a *Cost) Plus(b *Cost) (sum Cost) {
	for i := range a {
		sum[i] = a[i] + b[i]
	}
	return sum
}

// Minus returns a - b.
func (a *Cost) Minus(b *Cost) (difference Cost) {
	for i := range a {
		difference[i] = a[i] - b[i]
	}
	return difference
}
