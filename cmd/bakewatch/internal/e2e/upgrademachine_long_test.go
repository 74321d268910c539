//go:build long

package e2e

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
)

// dpkg runs the package's scripts with the scratch root as their root, so they can't touch this machine.
const machineStandIns = `
sudo() { if [[ $1 == -u ]]; then shift 2; fi; "$@"; }
systemctl() { echo "$*" >>systemctl.log; }
dpkg() { unshare --map-root-user dpkg --root="$PWD" --log=dpkg.log --force-depends "$@"; }`

// There, the scripts find a shell, their user, and a systemctl that only records.
const fillRootForDpkg = `
mkdir -p dev var/lib/dpkg run/systemd/system usr/sbin
cp --parents --dereference /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*') .
echo '#!/bin/sh' | tee usr/sbin/getent >usr/sbin/systemctl
echo 'echo "$*" >>/systemctl.log' >>usr/sbin/systemctl
chmod +x usr/sbin/*`

func upgradePackage(t *testing.T, previous, next builtRelease) {
	if out, err := exec.Command("unshare", "--map-root-user", "dpkg", "--version").CombinedOutput(); err != nil {
		t.Skipf("it needs dpkg and user namespaces: %v: %s", err, out)
	}
	m := newScratchMachine(t, previous, "/usr/lib/systemd/system")
	runBash(t, m.root, fillRootForDpkg)
	m.run(`dpkg -i dist/*.deb`)
	m.upgradeDuringWatch("The package", next)
}

func upgradeArchive(t *testing.T, previous, next builtRelease) {
	m := newScratchMachine(t, previous, "/etc/systemd/system")
	m.run(`tar -xzf dist/*.tar.gz
		install -D bakewatch_*/bakewatch /usr/bin/bakewatch
		install -D -t /etc/systemd/system bakewatch_*/tools/dist/linux/bakewatch.service`)
	m.upgradeDuringWatch("The archive", next)
}

// The old daemon watches while the new one is on standby, and the new one rolls back.
func upgradeStandbyFirst(t *testing.T, previous, next builtRelease) {
	target := startTestPrometheusWithTarget(t)
	options := daemonFixtureOptions{ReportsLiveVersion: true, NATSURL: natstest.Start(t, server.Options{}).ClientURL()}
	shop := operatorFixture{newDaemonFixture(t, target, "shop", options), target}
	start := func(r builtRelease, activeMetric string) *testProcess {
		folder := t.TempDir()
		runBash(t, folder, `tar -xzf "$FILES"/*.tar.gz --strip-components 1`, "FILES="+r.folder)
		daemon := startTestProgram(t, folder+"/bakewatch", shop.Dir, shop.daemonOutput, nil, "run")
		shop.waitForHTTP("/metrics", 200, "\nbakewatch_active "+activeMetric)
		return daemon
	}
	var active *testProcess
	beginFault := shop.openLongWatch(func(version string) {
		if active != nil {
			active.stopGracefully()
		}
		active = start(previous, "1")
		shop.deployAndAnnounce(version)
	})
	start(next, "0")
	shop.waitForHTTP("/-/ready", 200, "")
	active.stopGracefully()
	beginFault()
	shop.expectOneRollbackTo("1.0.0")
	shop.expectValidJournal()
}

// openLongWatch lets 1.0.0 pass, and deploys 2.0.0, which is healthy until beginFault. deploy must load the plan anew.
func (s operatorFixture) openLongWatch(deploy func(version string)) (beginFault func()) {
	beginFault = s.target.addFault(s.T)
	s.replaceInFile("plan.toml", `"40s"`, `"12s"`, `bake_min = "30s"`, `bake_min = "12s"`, `"$version"}`, `"$version"} * scalar(`+faultSeries+`)`)
	deploy("1.0.0")
	s.waitForNotification("closed", "passed")
	s.replaceInFile("plan.toml", `"12s"`, `"30m"`)
	deploy("2.0.0")
	s.waitForNotification("opened", "2.0.0")
	return beginFault
}

// scratchMachine stands in for systemd: it runs the installed unit's command.
type scratchMachine struct {
	manualShell
	shop   operatorFixture
	unit   string
	daemon *testProcess
}

func newScratchMachine(t *testing.T, r builtRelease, unitFolder string) *scratchMachine {
	m := &scratchMachine{shop: newOperatorFixture(t), unit: unitFolder + "/bakewatch.service"}
	m.manualShell = manualShell{t: t, root: t.TempDir(), standIns: machineStandIns, afterEachCommand: m.restartIfAsked}
	m.useRelease(r)
	return m
}

func (m *scratchMachine) restartIfAsked() {
	for _, call := range readTestFileLines(m.t, m.root, "systemctl.log") {
		switch strings.TrimSuffix(call, ".service") {
		case "daemon-reload", "show --property MainPID --value bakewatch":
		case "restart bakewatch":
			m.restart()
		case "try-restart bakewatch":
			if m.daemon != nil {
				m.restart()
			}
		default:
			m.t.Fatalf("unexpected: systemctl %s", call)
		}
	}
	createEmptyTestFile(m.t, m.root, "systemctl.log")
}

func (m *scratchMachine) restart() {
	if m.daemon != nil {
		m.daemon.stopGracefully()
	}
	command := strings.Fields(regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(m.movePaths(readTestFile(m.t, m.root+m.unit)))[1])
	m.shop.daemonOutput = &testkit.Output{}
	m.daemon = startTestProgram(m.t, command[0], m.root, m.shop.daemonOutput, nil, command[1:]...)
	m.shop.waitUntilActive()
	m.replacements = []string{"127.0.0.1:9595", loggedHTTPAddressPattern.FindStringSubmatch(m.shop.daemonOutput.String())[1]}
}

// deploy starts the daemon with the shop's current files, and announces the version.
func (m *scratchMachine) deploy(version string) {
	runBash(m.t, m.shop.Dir, `install -D -m 0600 -t "$ROOT/etc/bakewatch" *.toml pager.*`, "ROOT="+m.root)
	m.restart()
	m.shop.setLiveVersion(version)
	m.run("bakewatch announce --config /etc/bakewatch/bakewatch.toml --service shop --version " + version)
}

func (m *scratchMachine) upgradeDuringWatch(section string, next builtRelease) {
	m.shop.replaceInFile("bakewatch.toml", `"nats"`, m.movePaths(`"/var/lib/bakewatch/nats"`))
	beginFault := m.shop.openLongWatch(m.deploy)

	const list, readFiles = "bakewatch list --config /etc/bakewatch/bakewatch.toml", "find /etc/bakewatch -type f | sort | xargs cksum"
	watch, files := m.findOpenWatch(list), m.run(readFiles)
	m.useRelease(next)
	m.follow(section)
	m.expectIn(m.follow("Check the daemon"), `version="`+next.version+`"`, "2.0.0")
	m.run("bakewatch journal verify *.backup")
	if m.findOpenWatch(list) != watch || m.run(readFiles) != files {
		m.t.Fatalf("%s has changed the watch or the user's files", next.version)
	}
	beginFault()
	m.shop.expectOneRollbackTo("1.0.0")
	m.run("bakewatch journal verify --authority --config /etc/bakewatch/bakewatch.toml")
}
