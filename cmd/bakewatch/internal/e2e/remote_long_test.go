//go:build long

package e2e

import (
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestWaitOverHTTPSurvivesATakeover(t *testing.T) {
	t.Parallel()
	p := startTestDaemonPair(t, daemonFixtureOptions{})
	proxy := startTestProxy(p.daemonFixture, p.initialActiveLog, p.initialStandbyLog)
	d := p.announceBrokenVersionAndAwaitWatch()
	waited := make(chan commandResult, 1)
	go func() { waited <- p.run(proxy.shellWith(nil), "wait "+d.EventID+" --every 100ms --grace 3m") }()
	testkit.ExpectWithin(t, testkit.Patience, "wait polls both replicas", func() bool { return proxy.requests.Load() > 6 })
	p.initialActiveDaemon.stopGracefully()
	testkit.ExpectWithin(t, testkit.Patience, "b is active", func() bool { return hasLoggedBecomingActive(p.initialStandbyLog) })
	p.setLiveVersion(d.Version)
	if result := <-waited; result.exitCode != 1 || proxy.badGateways.Load() == 0 {
		t.Errorf("after %d times status 502: %s", proxy.badGateways.Load(), result)
	}
}
