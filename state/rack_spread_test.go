package state

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestIsEven(t *testing.T) {
	racks := map[string]bool{"a": true, "b": true}
	for list, want := range map[string]bool{
		"a": true, "a,b": true, "a,b,a": true, "a,a": false, "a,a,a": false, "a,b,b,b": false,
		"a,b,down": true, "a,a,down": false, "a,": false,
	} {
		t.Run(list, func(t *testing.T) {
			assert.Equal(t, want, IsEvenSpread(strings.Split(list, ","), racks, noSites))
		})
	}
}

func noSites(string) string { return "" }

// The first letter of a rack is its site.
func TestSitesAreEvenBeforeRacks(t *testing.T) {
	racks := map[string]bool{"e1": true, "e2": true, "e3": true, "w1": true}
	for list, want := range map[string]bool{
		"e1,e2,w1,w1": true, "e1,e2,w1": true, "e1,w1,w1": true,
		"e1,e2,e3,w1": false, "e1,e1,w1,w1": false, "e1,e2": false,
	} {
		t.Run(list, func(t *testing.T) {
			assert.Equal(t, want, IsEvenSpread(strings.Split(list, ","), racks, func(rack string) string { return rack[:1] }))
		})
	}
}

func TestNoRackHasTooFewOrTooManyReplicas(t *testing.T) {
	racks := map[string]bool{"a": true, "b": true, "c": true}
	for list, want := range map[string]bool{"a,a,b,c": true, "a,a,b,b": false, "a,a,a,b,c": false} {
		t.Run(list, func(t *testing.T) {
			assert.Equal(t, want, IsEvenSpread(strings.Split(list, ","), racks, noSites))
		})
	}
}
