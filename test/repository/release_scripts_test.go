package repository

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// runInProject runs a shell line in a small project that has the given files and this repository's .github.
func runInProject(t *testing.T, files map[string]string, line string) string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir+"/.github", os.DirFS("../../.github")))
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", line)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func TestAReleaseNamesItsImageInLowerCase(t *testing.T) {
	out := runInProject(t, map[string]string{
		"go.mod":       "module ballast\n",
		"README.md":    "",
		"SECURITY.md":  "",
		"CHANGELOG.md": "## Next, not released\n",

		"examples/kubernetes/README.md":  "- uses: OLD/ballast@v0.0.1\n",
		"examples/kubernetes/apply.yaml": "image: HOST/ballast:v0.0.1\n",

		"cmd/ballast/internal/command/version.go": "package command\n\nvar (\n\tversion = \"0.0.1\"\n)\n",
	}, `git init -q; git add -A; git -c user.name=test -c user.email=test@localhost commit -qm all
		.github/prepare-release.sh Acme example.com/Acme/ballast 1.2.3 example.com/Acme; cat examples/kubernetes/*`)
	assert.Contains(t, out, "uses: Acme/ballast@v1.2.3")
	assert.Contains(t, out, "image: example.com/acme/ballast:v1.2.3")
}

func TestTheThirdPartyFileHasTheLicencesOfSubfolders(t *testing.T) {
	out := runInProject(t, map[string]string{
		"go.mod":              "module ballast\nrequire example.com/lib v1.0.0\nreplace example.com/lib => ./lib\n",
		"cmd/ballast/main.go": "package main\nimport _ \"example.com/lib\"\n",
		"lib/go.mod":          "module example.com/lib\n",
		"lib/license.go":      "package lib // code",
		"lib/LICENSE":         "the module's terms",
		"lib/a/b/LICENSE.txt": "the copied terms",

		"lib/.github/license-check.yml": "a workflow",
	}, ".github/licenses.sh")
	assert.Contains(t, out, "the module's terms")
	assert.Contains(t, out, "a/b/LICENSE.txt\n\nthe copied terms")
	assert.NotContains(t, out, "// code")
	assert.NotContains(t, out, "a workflow")
}
