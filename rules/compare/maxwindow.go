package compare

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/percentile"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// windowsToStay are more than one spike keeps a window above its limit, and leave room within the two windows that are promised.
const windowsToStay = 1.5

// maxWindow follows a written limit as its author's alert would: by the value over the window. Both judges have one.
type maxWindow struct {
	course.Max
	config *Config
	rows   counting.Window
	bucket picture.Bound // that holds the limit
	// all is the whole window, and warm its part after the warm-up. During a lucky dip, all is the stretch instead.
	all, warm   course.Reading
	requests    float64 // of the window
	sinceWarmUp picture.Level
	stretch     stretch
	// These are when the first step began that had requests, and that was warm.
	servedFrom, warmFrom time.Time
	at                   time.Time
}

// stretch is the time since the value rose above the limit. It goes on through dips that chance explains. The zero value is none.
type stretch struct {
	from, dippedAt time.Time
	warm           course.Reading
	// These are kept, so that evidence which hovers around what is needed doesn't end a breach and begin it again.
	hasStayed, isProven bool
}

// newMaxWindow returns nil unless the rule limits errors or latency.
func (c *Config) newMaxWindow(minRequests int) *maxWindow {
	if c.Limit == nil || c.Source == nil {
		return nil
	}
	s := c.Settings
	w := &maxWindow{config: c, Max: course.Max{
		Share: *c.Limit, Window: time.Duration(s.Window), For: time.Duration(cmp.Or(s.MaxFor, s.MinBreachDuration)), MinRequests: float64(minRequests),
	}}
	if h := c.Source.Histogram; h != nil {
		w.Edge = h.WrittenLimit
	}
	return w
}

// add takes a step's counts, whose bad requests are those that surely are. It ignores a step that isn't later than the last.
func (w *maxWindow) add(at time.Time, sure picture.Level, buckets picture.Buckets, isWarm bool) {
	if !at.After(w.at) || sure.Count == 0 && w.servedFrom.IsZero() {
		return
	}
	from, aboveLow := at.Add(-w.config.evaluationInterval()), sure.Sum
	if bucket := buckets.Around(w.Edge); w.Edge > 0 && bucket.Low < bucket.High {
		w.bucket, aboveLow = bucket, min(sure.Count, max(sure.Sum, buckets.SurelyAbove(bucket.Low)))
	}
	step := w.newReading(sure.Count, sure.Sum, aboveLow)
	w.at, w.servedFrom = at, cmp.Or(w.servedFrom, from)
	warmStep, warmth := course.Reading{}, 0.0
	if isWarm {
		warmStep, warmth = step, 1
		w.warmFrom, w.sinceWarmUp = cmp.Or(w.warmFrom, from), w.sinceWarmUp.Plus(step.Estimate)
	}
	w.rows.Add(at, rules.Duration(w.Window), sure.Count, sure.Sum, aboveLow, warmth)
	w.sumRows()
	w.followStretch(warmStep)
}

func (w *maxWindow) newReading(total, aboveHigh, aboveLow float64) course.Reading {
	return course.Reading{
		Sure: picture.Level{Sum: aboveHigh, Count: total}, Estimate: picture.Level{Sum: w.bucket.Interpolate(w.Edge, aboveLow, aboveHigh), Count: total}, Possible: aboveLow,
	}
}

func (w *maxWindow) sumRows() {
	w.all, w.warm = course.Reading{Span: w.at.Sub(w.servedFrom)}, course.Reading{}
	if !w.warmFrom.IsZero() {
		w.warm.Span = w.at.Sub(w.warmFrom)
	}
	var row [4]float64
	w.rows.ForEachRow(row[:], func() {
		step, isWarm := w.newReading(row[0], row[1], row[2]), row[3] > 0
		w.all.Add(step)
		if isWarm {
			w.warm.Add(step)
		}
	})
	w.requests = w.all.Sure.Count
}

func (w *maxWindow) followStretch(warmStep course.Reading) {
	s, isOver := &w.stretch, w.all.Estimate.Mean() > w.Share
	s.warm.Add(warmStep)
	switch {
	case isOver && !w.isAbove():
		*s = stretch{from: w.at, dippedAt: w.at, warm: w.warm}
	case isOver:
	case w.isAbove() && w.IsLuckyDip(s.warm.Estimate, w.all.Estimate):
		s.dippedAt, s.warm.Span = w.at, w.all.Span
		w.all = s.warm
	default:
		*s = stretch{}
		return
	}
	w.all.Lasted = w.at.Sub(s.from)
	w.warm.Lasted = w.all.Lasted
	s.hasStayed = s.hasStayed || w.isLongEnough()
	s.isProven = s.isProven || w.isWarmPartExceeded()
}

// isLongEnough needs some bad requests, because two or three keep the window of a quiet service above a limit for minutes.
// The time before a dip counts only if they are too many for chance.
func (w *maxWindow) isLongEnough() bool {
	since, level := w.stretch.dippedAt, w.stretch.warm.Estimate
	if w.IsClearlyAbove(level) {
		since = w.stretch.from
	}
	return min(w.at.Sub(since), w.warm.Span).Seconds() >= windowsToStay*w.Window.Seconds() && level.Sum >= course.MinRequests
}

func (w *maxWindow) isWarmPartExceeded() bool { return w.Weigh(w.warm) == course.Exceeded }

func (w *maxWindow) isAbove() bool { return !w.stretch.from.IsZero() }

// isSurelyAbove needs no estimate. It is false for nil.
func (w *maxWindow) isSurelyAbove() bool { return w != nil && w.all.Sure.Mean() > w.Share }

// isExceeded is for the claim of a judge that has its own standard of proof.
func (w *maxWindow) isExceeded() bool { return w.IsExceeded(w.all, w.all.Sure) }

// standing leaves out a cold start, unless a test that tolerates one has proven the limit broken.
// It is never an estimate, because that is a claim of its own: see breach.
func (w *maxWindow) standing() course.Standing {
	switch {
	case !w.isAbove():
		return course.Kept
	case w.stretch.isProven && w.isExceeded():
		return course.Exceeded
	}
	return course.Unsure
}

// isMeasured is false if the histogram has no bucket that tells whether the limit is kept.
func (w *maxWindow) isMeasured(now time.Time) bool { return now.Sub(w.at) < w.Window }

func (w *maxWindow) stays() bool { return w.stretch.hasStayed && w.IsExceeded(w.all, w.all.Estimate) }

// isInBucket reports whether the quantile lies in the bucket that holds the limit.
func (w *maxWindow) isInBucket() bool {
	allowed := w.Share * w.all.Sure.Count
	return w.all.Sure.Sum <= allowed && w.all.Possible > allowed
}

// describeEstimate is for a quantile that isInBucket.
func (w *maxWindow) describeEstimate() string {
	within := (w.all.Possible - w.Share*w.all.Sure.Count) / (w.all.Possible - w.all.Sure.Sum)
	value, side := w.bucket.Low+within*(w.bucket.High-w.bucket.Low), ", below your limit of "
	if w.isAbove() {
		side = percentile.AboveLimit
	}
	return fmt.Sprintf("%s is about %s%s%s. That is an estimate: the histogram only shows that it is between %s and %s.",
		percentile.Title(1-w.Share), guard.FormatEdge(value), side, guard.FormatEdge(w.Edge), guard.FormatEdge(w.bucket.Low), guard.FormatEdge(w.bucket.High))
}

// remarkOnEstimate lets a pass say that the limit may not be kept. The guards weigh an estimate above it.
func (w *maxWindow) remarkOnEstimate(result *guard.Finding) {
	if w != nil && w.isInBucket() && !w.isAbove() && mayPass(result) && result.Sign == "" {
		result.Sign = rules.SignRemark
		result.Reason += " " + w.describeEstimate()
	}
}

func mayPass(f *guard.Finding) bool {
	return f.Verdict == rules.VerdictHealthy || f.BakeEndVerdictIfInconclusive == rules.VerdictHealthy
}

// atMax is for a claim that counts what the limit does.
func (w *maxWindow) atMax() course.AtMax {
	at := course.AtMax{Max: w.Max, IsClaimed: true, Now: w.all, SinceWarmUp: w.sinceWarmUp}
	if w.warm.Estimate.Count > 0 {
		at.Now = w.warm
	}
	return at
}

// breach implements guard.MaxClaimant for both judges. It does nothing for nil.
func (w *maxWindow) breach(last rules.Evaluation) (b guard.Breach, exists bool) {
	if w == nil || !w.at.Equal(last.EvaluatedInstant) || !w.isAbove() || w.warm.Span == 0 {
		return b, false
	}
	c, level := w.config, w.all.Estimate
	f := guard.Found(rules.Evaluation{
		RuleName: last.RuleName, Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, EvaluatedInstant: w.at,
		MeasuredValue: new(level.Mean()), Limit: c.Limit, Unit: string(quantity.UnitRatio), BadEvents: level.Sum, TotalEvents: level.Count,
		Window: rules.Duration(min(w.Window, w.all.Span)), SequentialTest: last.SequentialTest,
		PromQL: last.PromQL, Startup: last.Startup, Figures: last.Figures, Control: last.Control,
	})
	witness := maxWitness(w.atMax())
	b = guard.Breach{Focus: c.focusAt(w.Edge), Since: w.stretch.from, Witness: &witness, IsUnproven: !w.stays()}
	if w.isInBucket() {
		witness.Standing, b.Focus.Edge = course.Estimated, cmp.Or(w.bucket.Low, w.Edge)
		f.Reason = w.describeEstimate()
	} else {
		f.Sign, f.Reason = guard.SignAboveMax, w.describeStay()
		f.Note(guard.NoProof, "")
	}
	b.Evaluation = f.Limited()
	b.Counts = b.Evaluation
	return b, w.isInBucket() || w.stays()
}

func (w *maxWindow) describeStay() string {
	c, level := w.config, w.all.Sure
	return fmt.Sprintf("%s%s. %s %s. It has been above that for %s.", c.describeSymptom(level.Mean(), w.Edge), c.formatCounts(level.Sum, level.Count),
		cmp.Or(c.LimitLabel, "Limit:"), c.formatLevel(w.Share), rules.Duration(w.all.Lasted))
}

type maxWitness course.AtMax

// Testify implements guard.Witness.
func (w *maxWitness) Testify(c *guard.Case) { c.AtMax = course.AtMax(*w) }
