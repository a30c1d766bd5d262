package gitea

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ballast/test/realkafka"
	"ballast/test/wait"
)

const owner, password = "team", "only-on-loopback"

// server is a running Gitea with one user and one runner.
type server struct {
	*testing.T
	dir, url string
	// stopRunner ends the runner. Jobs then wait until startRunner is called.
	stopRunner func()
}

// settings is Gitea's app.ini. It starts no scheduled jobs, because the time of day must not change the story.
const settings = `RUN_USER = %[1]s
WORK_PATH = %[2]s
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[3]d
ROOT_URL = http://127.0.0.1:%[3]d/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
; Each request hashes the password, so use few rounds.
PASSWORD_HASH_ALGO = pbkdf2$100$50
[service]
DISABLE_REGISTRATION = true
[actions]
ENDLESS_TASK_TIMEOUT = 72h
[cron.update_checker]
ENABLED = false
[cron.start_schedule_tasks]
ENABLED = false
`

// runnerSettings lets a review run beside an apply. A fetch that times out would lose its job.
const runnerSettings = `runner:
  capacity: 3
  timeout: 72h
  fetch_timeout: 2m
  fetch_interval: 1s
  fetch_interval_max: 1s
  labels: ["self-hosted:host", "kafka:host"]
cache:
  enabled: false
host:
  workdir_parent: %s
`

// startServer starts Gitea and its runner in a directory. They end with the test.
func startServer(t *testing.T, dir string) *server {
	ports, err := realkafka.FreePorts(1)
	require.NoError(t, err)
	me, err := user.Current()
	require.NoError(t, err)
	s := &server{T: t, dir: dir, url: fmt.Sprintf("http://127.0.0.1:%d", ports[0])}

	s.write(dir+"/app.ini", fmt.Sprintf(settings, me.Username, dir, ports[0]))
	gitea := func(args ...string) *exec.Cmd {
		return s.command(dir, "gitea", append([]string{"--config", dir + "/app.ini"}, args...)...)
	}
	s.run(gitea("migrate"))
	s.run(gitea("admin", "user", "create", "--admin", "--username", owner, "--password", password,
		"--email", owner+"@localhost.localdomain", "--must-change-password=false"))
	s.start(gitea("web"), "gitea.log")
	wait.UntilNil(t, "Gitea responds", func() error {
		_, err := s.request("GET", "version", nil)
		return err
	})

	var registration struct{ Token string }
	s.call("POST", "admin/actions/runners/registration-token", nil, &registration)
	s.write(dir+"/runner.yml", fmt.Sprintf(runnerSettings, dir+"/jobs"))
	s.run(s.command(dir, *runner, "--config", "runner.yml", "register", "--no-interactive",
		"--instance", s.url, "--token", registration.Token))
	s.startRunner()
	return s
}

func (s *server) startRunner() {
	s.stopRunner = s.start(s.command(s.dir, *runner, "--config", "runner.yml", "daemon"), "runner.log")
}

// command prepares a program. Its environment has ballast on the PATH, and none of the developer's settings.
func (s *server) command(dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + s.dir, "PATH=" + filepath.Dir(*ballast) + ":" + os.Getenv("PATH")}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

// run runs a program that must succeed, and returns its output.
func (s *server) run(cmd *exec.Cmd) string {
	s.Helper()
	out, err := cmd.CombinedOutput()
	require.NoError(s, err, "%s:\n%s", cmd, out)
	return strings.TrimSpace(string(out))
}

// start starts a program that runs until the test ends, or until stop is called.
func (s *server) start(cmd *exec.Cmd, logName string) (stop func()) {
	log, err := os.OpenFile(filepath.Join(s.dir, logName), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(s, err)
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(s, cmd.Start())
	stop = sync.OnceFunc(func() {
		cmd.Cancel()
		cmd.Wait()
		log.Close()
	})
	s.Cleanup(stop)
	return stop
}

func (s *server) write(file, text string) {
	s.Helper()
	require.NoError(s, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(s, os.WriteFile(file, []byte(text), 0o755))
}

// fields is the body of a request.
type fields map[string]any

// request calls Gitea's API, and returns the body of a successful responseBody.
func (s *server) request(method, path string, body fields) ([]byte, error) {
	text, err := json.Marshal(body)
	require.NoError(s, err)
	request, err := http.NewRequestWithContext(s.Context(), method, s.url+"/api/v1/"+path, bytes.NewReader(text))
	require.NoError(s, err)
	request.Header.Set("Content-Type", "application/json")
	request.SetBasicAuth(owner, password)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	responseBody, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, responseBody)
	}
	return responseBody, err
}

// call makes a request that must succeed. It decodes the responseBody, unless into is nil.
func (s *server) call(method, path string, body fields, into any) {
	s.Helper()
	responseBody, err := s.request(method, path, body)
	require.NoError(s, err)
	if into != nil {
		require.NoError(s, json.Unmarshal(responseBody, into))
	}
}
