// Package property sets up the property tests of a package, which draw their cases with the library rapid.
package property

import (
	"flag"
	"os"
	"strconv"
	"testing"

	_ "pgregory.net/rapid" // It defines the flags.

	"ballast/test/slow"
)

// Main runs a package's tests with a fixed seed, so that the same commit always gets the same result. In the quick
// set, each property draws only quickCases cases. rapid's own flags and variables override both settings, which is
// how `make properties` draws new cases.
//
//	func TestMain(m *testing.M) { property.Main(m, 20) }
func Main(m *testing.M, quickCases int) {
	setDefault("rapid.seed", "RAPID_SEED", 1)
	if !slow.Enabled() {
		setDefault("rapid.checks", "RAPID_CHECKS", quickCases)
	}
	m.Run()
}

// setDefault sets a flag before the command line is parsed, unless a variable has set it.
func setDefault(name, variable string, value int) {
	if os.Getenv(variable) != "" {
		return
	}
	if err := flag.Set(name, strconv.Itoa(value)); err != nil {
		panic(err)
	}
}
