package repository

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"

	"ballast/test/slow"
)

// A check of the types finds a function that a system lacks, in a fraction of the time of a build.
func TestTheCodeIsValidOnMacOSAndWindows(t *testing.T) {
	slow.Test(t, "checks the types of all packages and of their dependencies")
	for _, system := range []string{"darwin", "windows"} {
		t.Run(system, func(t *testing.T) {
			all, err := packages.Load(&packages.Config{
				Mode: packages.LoadAllSyntax,
				Dir:  "../..",
				Env:  append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"),
			}, "./...")
			require.NoError(t, err)
			require.NotEmpty(t, all)
			for p := range packages.Postorder(all) {
				assert.Empty(t, p.Errors, p.PkgPath)
			}
		})
	}
}
