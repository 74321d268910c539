// Package giteatest runs a real Gitea for tests, on 127.0.0.1 and offline, and does there what people would.
package giteatest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// User is the administrator, who owns all repositories.
const User = "shop"

const settings = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[1]d
ROOT_URL = http://127.0.0.1:%[1]d/
LOCAL_ROOT_URL = http://127.0.0.1:%[1]d/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 30000
[security]
INSTALL_LOCK = true
[service]
DISABLE_REGISTRATION = true
[oauth2]
ENABLED = false
[actions]
ENABLED = false
[cron.update_checker]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[queue]
TYPE = channel
[i18n]
LANGS = en-US
NAMES = English
[log]
LEVEL = Warn
`

// Object is the JSON body of a call.
type Object map[string]any

// Server is a running Gitea.
type Server struct {
	URL      string
	Token    string // of User, for the API and as the password of Git
	password string
}

// Start runs the gitea on PATH until the test ends. Without one, it skips the test.
func Start(t testing.TB, reservePort func(context.Context) (*net.TCPAddr, error)) *Server {
	t.Helper()
	if _, err := exec.LookPath("gitea"); err != nil {
		t.Skipf("%v: make test-long gets it", err)
	}
	address, err := reservePort(t.Context())
	must(t, err)
	folder, err := os.MkdirTemp("", "gitea") // t.TempDir would fail the test if a last git process still writes
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	config := filepath.Join(folder, "app.ini")
	must(t, os.WriteFile(config, fmt.Appendf(nil, settings, address.Port), 0o600))
	run := func(args ...string) error {
		command := exec.CommandContext(t.Context(), "gitea", append([]string{"--work-path", folder, "--config", config}, args...)...)
		command.Env, command.WaitDelay = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + folder, "TMPDIR=" + folder}, time.Second
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("gitea %s: %w\n%s", args[0], err, output)
		}
		return nil
	}
	s := &Server{URL: "http://" + address.String(), password: rand.Text()}
	must(t, run("migrate"))
	must(t, run("admin", "user", "create", "--admin", "--username", User, "--password", s.password, "--email", User+"@example.com"))
	ended := make(chan error, 1)
	go func() { ended <- run("web"); close(ended) }()
	t.Cleanup(func() { t.Log(<-ended) }) // with its warnings
	Eventually(t, func() error {
		if len(ended) > 0 {
			t.Fatalf("Gitea has ended: %v", <-ended)
		}
		_, err := s.try(t, http.MethodGet, "/version", nil)
		return err
	})
	s.Token = s.NewToken(t, "all")
	return s
}

// NewToken returns another token of User, with scopes such as read:repository.
func (s *Server) NewToken(t testing.TB, scopes ...string) string {
	t.Helper()
	byPassword := Server{URL: s.URL, password: s.password} // a token can't create tokens
	return decode[struct{ SHA1 string }](t, byPassword.Call(t, http.MethodPost, "/users/"+User+"/tokens", Object{"name": rand.Text(), "scopes": scopes})).SHA1
}

// Call calls a path below /api/v1, and fails the test if that is refused.
func (s *Server) Call(t testing.TB, method, path string, body Object) []byte {
	t.Helper()
	answer, err := s.try(t, method, path, body)
	must(t, err)
	return answer
}

func (s *Server) try(t testing.TB, method, path string, body Object) ([]byte, error) {
	content, err := json.Marshal(body)
	must(t, err)
	request, err := http.NewRequestWithContext(t.Context(), method, s.URL+"/api/v1"+path, bytes.NewReader(content))
	must(t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "token "+s.Token)
	if s.Token == "" {
		request.SetBasicAuth(User, s.password)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	return answer, err
}

// Eventually repeats a call until it works, because Gitea does much in the background.
func Eventually(t testing.TB, call func() error) {
	t.Helper()
	ticks, deadline := time.Tick(100*time.Millisecond), time.After(2*time.Minute)
	for err := call(); err != nil; err = call() {
		select {
		case <-ticks:
		case <-deadline:
			t.Fatal(err)
		}
	}
}

func decode[T any](t testing.TB, content []byte) (value T) {
	t.Helper()
	must(t, json.Unmarshal(content, &value))
	return value
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
