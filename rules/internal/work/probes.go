package work

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/losses"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// minUserRate is in requests a second. Fewer than two a minute are stray ones, and show too little of a version.
	minUserRate = 2.0 / 60
	// minFailingShare is above the usual one. It is low, because scrapes and liveness checks succeed while readiness fails.
	minFailingShare = 0.1
	// minFailedProbes are needed beyond what chance explains. Kubernetes gives up after three.
	minFailedProbes = 5
	// probeWindow holds a check of the slowest usual prober.
	probeWindow = time.Minute
)

// probes judges the health checks of a service without users, such as a worker. They can only speak against a version.
type probes struct {
	usual probeCounts

	window      counting.Window
	recent      probeCounts // in the window
	failure     probeFailure
	recoveredAt time.Time // from a breach
}

type probeCounts struct{ failed, all float64 }

func (c probeCounts) plus(other probeCounts) probeCounts {
	return probeCounts{c.failed + other.failed, c.all + other.all}
}

func (c probeCounts) share() float64 { return c.failed / max(1, c.all) }

// probeFailure is the time, up to now, in which more checks failed than usual.
type probeFailure struct {
	probeCounts
	first, last time.Time
	isBreach    bool
}

// healthChecks has the probes if another counter than the rule's own counts them.
var healthChecks = picture.Relation{IsHealthChecks: true}

func learnProbes(past *picture.Past) *probes {
	p := &probes{}
	for _, step := range past.HealthySteps() {
		p.usual = p.usual.plus(countProbes(step.Whole.Probes))
	}
	return p
}

func countProbes(a picture.Answers) probeCounts {
	return probeCounts{failed: min(a.Failed, a.All), all: a.All}
}

func (p *probes) lasted() time.Duration {
	if p == nil {
		return 0
	}
	return p.failure.last.Sub(p.failure.first)
}

func (e *evidence) addProbes(now picture.Answers) {
	if _, isDue := e.dueShare(); e.probes == nil || !isDue {
		return
	}
	p, counts := e.probes, countProbes(now)
	row := []float64{counts.failed, counts.all}
	p.window.Add(e.at, rules.Duration(max(e.Interval, probeWindow)), row...)
	p.recent = probeCounts{}
	p.window.ForEachRow(row, func() { p.recent = p.recent.plus(probeCounts{failed: row[0], all: row[1]}) })
	switch {
	case p.recent.all == 0: // missing data neither prolongs a failure nor ends it
	case p.recent.share() >= p.usual.share()+minFailingShare:
		p.prolongFailure(e.at, counts, e.Patience)
	case p.failure.isBreach:
		p.failure, p.recoveredAt = probeFailure{}, e.at
	default:
		p.failure = probeFailure{}
	}
}

func (p *probes) prolongFailure(at time.Time, counts probeCounts, patience time.Duration) {
	f := &p.failure
	f.probeCounts = f.plus(counts)
	if counts.failed > 0 {
		f.first, f.last = cmp.Or(f.first, at), at
	}
	expected := p.usual.share() * f.all
	byChance := expected + 4*math.Sqrt(expected)
	if f.failed >= byChance+minFailedProbes && !guard.IsOnHold(guard.Symptom{Lasted: p.lasted(), Patience: patience}) {
		f.isBreach = true
	}
}

func (e *evidence) withProbes(result guard.Finding) guard.Finding {
	p := e.probes
	if p == nil || p.recent.all == 0 || result.Verdict == rules.VerdictBreached || e.sumRecent().version >= losses.MinExpectedToDoubt {
		return result
	}
	switch f := p.failure; {
	case f.isBreach:
		result = guard.Found(rules.Evaluation{Verdict: rules.VerdictBreached, Sign: rules.SignWorkStopped, MaxPower: rules.PowerAuto, Reason: p.describeFailure()})
	case f.failed >= minFailedProbes:
		result.Verdict, result.Sign, result.Reason = rules.VerdictInconclusive, rules.SignDoubt, p.describeFailure()
	case e.at.Sub(p.recoveredAt) < min(probeWindow, e.Patience): // long enough to end the breach, and too short for a pass
		result.Verdict, result.Sign, result.Reason = rules.VerdictHealthy, "", "Its health checks succeed again."
	}
	return result
}

func (p *probes) describeFailure() string {
	f := p.failure
	text := fmt.Sprintf("%s of health checks fail (%s of %s).", quantity.Format(f.share(), quantity.UnitRatio), formatCount(f.failed), formatCount(f.all))
	if p.usual.all > 0 {
		text += " Usual: " + quantity.Format(p.usual.share(), quantity.UnitRatio) + "."
	}
	return text
}
