package work

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/internal/losses"
)

// evidence asks whether the service works, whether the version does its part of that, and whether good answers are lost.
type evidence struct {
	*rule

	finder   *losses.Finder
	forecast *losses.Forecast
	rollout  rules.Rollout

	deployedAt, at                    time.Time
	version                           string
	isCanary, hasSlot, removesTraffic bool
	accepted                          ceiling.List

	served               float64         // by the version, since the deployment
	recent               counting.Window // of the version's, the service's and the expected requests
	fullSteps            int             // those after the one in which the version first served
	busiest              float64         // the most requests a second in that window
	ofService, ofVersion losses.Shortfall
	idleBefore           losses.Tally
	firstServedAt        time.Time
	beside               sideBySide
	steady               steadyRun
	isScraped, hadSeries bool
	oldRanAt             time.Time
	areOnlyNewUp         bool

	loss   *losses.Loss // of the last step, if any
	probes *probes      // nil: the service has users
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	finder := losses.NewFinder(&r.Config, d)
	return &evidence{
		rule: r, finder: finder, forecast: finder.Forecast(), rollout: rules.RolloutOf(d), version: d.Version, deployedAt: d.OccurredAt,
		isCanary: d.Strategy == rules.StrategyCanary, removesTraffic: d.Labels["traffic"] == "less",
		hasSlot: d.Slot != "" || d.Strategy == rules.StrategyBlueGreen || d.Strategy == rules.StrategyFeatureToggle,
	}
}

func (e *evidence) age() time.Duration { return e.at.Sub(e.deployedAt) }

// ago goes back no further than to the deployment.
func (e *evidence) ago(span time.Duration) time.Time { return e.at.Add(-min(span, e.age())) }

// Learn implements adapter.Judge.
func (e *evidence) Learn(past *picture.Past) {
	e.finder.Learn(past)
	e.idleBefore = e.findIdleBefore(past)
	var counts []float64
	for _, step := range past.Recent {
		if count, _ := e.Requests(&step.Whole.Counts); step.Mark.IsHealthy() {
			counts = append(counts, count)
		}
	}
	e.steady.learn(counts)
	if e.judgesProbes && e.forecast.Rate < minUserRate {
		e.probes = learnProbes(cmp.Or(past.Related[healthChecks], past))
	}
}

// FollowRollout tells how far the deployment has come.
func (e *evidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Judge implements adapter.Judge.
func (e *evidence) Judge(step *picture.Step) guard.Finding {
	if err := cmp.Or(step.Version.Err(e.Measure), step.Whole.Err(e.Measure)); err != nil {
		return adapter.Unknown(err)
	}
	if step.At.After(e.at) {
		version, _ := e.Requests(&step.Version.Counts)
		service, hasSeries := e.Requests(&step.Whole.Counts)
		e.at, e.isScraped = step.At, step.Version.IsScraped
		e.hadSeries = e.hadSeries || hasSeries || e.isScraped
		e.add(version, max(version, service))
		e.addOthers(service-version, step.Others.IsScraped || step.Previous.IsScraped)
		e.followReplacement(&step.Fleet)
		e.followLosses(step)
		e.addProbes(cmp.Or(step.Related[healthChecks], step).Version.Probes)
	}
	return e.withProbes(e.withLoss(e.evaluate()))
}

// Focus implements adapter.Judge.
func (e *evidence) Focus() picture.Focus {
	if e.loss != nil && e.loss.IsReplaced {
		return picture.Focus{Measure: picture.Rejections, Labels: e.loss.Labels}
	}
	return picture.Focus{Measure: e.Measure}
}

func (e *evidence) add(version, service float64) {
	if e.served > 0 {
		e.fullSteps++
	}
	if e.TellsVersionsApart || e.age() >= e.Interval {
		e.served += version
	}
	if e.served > 0 && (e.TellsVersionsApart || e.rollout.HasEndedBy(e.at)) {
		e.firstServedAt = cmp.Or(e.firstServedAt, e.at.Add(-e.Interval))
	}
	expected := e.expectedRate() * e.Interval.Seconds()
	e.recent.Add(e.at, rules.Duration(e.Patience), version, service, expected)
	if e.age() > e.Patience+e.Interval { // the first count may include a process's whole past
		e.busiest = max(e.busiest, e.sumRecent().service/e.Patience.Seconds())
	}
	share, isDue := e.dueShare()
	if share == 0 && e.served == 0 { // it is awaited after all, so it has missed nothing
		e.ofVersion = losses.Shortfall{}
	}
	if isDue || !e.isWarmingUp() { // the service must do its work during a rollout too
		e.ofService.Add(losses.Expect(expected, service, e.Interval), e.forecast.Depth)
		e.ofService.IsProven = e.forecast.IsKnown && e.isProven(e.ofService, e.forecast.Pause)
	}
	if !isDue {
		return
	}
	e.steady.add(service)
	e.ofVersion.Add(losses.Expect(share*service, version, e.Interval), losses.CollapsedShare)
}

// expectedRate goes by the version's own past if the service has none.
func (e *evidence) expectedRate() float64 {
	if !e.forecast.IsKnown {
		return e.busiest
	}
	rate, _ := e.forecast.RateAt(e.age())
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
	case e.isWarmingUp():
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
	return 0, e.TellsVersionsApart && e.served > 0
}

func (e *evidence) isWarmingUp() bool {
	return guard.ColdStart.Applies(e.age() < time.Duration(e.settings.WarmUpDuration))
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

// rateSinceStart is the version's recent rate, without the steps before it served and the one in which it began.
func (e *evidence) rateSinceStart() float64 {
	rowCount := int(e.recent.Duration(e.Interval) / e.Interval)
	counted := min(rowCount, e.fullSteps)
	var row [3]float64
	sum, left := 0.0, rowCount
	e.recent.ForEachRow(row[:], func() {
		if left <= counted {
			sum += row[0]
		}
		left--
	})
	return sum / float64(counted) / e.Interval.Seconds()
}

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) {
	lasted := max(e.ofService.Duration, e.ofVersion.Duration, e.probes.lasted())
	if e.loss != nil {
		lasted = e.loss.Duration
	}
	return e.ago(lasted), lasted > 0
}
