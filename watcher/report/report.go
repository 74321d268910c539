package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const day = 24 * time.Hour

// DefaultPeriod is the period of a report unless people choose another.
const DefaultPeriod = 30 * day

// Scope says what a report is about.
type Scope struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`                // its time zone is that of the report
	Service string    `json:"service,omitempty"` // empty: all
	Owner   string    `json:"owner,omitempty"`   // of the plan at the time; empty: all
	// Environment is always a single one, because a change would otherwise count once in each. Empty: production, or
	// what is most like it.
	Environment string `json:"environment"`
}

// Report has the figures of the releases in a scope.
type Report struct {
	Scope
	Headline string `json:"headline"`
	// Notes say what the figures leave out.
	Notes        []string   `json:"notes,omitempty"`
	Environments []string   `json:"environments,omitempty"` // that could be chosen
	DORA         []Figure   `json:"dora"`
	Success      []Figure   `json:"success"`
	Response     []Figure   `json:"response"`
	Releases     []*Release `json:"releases"` // newest first, with those that the figures leave out
}

// BuildReport computes the figures.
func (h *History) BuildReport(scope Scope) Report {
	environments := map[string]bool{}
	for _, l := range h.ListLanes(scope.Service) {
		if scope.Owner == "" || slices.ContainsFunc(l.Releases, scope.hasOwnerOf) {
			environments[l.ID.Environment] = true
		}
	}
	r := Report{Scope: scope, Environments: slices.SortedFunc(maps.Keys(environments), compareEnvironments), Releases: []*Release{}}
	if len(r.Environments) > 0 {
		r.Environment = cmp.Or(r.Environment, r.Environments[0])
	}
	beginsAt := h.beginsAt
	for _, release := range slices.Backward(h.releases) {
		if !r.contains(release) {
			continue
		}
		r.Releases = append(r.Releases, release)
		if release.DeployedAt.Before(beginsAt) {
			beginsAt = release.DeployedAt
		}
	}
	slices.SortStableFunc(r.Releases, func(a, b *Release) int { return b.DeployedAt.Compare(a.DeployedAt) })
	if beginsAt.Sub(r.From) > day && beginsAt.Before(r.To) {
		r.From = beginsAt.In(r.To.Location())
		r.Notes = append(r.Notes, "The history begins on "+r.From.Format("2 January 2006")+", so the report does too.")
	}
	changes, period := filterReleases(r.Releases, (*Release).isChange), r.To.Sub(r.From)
	deployments := r.ListDeployments()
	r.DORA, r.Success, r.Response = computeDORA(deployments, period), computeSuccess(changes, period), computeResponse(changes)
	r.Response = append(r.Response, computeInterruptions(r.Releases)...)
	r.Headline = describeDeployments(deployments)
	r.addCountNote("Rollbacks by people, repeated watches and cancelled rollouts don't count as deployments", len(r.Releases)-len(changes))
	r.addCountNote("Switched feature flags count as releases, but not as deployments", len(changes)-len(deployments))
	r.addCountNote("Releases that people rolled back after a watch without a breach count as failures that Bakewatch missed", len(filterReleases(changes, func(r *Release) bool { return r.WasMissed })))
	r.addCountNote("Releases whose rollback didn't help may not be the cause, but count as failures until bakewatch false-alarm is run", len(filterReleases(changes, func(r *Release) bool { return r.IsBlameInDoubt && !r.IsFalseAlarm })))
	r.addCountNote("Releases that were cleared, because the older version had their problem too, don't count as failures", len(filterReleases(changes, func(r *Release) bool { return r.IsCleared && !r.IsFalseAlarm })))
	r.addCountNote("False alarms don't count as failures", len(filterReleases(changes, func(r *Release) bool { return r.IsFalseAlarm })))
	if others := slices.DeleteFunc(slices.Clone(r.Environments), func(e string) bool { return e == r.Environment }); len(others) > 0 {
		if len(others) > 5 {
			others = append(others[:4], "more")
		}
		r.Notes = append(r.Notes, "Other environments have their own reports: "+rules.JoinAnd(others)+".")
	}
	return r
}

// ListDeployments returns the releases that count for the DORA figures.
func (r Report) ListDeployments() []*Release {
	return filterReleases(r.Releases, func(r *Release) bool { return r.isChange() && r.Lane.FeatureFlag == "" })
}

// ListTroubledReleases returns the releases that had a breach or a remedy.
func (r Report) ListTroubledReleases() []*Release {
	return filterReleases(r.Releases, (*Release).HadTrouble)
}

func (r *Report) addCountNote(text string, count int) {
	if count > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("%s (%d in this period).", text, count))
	}
}

// contains has no upper limit, because the reader's clock may be behind the daemon's.
func (s Scope) contains(r *Release) bool {
	return r.Lane.Environment == s.Environment && (s.Service == "" || r.Lane.Service == s.Service) && s.hasOwnerOf(r) && !r.DeployedAt.Before(s.From)
}

func (s Scope) hasOwnerOf(r *Release) bool { return s.Owner == "" || r.Owner == s.Owner }

// Describe returns text such as "checkout in production, 1 May 2026 to 31 May 2026".
func (s Scope) Describe() string {
	what := cmp.Or(s.Service, "All services")
	if s.Owner != "" {
		what += " of " + s.Owner
	}
	if s.Environment != "" {
		what += " in " + s.Environment
	}
	return what + ", " + s.From.Format("2 January 2006") + " to " + s.To.Format("2 January 2006")
}

func describeDeployments(deployments []*Release) string {
	switch failed := len(filterReleases(deployments, (*Release).HasFailed)); {
	case len(deployments) == 0:
		return "No deployments in this period"
	case failed == 0:
		return formatCount(len(deployments), "deployments") + ", none failed"
	default:
		return fmt.Sprintf("%s, %d failed", formatCount(len(deployments), "deployments"), failed)
	}
}

// compareEnvironments puts production first, then names such as prod-eu.
func compareEnvironments(a, b string) int {
	rank := func(name string) int {
		switch name = strings.ToLower(name); {
		case name == "production":
			return 0
		case strings.HasPrefix(name, "prod"), strings.HasPrefix(name, "prd"), name == "live":
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b))
}

func filterReleases(releases []*Release, keeps func(*Release) bool) (kept []*Release) {
	for _, r := range releases {
		if keeps(r) {
			kept = append(kept, r)
		}
	}
	return kept
}
