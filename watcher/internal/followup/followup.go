// Package followup decides what to tell about a matter that was open when its watch ended: trouble that a rollback didn't end, or a
// version that had too little traffic. It is pure.
package followup

import (
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// MaxAge covers a weekend.
	MaxAge = 3 * picture.Day
	// lastingHarm outlasts the start that a version has with its first requests.
	lastingHarm = 6 * time.Minute
	// busyTime without harm is as good as a bake.
	busyTime = 30 * time.Minute
)

// Matter is what is open.
type Matter uint8

// The matters.
const (
	None       Matter = iota
	Quarantine        // the version may come back
	Trouble           // that too, and the service hadn't recovered
	Traffic           // has yet to come
)

// Report is how the service does now.
type Report struct {
	WatchSeq uint64
	Plan     *rules.Plan // names the channels
	At       time.Time
	Courses  []serving.Course
	// BusyFor is how long it has had about its usual traffic.
	BusyFor time.Duration
	// Versions is empty if no label tells them.
	Versions []rules.SeenVersion
}

var symptomOfKind = map[string]serving.Symptom{"error-rate": serving.Errors, "latency": serving.Slowness}

// DescribeEnd returns the figures of trouble that is over, or "". It has to see the trouble itself at the end of the watch, or else the
// departure of a version that the rollback had missed.
func (r *Report) DescribeEnd(result serving.Result, rule, badLabel string) string {
	var sentences []string
	spec, _ := r.Plan.FindRule(rule)
	found, isKnown := symptomOfKind[spec.Kind]
	for _, c := range r.Courses {
		wasHarm := c.IsHarm(c.Then) || isKnown && c.Symptom == found && c.IsRaised(c.Then)
		if c.IsHarm(c.Last) || wasHarm && !c.HasRecovered() {
			return ""
		}
		if wasHarm && len(sentences) == 0 {
			sentences = append(sentences, describe(c))
		}
	}
	if result == serving.Partial && len(r.Versions) > 0 {
		if slices.ContainsFunc(r.Versions, func(v rules.SeenVersion) bool { return v.Label == badLabel && v.Instances > 0 }) {
			return ""
		}
		sentences = append(sentences, badLabel+" no longer serves.")
	}
	return strings.Join(sentences, " ")
}

// DescribeHarm returns the figures of plain harm to requests that has lasted, or "".
func (r *Report) DescribeHarm() string {
	for _, c := range r.Courses {
		if c.Symptom != serving.Downtime && c.IsHarm(c.Last) && c.IsHigh(c.End) && r.At.Sub(c.HarmFrom) >= lastingHarm {
			return describe(c)
		}
	}
	return ""
}

// HasServedWell reports whether later trouble is no more likely the version's than after a pass.
func (r *Report) HasServedWell() bool {
	return r.BusyFor >= busyTime && !slices.ContainsFunc(r.Courses, serving.Course.GoesOn)
}

func describe(c serving.Course) string {
	text := c.Symptom.Describe(c.Last.Mean())
	if c.Usual.Count > 0 {
		text += " Usual: " + c.Symptom.Format(c.Usual.Mean()) + "."
	}
	return text
}
