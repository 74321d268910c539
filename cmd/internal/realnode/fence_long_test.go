//go:build long && linux

package realnode

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// expectFence only looks: it sends no packet, writes no setting, and connects to no socket.
func (n *node) expectFence(t *testing.T) {
	t.Helper()
	for want, script := range map[string]string{
		"no default route":     `test -z "$(ip route show default; ip -6 route show default)"`,
		"no device to outside": `test -z "$(ip -oneline link | grep -vE 'master cni0|: (lo|cni0):|state DOWN')"`,
		"read-only sysctls":    `test -z "$(find /proc/sys -path /proc/sys/net -prune -o -fstype proc -type f -writable -print)"`,
		"its own processes":    `grep -q fence.sh /proc/1/cmdline`,
		"a limit on memory":    `test "$(</sys/fs/cgroup/memory/memory.limit_in_bytes)" = $((4 << 30))`,
		"a limit on processes": `test "$(</sys/fs/cgroup/pids/pids.max)" = 3000`,
	} {
		if _, err := n.try(script); err != nil {
			t.Fatalf("the node must have %s: %v", want, err)
		}
	}
	// The sockets of the machine's runtimes are in /run.
	root := n.procPath(t, "root")
	filepath.WalkDir("/run", func(path string, _ fs.DirEntry, _ error) error {
		outside, _ := os.Lstat(path)
		inside, _ := os.Lstat(root + path)
		if os.SameFile(outside, inside) {
			t.Fatalf("the node sees the machine's %s", path)
		}
		return nil
	})
}
