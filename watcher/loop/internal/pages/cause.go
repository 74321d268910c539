package pages

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// recipient is who a page reaches. Receivers route by all of these.
type recipient struct{ environment, owner, channels string }

func recipientOf(w *watcher.Watch) recipient {
	return recipient{w.Deployment.Environment, w.Plan.Owner, joinSorted(w.Plan.NotificationChannels.PagingChannels)}
}

func joinSorted(names []string) string {
	return strings.Join(slices.Sorted(slices.Values(names)), "\n")
}

const (
	// likeOnset allows for scrapes, timeouts and caches between a cause and its effects.
	likeOnset = 2 * time.Minute
	// together is how close the deployments of one pipeline are, as when it ships a library to many services.
	together = 30 * time.Second
)

// cause is what is known about why a watch is in trouble.
type cause struct {
	outside string // a shared outage, a suspect or missing data; empty: the deployment may be the cause
	release string
	image   release.NewImage
	outage  *rules.SharedOutage
	onset   time.Time
	// deployedAt is zero unless the trouble came with the watch's own deployment.
	deployedAt time.Time
	// symptoms are the breached rules. With an outside cause, none means that any symptom fits.
	symptoms         []string
	route, errorKind string
}

func newCause(w *watcher.Watch, onset time.Time) cause {
	c := cause{release: w.Deployment.Release, image: imageOf(w), onset: onset}
	if onset.Sub(w.Deployment.OccurredAt) <= likeOnset {
		c.deployedAt = w.Deployment.OccurredAt
	}
	return c
}

func causeOf(w *watcher.Watch, r *authority.Ruling) cause {
	a := r.BreachAttribution()
	c := newCause(w, a.BeganAt)
	if r.Release != nil {
		c.release = cmp.Or(c.release, r.Release.ID)
	}
	switch {
	case a.SharedOutage != nil:
		return cause{outside: "outage", outage: a.SharedOutage, onset: a.SharedOutage.Since}
	case a.SuspectName != "":
		return cause{outside: "suspect " + a.SuspectName, onset: a.BeganAt}
	case r.IsForMissingData:
		c.outside, c.deployedAt = "no data", time.Time{}
	case a.Cause == rules.CauseAffectsAllVersions:
		c.outside, c.deployedAt = string(a.Cause), time.Time{}
	case a.HasHealthyControl:
		c.deployedAt = w.Deployment.OccurredAt
	}
	for _, e := range r.Evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); slices.Contains(r.BreachedRuleNames, e.RuleName) {
			c.symptoms = append(c.symptoms, symptomOf(spec)+findPodSymptom(spec, e))
		}
		if b := e.Breakdown; b != nil && e.RuleName == r.DecidingRuleName {
			if c.route = findOnlyBadPart(b.Parts); len(b.ErrorKinds) > 0 {
				c.errorKind = b.ErrorKinds[0].Name
			}
		}
	}
	return c
}

// symptomOf adds the options where the kind alone doesn't say what is measured.
func symptomOf(spec rules.RuleSpec) string {
	if spec.Origin != "" || spec.WatchesLife() || slices.Contains([]string{"error-rate", "latency", "crash", "up", "traffic", "security-scan"}, spec.Kind) {
		return spec.Kind
	}
	if spec.Name != spec.Kind {
		return spec.Kind + " " + spec.Name
	}
	return spec.Kind + string(spec.Options)
}

// findPodSymptom keeps a crash from joining the page about a missing image.
func findPodSymptom(spec rules.RuleSpec, e rules.Evaluation) string {
	if spec.Kind != rules.KindPods {
		return ""
	}
	return " " + e.Symptom
}

// findOnlyBadPart returns the route that fails ten times as often as any other, or "".
func findOnlyBadPart(parts []rules.Part) string {
	if len(parts) < 2 || !parts[0].IsWorse || slices.ContainsFunc(parts[1:], func(p rules.Part) bool {
		return 10*p.BadEvents*parts[0].TotalEvents > parts[0].BadEvents*p.TotalEvents
	}) {
		return ""
	}
	return parts[0].Name
}

// mayBe reports whether two watches seem to have one cause. Whatever tells them apart counts, because a second page
// costs less than a missing one.
func (c cause) mayBe(other cause) bool {
	differ := func(a, b string) bool { return cmp.Or(a, b) != cmp.Or(b, a) }
	switch {
	case c.outside != other.outside, differ(c.release, other.release):
		return false
	case c.outage != nil:
		return guard.IsSameOutage(c.outage, other.outage)
	case c.release != "" && other.release != "", c.image.CameWith(other.image), c.outside != "" && c.symptoms == nil:
		return true
	case !c.hasLikeOnset(other), c.deployedAt.Sub(other.deployedAt).Abs() > together:
		return false
	}
	return !differ(c.route, other.route) && !differ(c.errorKind, other.errorKind) &&
		slices.ContainsFunc(c.symptoms, func(s string) bool { return slices.Contains(other.symptoms, s) })
}

func (c cause) hasLikeOnset(other cause) bool { return c.onset.Sub(other.onset).Abs() <= likeOnset }
