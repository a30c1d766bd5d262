package state

import (
	"strings"
	"testing"
)

func TestIsEven(t *testing.T) {
	racks := map[string]bool{"a": true, "b": true}
	for list, want := range map[string]bool{
		"a": true, "a,b": true, "a,b,a": true, "a,a": false, "a,a,a": false, "a,b,b,b": false,
		"a,b,down": true, "a,a,down": false, "a,": false,
	} {
		if got := IsEvenSpread(strings.Split(list, ","), racks); got != want {
			t.Errorf("%s: %v", list, got)
		}
	}
}
