package pods

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// usualExits is what the previous version has shown of ending with code 0 by design, as a worker does after some jobs.
type usualExits struct {
	areSeen     bool
	shortestRun time.Duration // 0: unknown
}

// shorterRuns is how many times shorter than the previous version's a run may be. It depends on the work that is waiting.
const shorterRuns = 4

func (c *crashes) endedCleanly() bool {
	return c.labels["exit_code"] == "0" && c.labels["reason"] != "OOMKilled"
}

// learnExits takes a pod of the previous version. An exit that it has long outlived is no habit.
func (e *evidence) learnExits(p *pod) {
	c := p.crashes
	if !c.endedCleanly() || p.waiting == nil && e.at.Sub(p.runsSince) > shorterRuns*c.lifetime+e.patience {
		return
	}
	e.exits.areSeen = true
	e.exits.shortestRun = min(cmp.Or(e.exits.shortestRun, c.lifetime), cmp.Or(c.lifetime, e.exits.shortestRun))
}

// exitedAsUsual needs a pod that was ready: one that a failing probe has stopped may exit with 0 too.
func (e *evidence) exitedAsUsual(p *pod) bool {
	endedByItself := p.wasReady && p.crashes.endedCleanly()
	ranAsLongAsUsual := e.exits.areSeen && shorterRuns*p.crashes.lifetime >= e.exits.shortestRun
	return guard.UsualExit.Applies(endedByItself && ranAsLongAsUsual)
}

// restsAsUsual is for the kubelet's back-off, which follows any exit.
func (e *evidence) restsAsUsual(p *pod) bool {
	return e.exitedAsUsual(p) && knownReasons[p.waiting["reason"]].symptom == crashing
}
