package callers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Topic is that of the note.
const Topic = "callers"

// Kind is that of the rule which claims the findings.
const Kind = "callers"

// maxNamed callers fit into a message.
const maxNamed = 5

// Finding is a caller that got worse with a release. It is stored.
type Finding struct {
	Caller string    `json:"caller"`
	IsSlow bool      `json:"slow,omitempty"`
	Since  time.Time `json:"since"`
	// Figures is a clause about the caller, and Own a sentence about the released service in the same minutes.
	Figures string `json:"figures"`
	Own     string `json:"own,omitempty"`
	// IsOwnToo says that the released service has that trouble itself, so that its own rules see it.
	IsOwnToo bool `json:"own_too,omitempty"`
	// Outage and OtherRelease are sentences about what else may be the cause. At most one is set.
	Outage       string    `json:"outage,omitempty"`
	OtherRelease string    `json:"other_release,omitempty"`
	EndedAt      time.Time `json:"ended_at,omitzero"`
}

// Measure is picture.Errors or picture.MeanDuration.
func (f Finding) Measure() picture.Measure {
	if f.IsSlow {
		return picture.MeanDuration
	}
	return picture.Errors
}

// Surroundings are what else happened around a caller's trouble.
type Surroundings struct {
	// Neighbors have their ties to the caller. The released service and its other callers are not among them.
	Neighbors []guard.Neighbor
	// Deployments are those of the caller's other dependencies.
	Deployments []guard.Deployment
	// Own is the same measure of the released service; nil: it has none.
	Own *course.Track
}

// Weigh returns no finding if another of the caller's dependencies has trouble that explains the rise.
func (r *Release) Weigh(rise guard.Neighbor, around Surroundings, at time.Time) (f Finding, isFound bool) {
	c := guard.Case{Neighbors: around.Neighbors, Environment: guard.Environment{HasTies: true, Deployments: around.Deployments}}
	c.Claim = course.Claim{Measure: rise.Measure, At: at, Since: rise.Since, Now: rise.Level, Usual: rise.Usual}
	c.Release = r.Release
	c.Release.Service = rise.Name
	other := c.FindCausesElsewhere()
	f = Finding{Caller: rise.Name, IsSlow: rise.Measure != picture.Errors, Since: rise.Since, Figures: rise.DescribeRise(), Outage: other.Outage}
	if other.Outage == "" {
		f.OtherRelease = other.Deployment
	}
	if around.Own != nil {
		level, usual := around.Own.Ends()
		f.Own, f.IsOwnToo = describeOwn(around.Own), level.Mean()-usual >= course.Alike*(rise.Level.Mean()-rise.Usual)
	}
	return f, other.Dependency == "" || other.Outage != ""
}

func describeOwn(t *course.Track) string {
	own := guard.Neighbor{Measure: t.Measure}
	own.Level, own.Usual = t.Ends()
	if own.Level.Count <= 0 {
		return t.Service + " itself has no requests."
	}
	return "In " + t.Service + " itself, " + own.DescribeRise() + "."
}

// IsSameAs reports whether the other finding adds nothing.
func (f Finding) IsSameAs(other Finding) bool {
	return f.Caller == other.Caller && f.EndedAt.Equal(other.EndedAt)
}

// ListOpen returns those that go on, and that no shared outage explains.
func ListOpen(all []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return !f.EndedAt.IsZero() || f.Outage != "" })
}

// Describe returns sentences, of which the first stands alone. It is empty without findings.
func Describe(all []Finding) string {
	if len(all) == 0 {
		return ""
	}
	sentences := []string{headline(all)}
	for _, f := range all[:min(len(all), maxNamed)] {
		sentences = append(sentences, f.describe())
	}
	for _, pick := range []func(Finding) string{ownOf, outageOf, otherReleaseOf} {
		if i := slices.IndexFunc(all, func(f Finding) bool { return pick(f) != "" }); i >= 0 {
			sentences = append(sentences, pick(all[i]))
		}
	}
	return strings.Join(sentences, " ")
}

func ownOf(f Finding) string    { return f.Own }
func outageOf(f Finding) string { return f.Outage }

func otherReleaseOf(f Finding) string {
	if f.OtherRelease == "" {
		return ""
	}
	return fmt.Sprintf("%s %s calls both, so either release may be the cause.", f.OtherRelease, f.Caller)
}

func headline(all []Finding) string {
	var names []string
	for _, f := range all[:min(len(all), maxNamed)] {
		names = append(names, f.Caller)
	}
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	who := "Its caller " + names[0]
	if len(all) > 1 {
		who = "Its callers " + rules.JoinAnd(names)
	}
	if !slices.ContainsFunc(all, func(f Finding) bool { return f.Outage == "" }) {
		return who + " got worse in what looks like a shared outage."
	}
	return who + " got worse with this release."
}

func (f Finding) describe() string {
	if f.EndedAt.IsZero() {
		return fmt.Sprintf("In %s, %s.", f.Caller, f.Figures)
	}
	return fmt.Sprintf("In %s, %s. That ended after %s.", f.Caller, f.Figures, rules.Duration(f.EndedAt.Sub(f.Since).Round(time.Minute)))
}

// Merge returns a new list, in which later findings replace those about the same caller.
func Merge(known, later []Finding) []Finding {
	merged := slices.Clone(known)
	for _, f := range later {
		if i := slices.IndexFunc(merged, func(old Finding) bool { return old.Caller == f.Caller }); i >= 0 {
			merged[i] = f
		} else {
			merged = append(merged, f)
		}
	}
	return merged
}
