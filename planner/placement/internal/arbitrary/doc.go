// Package arbitrary breaks ties. They must not always favour the same broker, but plans must be
// repeatable. So hashes take the place of random numbers.
package arbitrary
