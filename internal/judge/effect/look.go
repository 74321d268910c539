package effect

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
	"github.com/bakewatch/bakewatch/rules"
)

// These were tuned on the first halves of the recorded series.
const (
	// lasting outlasts most outages and jobs, and fits into a daily peak.
	lasting = 3 * halfHour
	// A half hour is worse if it is so many times the median of earlier days, and of their highest.
	overMedian, overHighest = 1.4, 1.3
	// fewDays show only a part of what is ordinary, so they get more room.
	fewDays, roomOfFewDays = 3, 1.15
	// An earlier day tells nothing of a half hour that is so many times as busy, as Sunday doesn't of Monday.
	likeLoad = 1.5
)

// A message hours later must be worth more than a line in the pass.
var laterSlack = map[Measure]float64{Errors: 0.005, Latency: 0.005, Memory: 32 << 20}

// Look compares some hours of a live version with the same hours of the days before its release.
type Look struct {
	DeployedAt, Until time.Time
	// Report is what people know so far.
	Report *Report
	// Accepted has what people have accepted or kept, by the kind of rule.
	Accepted map[string]ceiling.List
	// IsLate says that Until is too long ago to be called the present.
	IsLate bool
}

// Result is what a look has found. It is journaled.
type Result struct {
	Until    time.Time    `json:"until"`
	Findings []Finding    `json:"findings,omitempty"`
	Curve    *rules.Curve `json:"plot,omitempty"` // of the first
}

// firstLookedAt is the start of the first half hour that a look reads.
func firstLookedAt(deployedAt time.Time) time.Time { return ceil(deployedAt, halfHour) }

// from overlaps with the look before, whose last half hours may begin something that lasts.
func (l Look) from() time.Time {
	return slices.MaxFunc([]time.Time{firstLookedAt(l.DeployedAt), l.Report.LookedUntil.Add(halfHour - lasting)}, time.Time.Compare)
}

func (l Look) lastBefore() time.Time {
	return l.DeployedAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(halfHour)
}

// HasHours reports whether it would read long enough for something to last.
func (l Look) HasHours() bool { return l.Until.Sub(l.from()) >= lasting }

// Periods returns what to read.
func (l Look) Periods() (all []rules.TimeRange) {
	for ago := time.Duration(0); ago <= picture.Week; ago += picture.Day {
		all = append(all, rules.TimeRange{From: l.from().Add(-ago), To: l.Until.Add(-ago)})
	}
	for _, end := range []time.Time{l.lastBefore(), l.lastBefore().Add(-picture.Day)} {
		all = append(all, rules.TimeRange{From: end.Add(-2 * halfHour), To: end})
	}
	return all
}

// AddTo adds what the rows of Periods show of some measures. Each measure is told once.
func (l Look) AddTo(r *Result, rows picture.Rows, usage []picture.UsageRow, wanted []Measure) {
	hours := toHalfHours(rows, usage)
	for _, m := range append(OfPass(), Handles) {
		if l.isTold(r, m) || !slices.Contains(wanted, m) {
			continue
		}
		all := l.compareAll(m, hours)
		if run := findLongestRun(all); time.Duration(len(run))*halfHour >= lasting {
			r.Findings = append(r.Findings, Finding{m, l.describe(m, run)})
			r.Curve = cmp.Or(r.Curve, newCurve(m, all))
		}
	}
}

func (l Look) isTold(r *Result, m Measure) bool {
	return slices.ContainsFunc(slices.Concat(l.Report.Later, r.Findings), func(f Finding) bool { return f.Measure == m })
}

// maxFindingsWithJobs keeps a message short if all jobs fail.
const maxFindingsWithJobs = 8

// AddJob adds a periodic job that fails. Each is told once.
func (l Look) AddJob(r *Result, name, text string) {
	m := Measure("job " + name)
	hasRoom := len(l.Report.Later)+len(r.Findings) < maxFindingsWithJobs
	if hasRoom && !l.isTold(r, m) {
		r.Findings = append(r.Findings, Finding{m, text})
	}
}

// comparison is about one half hour.
type comparison struct {
	end        time.Time
	now, usual picture.Level
	isWorse    bool
}

func (l Look) compareAll(m Measure, hours halfHours) (all []comparison) {
	known, accepted := l.findKnownFactor(m, hours), l.findAccepted(m)
	for end := l.from().Add(halfHour); !end.After(l.Until); end = end.Add(halfHour) {
		c := compare(m, measures[m].level(hours.at(end)), l.findHistory(m, hours, end), known)
		c.end, c.isWorse = end, c.isWorse && c.now.Mean() > accepted
		all = append(all, c)
	}
	return all
}

// findHistory has a half hour on the days before the release that had a like load.
func (l Look) findHistory(m Measure, hours halfHours, end time.Time) serving.History {
	h, now := serving.History{Symptom: measures[m].symptom}, hours.at(end)
	for ago := picture.Day; ago <= picture.Week; ago += picture.Day {
		then := hours.at(end.Add(-ago))
		level := measures[m].level(then)
		isBefore := !end.Add(-ago).After(l.lastBefore())
		if isBefore && level.IsKnown() && hasLikeLoad(m, now, then) {
			h.SameHours = append(h.SameHours, serving.Row{Level: level})
		}
	}
	return h
}

func hasLikeLoad(m Measure, now, then *block) bool {
	isQuieter := m == CPU && then.requests() > likeLoad*now.requests() // that of an idle process is spread over fewer requests
	return !isQuieter && now.requests() <= likeLoad*then.requests()+yardstick.ManyRequests
}

// findAccepted returns the measure's ceiling, or 0. If only routes have one, it follows from what they came to in the bake.
func (l Look) findAccepted(m Measure) float64 {
	inBake, _ := l.Report.Find(m)
	return l.Accepted[measures[m].ruleKind].OfWhole(measures[m].unit, inBake.After)
}

// findKnownFactor is the part of a rise that is no news: it was there just before the release, or the pass has named it.
func (l Look) findKnownFactor(m Measure, hours halfHours) float64 {
	overYesterday := func(end time.Time) float64 {
		then, yesterday := measures[m].level(hours.at(end)), measures[m].level(hours.at(end.Add(-picture.Day)))
		if !m.exceeds(then, yesterday, 0) {
			return 1
		}
		return then.Mean() / max(yesterday.Mean(), measures[m].slack)
	}
	factor := min(overYesterday(l.lastBefore()), overYesterday(l.lastBefore().Add(-halfHour)))
	if factor < factorWithoutPast { // two days differ by that much anyway
		factor = 1
	}
	if f, _ := l.Report.Find(m); f.Change() != "" { // a change always has a Before
		factor *= max(1, f.After/max(*f.Before, measures[m].slack))
	}
	return factor
}

func compare(m Measure, now picture.Level, history serving.History, knownFactor float64) comparison {
	usual, highest := history.AtSameHours()
	c := comparison{now: now, usual: usual.Level}
	limit := knownFactor * max(overMedian*max(c.usual.Mean(), measures[m].slack), overHighest*highest.Mean())
	if len(history.SameHours) < fewDays {
		limit *= roomOfFewDays
	}
	c.isWorse = c.now.Mean() > max(limit, highest.Mean()+laterSlack[m]) && m.exceeds(c.now, c.usual, 0)
	return c
}

func findLongestRun(all []comparison) (longest []comparison) {
	start := 0
	for i, c := range all {
		if !c.isWorse {
			start = i + 1
		} else if i+1-start >= len(longest) {
			longest = all[start : i+1]
		}
	}
	return longest
}

func (l Look) describe(m Measure, run []comparison) string {
	first, last := run[0], run[len(run)-1]
	since := first.end.Add(-halfHour).UTC().Format("15:04")
	const usualFormat = " Usual at that time before the release: %s."
	if (m == Memory || m == Handles) && isGrowing(run) {
		perHour := (last.now.Mean() - first.now.Mean()) / last.end.Sub(first.end).Hours()
		return fmt.Sprintf("%s grew to %s, by %s an hour."+usualFormat, m.Title(), m.Format(round(last.now.Mean())), m.Format(round(perHour)), m.Format(round(last.usual.Mean())))
	}
	var now, usual picture.Level
	for _, c := range run {
		now, usual = now.Plus(c.now), usual.Plus(c.usual)
	}
	when := fmt.Sprintf("from %s to %s", since, last.end.UTC().Format("15:04 MST"))
	if last.end.Equal(l.Until) && !l.IsLate {
		when = "since " + since + " UTC"
	}
	return fmt.Sprintf("%s averaged %s %s."+usualFormat, m.Title(), m.Format(round(now.Mean())), when, m.Format(round(usual.Mean())))
}

// leastGrowth in a half hour is a quarter in a day.
const leastGrowth = 1.005

func isGrowing(run []comparison) bool {
	for i := 1; i < len(run); i++ {
		if run[i].now.Mean() < leastGrowth*run[i-1].now.Mean() {
			return false
		}
	}
	return true
}

func newCurve(m Measure, all []comparison) *rules.Curve {
	curve := &rules.Curve{Title: m.Title(), From: all[0].end, Unit: string(measures[m].unit), ControlKind: "usual"}
	points := make([]rules.CurvePoint, len(all))
	for i, c := range all {
		points[i] = newPoint(c.end.Sub(curve.From), c.now, c.usual)
		if c.now.IsKnown() {
			curve.LastValue = round(c.now.Mean())
		}
	}
	curve.Points = rules.PackCurvePoints(points)
	return curve
}
