//go:build long && linux

package realnode

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// With cgo, a static link reuses what the other tests have compiled.
const buildShop = `if [ "$(go env CGO_ENABLED)" = 1 ]; then static='-linkmode=external -extldflags=-static'; fi
go build -ldflags "-s -w $static" -o "$0/bin/shop" ./testdata/shop`

// node is a running Kubernetes node. Its scripts start in the folder.
type node struct {
	folder string
	env    []string
}

func skipUnlessNodeCanRun(t *testing.T) {
	t.Helper()
	if reason, err := exec.Command("testdata/node/check.sh").CombinedOutput(); err != nil {
		t.Skipf("this machine can't run a node (%v): %s", err, reason)
	}
}

func startNode(t *testing.T) *node {
	t.Helper()
	folder, err := os.MkdirTemp("", "bakewatch-node") // supervise.sh removes it
	testkit.StopOn(t, err)
	t.Cleanup(func() { os.RemoveAll(folder) })
	testkit.StopOn(t, os.CopyFS(folder, os.DirFS("testdata/node")))
	if output, err := exec.Command("sh", "-ec", buildShop, folder).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	// Nothing else is passed on, so that no program finds the user's cluster, registries or proxy.
	n := &node{folder, []string{
		"PATH=" + os.Getenv("PATH"), "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH"), "GOARCH=" + runtime.GOARCH,
		"HOME=/run/node/home", "KUBECONFIG=/run/node/admin.conf", "SSL_CERT_FILE=/run/node/ca.crt",
	}}
	n.startSupervisor(t)
	testkit.ExpectWithin(t, testkit.Patience, "the node is ready", func() bool {
		if testkit.Exists(folder + "/failed") {
			t.Fatal("the node didn't start")
		}
		return testkit.Exists(folder + "/ready")
	})
	return n
}

func (n *node) startSupervisor(t *testing.T) {
	t.Helper()
	var output testkit.Output
	supervisor := exec.Command(n.folder + "/supervise.sh")
	supervisor.Env, supervisor.Stderr = n.env, &output
	supervisor.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it must outlast a Ctrl-C, to clean up
	input, err := supervisor.StdinPipe()
	testkit.StopOn(t, err)
	testkit.StopOn(t, supervisor.Start())
	t.Cleanup(func() {
		if t.Failed() && !testkit.Exists(n.folder+"/ready") {
			logs, _ := exec.Command("sh", "-c", `tail "$0"/logs/*`, n.folder).CombinedOutput()
			t.Logf("%s", logs)
		}
		input.Close()
		if err := supervisor.Wait(); err != nil {
			t.Errorf("the node wasn't started or removed: %v\n%s", err, &output)
		}
	})
}

// try runs a script of Bash on the node, and returns its standard output.
func (n *node) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*testkit.Patience)
	defer cancel()
	var problems bytes.Buffer
	bash := exec.CommandContext(ctx, n.folder+"/enter.sh", script)
	bash.Env, bash.Stderr = n.env, &problems
	bash.WaitDelay = time.Minute // after a timeout, the script still holds the output open
	output, err := bash.Output()
	if err != nil {
		return "", fmt.Errorf("%s\n%w\n%s%s", script, err, output, &problems)
	}
	return strings.TrimSpace(string(output)), nil
}

func (n *node) run(t *testing.T, script string) string {
	t.Helper()
	output, err := n.try(script)
	testkit.StopOn(t, err)
	return output
}

// start runs a command until the node ends.
func (n *node) start(t *testing.T, command string) {
	t.Helper()
	n.run(t, command+" &>>logs/commands.log &")
}

// procPath returns a path below /proc of the process that holds the node's namespaces.
func (n *node) procPath(t *testing.T, path string) string {
	t.Helper()
	pid, err := os.ReadFile(n.folder + "/pid")
	testkit.StopOn(t, err)
	return filepath.Join("/proc", strings.TrimSpace(string(pid)), path)
}

// listen opens a port in the node's network.
func (n *node) listen(t *testing.T, address string) (listener net.Listener) {
	t.Helper()
	network, err := os.Open(n.procPath(t, "ns/net"))
	testkit.StopOn(t, err)
	defer network.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets this thread
		err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			listener, err = net.Listen("tcp", address)
		}
		done <- err
	}()
	testkit.StopOn(t, <-done)
	return listener
}
