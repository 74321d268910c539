package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

var downloadingTemplates = []string{"action.yml", "gitlab-ci.yml", "gitlab-ready.yml"}

// newRunnerPath returns a PATH without bakewatch, whose go only says that it ran.
func newRunnerPath(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	for _, name := range strings.Fields("curl grep gzip mktemp rm sed sha256sum tar uname") {
		program, err := exec.LookPath(name)
		if err != nil {
			t.Skip(err)
		}
		os.Symlink(program, filepath.Join(folder, name))
	}
	os.WriteFile(filepath.Join(folder, "go"), []byte("#!/bin/sh\necho COMPILED; exit 1\n"), 0o755)
	return folder
}

func TestCITemplatesCheckTheirDownloadAndCompileOnlyWithoutARelease(t *testing.T) {
	const name = "bakewatch_1.2.3_" + runtime.GOOS + "_" + runtime.GOARCH
	var archive bytes.Buffer
	compressed := gzip.NewWriter(&archive)
	files := tar.NewWriter(compressed)
	program := fstest.MapFS{name + "/bakewatch": {Data: []byte("#!/bin/sh\necho DOWNLOADED >&2\n"), Mode: 0o755}}
	if err := errors.Join(files.AddFS(program), files.Close(), compressed.Close()); err != nil {
		t.Fatal(err)
	}
	sums := fmt.Sprintf("%x  %s.tar.gz\n", sha256.Sum256(archive.Bytes()), name)
	path, outcomes := newRunnerPath(t), regexp.MustCompile("DOWNLOADED|COMPILED|wrong checksum|Can't download")
	for title, test := range map[string]struct {
		release, sums             string
		sumsStatus, archiveStatus int
		want                      string
	}{
		"a release":            {"1.2.3", sums, 200, 200, "DOWNLOADED"},
		"its tag":              {"v1.2.3", sums, 200, 200, "DOWNLOADED"},
		"no such release":      {"9.9.9", sums, 200, 200, "COMPILED"},
		"no release is wanted": {"none", sums, 200, 200, "COMPILED"},
		"a wrong sum":          {"1.2.3", strings.Repeat("0", 64) + sums[64:], 200, 200, "wrong checksum"},
		"no sum":               {"1.2.3", "", 200, 200, "wrong checksum"},
		"a missing archive":    {"1.2.3", sums, 200, 404, "Can't download"},
		"a refusal":            {"1.2.3", sums, 403, 200, "Can't download"},
	} {
		t.Run(title, func(t *testing.T) {
			mux := http.NewServeMux()
			serve := func(file string, status int, body string) {
				mux.HandleFunc("/v1.2.3/"+file, func(w http.ResponseWriter, _ *http.Request) {
					w.WriteHeader(status)
					fmt.Fprint(w, body)
				})
			}
			serve("bakewatch_1.2.3_checksums.txt", test.sumsStatus, test.sums)
			serve(name+".tar.gz", test.archiveStatus, archive.String())
			server := httptest.NewServer(mux)
			defer server.Close()
			for _, file := range downloadingTemplates {
				cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, map[string]string{"command": "announce", "wait": "false", "release": test.release, "releases-url": server.URL})
				cmd.Env = append(cmd.Env, "PATH="+path, "no_proxy=127.0.0.1")
				want := test.want
				if title == "no such release" && file != "action.yml" { // only the Action comes with its source
					want = "Can't download"
				}
				out, err := cmd.CombinedOutput()
				if got := strings.Join(outcomes.FindAllString(string(out), -1), ", "); got != want || (err == nil) != (got == "DOWNLOADED") {
					t.Errorf("%s: want only %s, got %v: %s", file, want, err, out)
				}
			}
		})
	}
}

func TestCITemplatesDownloadNothingByDefault(t *testing.T) {
	path := newRunnerPath(t)
	os.Remove(filepath.Join(path, "curl"))
	os.WriteFile(filepath.Join(path, "curl"), []byte("#!/bin/sh\necho CURL >&2; exit 1\n"), 0o755)
	for file, want := range map[string]string{"action.yml": "COMPILED", "gitlab-ci.yml": "Set the input releases-url", "gitlab-ready.yml": "Set the input releases-url"} {
		cmd := manual.NewCITemplateCommand(t, repositoryRoot, file, nil)
		cmd.Env = append(cmd.Env, "PATH="+path)
		if out, err := cmd.CombinedOutput(); err == nil || !bytes.Contains(out, []byte(want)) || bytes.Contains(out, []byte("CURL")) {
			t.Errorf("%s: want %s, got %v: %s", file, want, err, out)
		}
	}
}

func TestCITemplatesDownloadTheVersionOfTheChart(t *testing.T) {
	find := func(file, pattern string) string {
		text, err := os.ReadFile(filepath.Join(repositoryRoot, file))
		found := regexp.MustCompile(pattern).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s names no version: %v", file, err)
		}
		return string(found[1])
	}
	want := find("charts/bakewatch/Chart.yaml", `\nversion: (\S+)`)
	for _, file := range downloadingTemplates {
		if got := find("docs/ci/"+file, ` release: .*default: (\S+)`); got != want {
			t.Errorf("%s downloads %s, but the release is %s", file, got, want)
		}
	}
}
