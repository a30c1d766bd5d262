package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var actionRepository, actionTag, _ = strings.Cut(ballastAction, "@")

// releaseFiles returns the names that GoReleaser gives this machine's archive and the checksums.
func releaseFiles(t *testing.T) (archive, checksums string) {
	type named struct {
		Name string `yaml:"name_template"`
	}
	var settings struct {
		Archives []named
		Checksum named
	}
	parseYAML(t, "../../../.goreleaser.yaml", &settings)
	values := strings.NewReplacer("{{ .Version }}", version, "{{ .Os }}", runtime.GOOS, "{{ .Arch }}", runtime.GOARCH)
	return values.Replace(settings.Archives[0].Name) + ".tar.gz", settings.Checksum.Name
}

// publishRelease serves a release of the program under test. A directory with a wrapper script stands in for
// the container image.
func (f *forge) publishRelease(mux *http.ServeMux) {
	const script = "#!/bin/sh\necho $$ > \"${PID_FILE:-/dev/null}\"; " +
		"BALLAST_TEST_IS_MAIN=1 BALLAST_TRAFFIC=none %s=%q exec %q \"$@\"\n"
	image := f.home + "/image"
	f.put(image+"/ballast", fmt.Sprintf(script, checkersVariable, checkers(), os.Args[0]))
	require.NoError(f, os.Chmod(image+"/ballast", 0o755))
	archive, checksums := releaseFiles(f.T)
	data, err := exec.Command("tar", "-czf", "-", "-C", image, "ballast").Output()
	require.NoError(f, err)
	f.put(filepath.Join(f.release, archive), string(data))
	f.put(filepath.Join(f.release, checksums), fmt.Sprintf("%x  %s\n", sha256.Sum256(data), archive))
	path := "/" + actionRepository + "/releases/download/" + actionTag + "/"
	mux.Handle("GET "+path, http.StripPrefix(path, http.FileServer(http.Dir(f.release))))
}

// actionPath returns the absolute path of the directory with action.yml.
func actionPath(t *testing.T) string {
	path, err := filepath.Abs("../../..")
	require.NoError(t, err)
	return path
}

// install runs the GitHub action's steps that install ballast. It returns the output, and the path of
// the program or "" if none was installed.
func (f *forge) install(action, ref string) (out, program string) {
	temp := f.TempDir()
	out, code := f.shell(f.repo, readAction(f.T).Runs.Steps[0].Run, map[string]string{
		"COMMAND": "drift", "REPOSITORY": actionRepository, "REF": ref,
		"GITHUB_SERVER_URL": f.server.URL, "GITHUB_ACTION_PATH": action, "GITHUB_OUTPUT": temp + "/output",
		"RUNNER_TEMP": temp, "RUNNER_TOOL_CACHE": temp,
	})
	if steps := readAction(f.T).Runs.Steps; strings.Contains(read(temp+"/output"), "build=true") {
		assert.Regexp(f, "^actions/setup-go@", steps[1].Uses)
		assert.Equal(f, steps[2].If, steps[1].If)
		work, _ := filepath.Glob(temp + "/ballast.*")
		out, code = f.shell(f.repo, steps[2].Run, map[string]string{
			"WORK": work[0], "GITHUB_ACTION_PATH": action, "GOCACHE": goCache(f.T),
		})
	}
	found, _ := filepath.Glob(temp + "/*/bin/ballast")
	assert.Equal(f, len(found) == 1, code == 0, "%d\n%s", code, out)
	return out, strings.Join(found, "")
}

func TestTheActionInstallsOnlyWhatMatchesTheChecksums(t *testing.T) {
	t.Parallel()
	f := newForge(t, nil, map[string]string{"README.md": "empty"})
	archive, checksums := releaseFiles(t)
	checksums = filepath.Join(f.release, checksums)
	right := read(checksums) + "\n"
	other := strings.Repeat("0", 64) + "  "
	for name, c := range map[string]struct{ tag, checksums, refusal string }{
		"one of several":          {actionTag, other + "other.tar.gz\n" + right, ""},
		"a wrong checksum":        {actionTag, other + archive + "\n", "does not match"},
		"that of another archive": {actionTag, strings.Replace(right, archive, "other.tar.gz", 1), "does not match"},
		"no checksums":            {actionTag, "", "does not match"},
		"a tag without a release": {"v0.0.0", right, "Cannot download"},
	} {
		f.put(checksums, c.checksums)
		out, program := f.install(actionPath(t), c.tag)
		assert.Contains(t, out, c.refusal, name)
		assert.Equal(t, c.refusal != "", program == "", "%s: %q", name, program)
	}
}

func TestTheActionBuildsACommit(t *testing.T) {
	slow.Test(t, "compiles a program")
	t.Parallel()
	f := newForge(t, nil, map[string]string{
		"go.mod":              "module ballast\n",
		"cmd/ballast/main.go": "package main\n\nfunc main() { println(\"built\") }\n",
	})
	log, program := f.install(f.repo, f.git("rev-parse", "HEAD"))
	out, err := exec.Command(program).CombinedOutput()
	require.NoError(t, err, log)
	assert.Equal(t, "built\n", string(out))
}

func goCache(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Skipf("nothing can be built: %v", err)
	}
	return strings.TrimSpace(string(out))
}
