package work

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// evidence asks two things: does the service do its usual work, and does the version do its part of it?
type evidence struct {
	*rule

	habit   habit
	rollout rules.Rollout

	version                  string
	deployedAt               time.Time
	isCanary, removesTraffic bool

	at                   time.Time
	served               float64         // by the version, since the deployment
	recent               counting.Window // of the version's, the service's and the expected requests
	busiest              float64         // the most requests a second in that window
	ofService, ofVersion shortfall
	firstServedAt        time.Time
	beside               sideBySide
	steady               steadyRun
	isScraped, hadSeries bool

	shown      picture.Measure
	rejections rejections
	probes     *probes // nil: the service has users
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	return &evidence{
		rule: r, rollout: rules.RolloutOf(d), version: d.Version, deployedAt: d.OccurredAt,
		isCanary: d.Strategy == rules.StrategyCanary, removesTraffic: d.Labels["traffic"] == "less",
	}
}

// FollowRollout tells how far the deployment has come.
func (e *evidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Judge implements picture.Judge.
func (e *evidence) Judge(step *picture.Step) rules.Evaluation {
	e.shown = e.measure
	if err := cmp.Or(step.Version.Err(e.measure), step.Whole.Err(e.measure)); err != nil {
		return picture.Unknown(err)
	}
	if step.At.After(e.at) {
		version, _ := e.count(&step.Version.Counts)
		service, hasSeries := e.count(&step.Whole.Counts)
		e.at, e.isScraped = step.At, step.Version.IsScraped
		e.hadSeries = e.hadSeries || hasSeries || e.isScraped
		e.add(version, max(version, service))
		e.addOthers(service-version, step.Others.IsScraped || step.Previous.IsScraped)
		e.addRejections(step, version, max(version, service))
		e.addProbes(cmp.Or(step.Related[healthChecks], step).Version.Probes)
	}
	return e.withProbes(e.withRejections(e.evaluate()))
}

// Focus implements picture.Judge.
func (e *evidence) Focus() picture.Focus { return picture.Focus{Measure: e.shown} }

func (r *rule) count(c *picture.Counts) (requests float64, hasSeries bool) {
	if r.measure == picture.TimedRequests {
		return c.Durations.Requests(), c.Durations.HasSeries
	}
	return c.Answers.All, c.Answers.HasSeries
}

func (e *evidence) add(version, service float64) {
	if e.tellsVersionsApart || e.at.Sub(e.deployedAt) >= e.interval {
		e.served += version
	}
	if e.served > 0 && (e.tellsVersionsApart || e.rollout.HasEndedBy(e.at)) {
		e.firstServedAt = cmp.Or(e.firstServedAt, e.at.Add(-e.interval))
	}
	expected := e.expectedRate() * e.interval.Seconds()
	e.recent.Add(e.at, rules.Duration(e.patience), version, service, expected)
	if e.at.Sub(e.deployedAt) > e.patience+e.interval { // the first count may include a process's whole past
		e.busiest = max(e.busiest, e.sumRecent().service/e.patience.Seconds())
	}
	share, isDue := e.dueShare()
	if !isDue {
		return
	}
	e.ofService.add(e.interval, service, expected)
	e.ofService.isProven = e.habit.isKnown && e.isProven(e.ofService, e.habit.pause)
	e.steady.add(service)
	e.ofVersion.add(e.interval, version, share*service)
}

// expectedRate goes by the version's own past if the service has none.
func (e *evidence) expectedRate() float64 {
	if !e.habit.isKnown {
		return e.busiest
	}
	rate, _ := e.habit.rateAt(e.at)
	return rate
}

// The shares of a version whose events name none. They are low, because a tool may report the end of a rollout early.
const (
	shareAfterRollout = 0.25
	shareOfCanary     = 0.02
)

// dueShare returns the version's part of the service's requests. Nothing is due while it may still be starting.
func (e *evidence) dueShare() (share float64, isDue bool) {
	r := e.rollout
	switch {
	case e.at.Sub(e.deployedAt) < time.Duration(e.settings.WarmUpDuration):
		return 0, false
	case r.HasEndedBy(e.at) && e.isCanary && r.Stage == "":
		return shareOfCanary, true
	case r.HasEndedBy(e.at):
		return shareAfterRollout, true
	case r.Stage != "" && e.at.After(r.StageStartedAt):
		if named, ok := e.stageShare(); ok {
			return min(named, shareAfterRollout), true
		}
		return shareOfCanary, true
	}
	return 0, e.tellsVersionsApart && e.served > 0
}

// stageShare reads the name of a current stage such as "25%".
func (e *evidence) stageShare() (float64, bool) {
	number, isPercent := strings.CutSuffix(e.rollout.Stage, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	return percent / 100, isPercent && err == nil && percent >= 0 && percent <= 100 && !e.rollout.HasEndedBy(e.at)
}

type requestSums struct{ version, service, expected float64 }

func (e *evidence) sumRecent() (sum requestSums) {
	var row [3]float64
	e.recent.ForEachRow(row[:], func() { sum = requestSums{sum.version + row[0], sum.service + row[1], sum.expected + row[2]} })
	return sum
}

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) {
	lasted := max(e.ofService.duration, e.ofVersion.duration, e.rejections.lasted, e.probes.lasted())
	return e.at.Add(-min(lasted, e.at.Sub(e.deployedAt))), lasted > 0
}
