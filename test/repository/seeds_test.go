package repository

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPropertyTestsDrawTheSameCasesEachTime(t *testing.T) {
	const format = `{{.ImportPath}} {{join .TestImports " "}} {{join .XTestImports " "}}`
	out, err := exec.Command("go", "list", "-f", format, "ballast/...").Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg, imports := fields[0], fields[1:]
		if slices.Contains(imports, "pgregory.net/rapid") {
			assert.Contains(t, imports, "ballast/test/property", "the TestMain of %s must call property.Main", pkg)
		}
	}
}
