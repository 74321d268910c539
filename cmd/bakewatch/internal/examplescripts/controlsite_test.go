//go:build long

package examplescripts

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
)

// controlSite is an HAProxy whose live backend has badVersion, with haproxy-control.sh as its executor.
type controlSite struct {
	script
	folder, address string
	order           control.Order
	stopHAProxy     func()
}

func newControlSite(t *testing.T, shop string) controlSite {
	folder, address := t.TempDir(), findFreeAddress(t)
	blue, green := startServerWithVersion(t, goodVersion), startServerWithVersion(t, badVersion)
	writeFile(t, folder+"/haproxy.cfg", fmt.Sprintf(haproxyConfig, folder, address, blue.Listener.Addr(), green.Listener.Addr()))
	writeFile(t, folder+"/shop.map", "live shop-green\n")
	s := controlSite{folder: folder, address: address, order: control.Order{Key: "k1", Lifetime: control.Lifetime}}
	s.script = newScript(t, "haproxy-control.sh", map[string]string{
		"SOCKET": folder + "/admin", "MAP": folder + "/shop.map", "TARGETS": folder, "STATE": folder,
		"ADDRESS": findFreeAddress(t), "SHOP": shop, "DRAIN_SECONDS": "1",
	})
	s.stopHAProxy = startProgram(t, "haproxy", "-db", "-f", folder+"/haproxy.cfg")
	waitForVersion(t, address, badVersion)
	return s
}

func (s controlSite) start() error {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	return s.newExecutor().(control.Starter).StartControl(ctx, s.order)
}

func (s controlSite) stop() error {
	return s.newExecutor().(control.Starter).StopControl(s.t.Context(), s.order)
}

func (s controlSite) startServing() {
	s.t.Helper()
	failOnError(s.t, s.start())
	waitForVersion(s.t, s.address, goodVersion)
}

// listParts says what exists of the control: at most "process target server users".
func (s controlSite) listParts() string {
	return strings.Join(strings.Fields(runShell(s.t, s.folder, `exec 2>/dev/null
		if [ -s pid ] && [ -e "/proc/$(cat pid)/cwd" ]; then echo process; fi
		if ls | grep -q yml; then echo target; fi
		echo show servers state | socat -t 60 - UNIX-CONNECT:admin | awk '/control/ { print "server", ($7 == 0 ? "users" : "") }'`)), " ")
}

func (s controlSite) waitForParts(want string) {
	s.t.Helper()
	for deadline := time.Now().Add(waitTimeout); s.listParts() != want; <-time.After(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("the control has %q, want %q", s.listParts(), want)
		}
	}
}
