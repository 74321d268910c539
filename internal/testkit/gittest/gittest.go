// Package gittest serves a repository to tests with the real git program. Start reading at New.
package gittest

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Repository is a bare repository whose default branch is main.
type Repository struct {
	URL     string       // http://127.0.0.1:PORT/acme/deploy.git
	Dir     string       // the repository on disk
	Token   string       // the password of any user
	Handler http.Handler // answers at URL; wrap it to add faults, or mount it in another server under any path

	t testing.TB
}

var environment = []string{
	"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1",
	"GIT_AUTHOR_NAME=CI", "GIT_AUTHOR_EMAIL=ci@example.com", "GIT_COMMITTER_NAME=CI", "GIT_COMMITTER_EMAIL=ci@example.com",
}

// New serves a repository with one commit. It skips the test if git is missing.
func New(t testing.TB, files map[string]string) *Repository {
	t.Helper()
	program, err := exec.LookPath("git")
	if err != nil {
		t.Skip("git is not installed")
	}
	r := &Repository{Dir: filepath.Join(t.TempDir(), "deploy.git"), Token: "s3cret-git-token", t: t}
	r.Git("init", "--bare", "--initial-branch=main")
	for _, key := range []string{"uploadpack.allowFilter", "uploadpack.allowAnySHA1InWant", "receive.fsckObjects"} {
		r.Git("config", key, "true") // as on GitHub and GitLab
	}
	r.Commit("Add the first files", files)
	backend := &cgi.Handler{
		Path: program, Args: []string{"-c", "receive.autogc=false", "http-backend"}, Stderr: io.Discard,
		Env: append([]string{"GIT_PROJECT_ROOT=" + r.Dir, "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=ci"}, environment...),
	}
	r.Handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if _, password, _ := req.BasicAuth(); password != r.Token {
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			http.Error(w, "invalid credentials", http.StatusUnauthorized)
			return
		}
		req = req.Clone(req.Context())
		req.URL.Path = req.URL.Path[max(0, strings.LastIndex(req.URL.Path, "/info/refs"), strings.LastIndex(req.URL.Path, "/git-")):]
		backend.ServeHTTP(w, req)
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { r.Handler.ServeHTTP(w, req) }))
	t.Cleanup(server.Close)
	r.URL = server.URL + "/acme/deploy.git"
	return r
}

// Commit writes files to main, and returns the commit. Empty content deletes a file.
func (r *Repository) Commit(message string, files map[string]string) string {
	r.t.Helper()
	var script strings.Builder
	fmt.Fprintf(&script, "commit refs/heads/main\nmark :1\ncommitter CI <ci@example.com> now\ndata %d\n%s\n", len(message), message)
	if r.Git("for-each-ref", "refs/heads/main") != "" {
		script.WriteString("from refs/heads/main^0\n")
	}
	for path, content := range files {
		if content == "" {
			fmt.Fprintf(&script, "D %s\n", path)
		} else {
			fmt.Fprintf(&script, "M 100644 inline %s\ndata %d\n%s\n", path, len(content), content)
		}
	}
	return strings.TrimSpace(r.run(script.String()+"\nget-mark :1\n", "fast-import", "--quiet", "--date-format=now"))
}

// Read returns the exact content of a file.
func (r *Repository) Read(branch, path string) string {
	r.t.Helper()
	return r.run("", "cat-file", "blob", branch+":"+path)
}

// Git runs git in the repository, and returns its output without surrounding white space.
func (r *Repository) Git(args ...string) string {
	r.t.Helper()
	return strings.TrimSpace(r.run("", args...))
}

// run doesn't stop a failed test, so that handlers can call it.
func (r *Repository) run(input string, args ...string) string {
	r.t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(r.t.Context(), "git", args...)
	cmd.Env = append([]string{"GIT_DIR=" + r.Dir, "PATH=" + os.Getenv("PATH")}, environment...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = filepath.Dir(r.Dir), strings.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		r.t.Errorf("git %s: %v: %s", strings.Join(args, " "), err, &stderr)
	}
	return string(output)
}
