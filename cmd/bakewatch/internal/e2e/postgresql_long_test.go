//go:build long

package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// testPostgreSQL listens only on a Unix socket, and trusts the user postgres.
type testPostgreSQL struct {
	socketFolder string
	// stop drops all connections, as a crash would.
	stop func()
}

// findPostgreSQL returns the folder of its programs.
func findPostgreSQL() (string, error) {
	path, err := exec.LookPath("initdb")
	if err == nil {
		return filepath.Dir(path), nil
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // Debian leaves it out of PATH
	if len(found) == 0 {
		return "", errors.New("PostgreSQL is missing: put its initdb and postgres on PATH")
	}
	return filepath.Dir(found[0]), nil
}

func startPostgreSQLOrSkip(t testing.TB) *testPostgreSQL {
	t.Helper()
	programs, err := findPostgreSQL()
	if err != nil {
		t.Skip(err)
	}
	folder, account := makePostgreSQLFolder(t)
	newCommand := func(name string, args ...string) *exec.Cmd {
		command := exec.Command(filepath.Join(programs, name), append(args, "-D", folder)...)
		command.Dir, command.SysProcAttr = folder, &syscall.SysProcAttr{Credential: account}
		return command
	}
	output, err := newCommand("initdb", "--no-sync", "--no-locale", "--encoding=UTF8", "--username=postgres").CombinedOutput()
	if err != nil {
		t.Fatalf("initdb: %v\n%s", err, output)
	}
	server, log := newCommand("postgres", "-c", "fsync=off", "-c", "listen_addresses=", "-k", folder), &testkit.Output{}
	server.Stderr = log
	err = server.Start()
	if err != nil {
		t.Fatal(err)
	}
	stop := sync.OnceFunc(func() {
		server.Process.Signal(syscall.SIGQUIT)
		server.Wait()
	})
	t.Cleanup(stop)
	testkit.ExpectWithin(t, testkit.Patience, "PostgreSQL is ready", func() bool { return strings.Contains(log.String(), "ready to accept connections") })
	return &testPostgreSQL{socketFolder: folder, stop: stop}
}

// makePostgreSQLFolder also returns its owner, if that is another account. PostgreSQL refuses to run as root.
func makePostgreSQLFolder(t testing.TB) (string, *syscall.Credential) {
	t.Helper()
	folder, err := os.MkdirTemp("", "postgres") // the test's own folder is closed to other users
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	if os.Geteuid() != 0 {
		return folder, nil
	}
	const nobody = 65534
	err = os.Chown(folder, nobody, nobody)
	if err != nil {
		t.Fatal(err)
	}
	return folder, &syscall.Credential{Uid: nobody, Gid: nobody}
}
