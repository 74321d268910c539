//go:build long

package examplescripts

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/freeport"
)

const (
	exampleFolder = "../../../../docs/example"
	waitTimeout   = 2 * time.Minute
)

func skipWithoutPrograms(t *testing.T, programs ...string) {
	for _, program := range append(programs, "bash", "curl", "flock") {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s isn't on the PATH", program)
		}
	}
}

func failOnError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func absolutePath(path string) string {
	path, _ = filepath.Abs(path)
	return path
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	failOnError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	failOnError(t, os.WriteFile(path, []byte(text), 0o600))
}

// runShell returns the trimmed output of a command in the folder.
func runShell(t *testing.T, folder, command string) string {
	t.Helper()
	shell := exec.Command("sh", "-ec", command)
	shell.Dir = folder
	output, err := shell.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, output)
	}
	return strings.TrimSpace(string(output))
}

func expectOutput(t *testing.T, folder, command, want string) {
	t.Helper()
	if got := runShell(t, folder, command); got != want {
		t.Fatalf("%s printed %q, want %q", command, got, want)
	}
}

func startProgram(t *testing.T, name string, args ...string) (stop func()) {
	program := exec.Command(name, args...)
	program.Stderr = t.Output()
	failOnError(t, program.Start())
	stop = func() { program.Process.Signal(syscall.SIGTERM); program.Wait() }
	t.Cleanup(stop)
	return stop
}

func findFreeAddress(t *testing.T) string {
	address, err := freeport.Reserve(t.Context())
	failOnError(t, err)
	return address.String()
}

func startServerWithVersion(t *testing.T, version string) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, version) }))
	t.Cleanup(server.Close)
	return server
}

// fetchVersion returns the version that a new client gets, or "".
func fetchVersion(address string) string {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: waitTimeout}
	response, err := client.Get("http://" + address + "/version")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	version, _ := io.ReadAll(response.Body)
	return strings.TrimSpace(string(version))
}

func waitForVersion(t *testing.T, address, want string) {
	t.Helper()
	for deadline := time.Now().Add(waitTimeout); fetchVersion(address) != want; <-time.After(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("clients get %q, want %q", fetchVersion(address), want)
		}
	}
}
