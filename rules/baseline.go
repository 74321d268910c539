package rules

import (
	"maps"
	"slices"
	"time"
)

// BaselineRequest asks for metrics from before a deployment: the queries, evaluated at From,
// From+Step, … up to To.
type BaselineRequest struct {
	Queries  []Query
	From, To time.Time
	Step     time.Duration
}

// IsOptional reports whether the evidence can do without the results.
func (r BaselineRequest) IsOptional() bool {
	return !slices.ContainsFunc(r.Queries, func(q Query) bool { return !q.IsOptional })
}

// HasSameResultsAs reports whether both ask the same queries at the same instants.
func (r BaselineRequest) HasSameResultsAs(other BaselineRequest) bool {
	return r.From.Equal(other.From) && r.To.Equal(other.To) && r.Step == other.Step && slices.EqualFunc(r.Queries, other.Queries, func(a, b Query) bool {
		return a.PrometheusName == b.PrometheusName && a.PromQLTemplate == b.PromQLTemplate && maps.Equal(a.PlaceholderValues, b.PlaceholderValues)
	})
}

// InstantCount returns at how many instants the queries are evaluated.
func (r BaselineRequest) InstantCount() int {
	if r.Step <= 0 || r.To.Before(r.From) {
		return 0
	}
	return int(r.To.Sub(r.From)/r.Step) + 1
}

// TimeRange includes From and excludes To.
type TimeRange struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Contains reports whether the instant is in the range.
func (r TimeRange) Contains(t time.Time) bool { return !t.Before(r.From) && t.Before(r.To) }

// MaxDeployAnnouncementDelay is how late a deployment may be announced. Metrics from so long before an announcement
// may be of the new version already, so they are part of no baseline.
const MaxDeployAnnouncementDelay = 5 * time.Minute

// PeriodAroundDeployment returns the time around a healthy deployment that isn't normal for the service: from before
// its announcement until the version has started up.
func PeriodAroundDeployment(announcedAt time.Time) TimeRange {
	const maxStartupDuration = 5 * time.Minute
	return TimeRange{From: announcedAt.Add(-MaxDeployAnnouncementDelay), To: announcedAt.Add(maxStartupDuration)}
}

// PeriodsOfBadVersions returns the periods that LearnBaseline gets, without those of PeriodAroundDeployment.
func PeriodsOfBadVersions(excluded []TimeRange) []TimeRange {
	return slices.DeleteFunc(slices.Clone(excluded), func(p TimeRange) bool {
		return p.To.Equal(PeriodAroundDeployment(p.From.Add(MaxDeployAnnouncementDelay)).To)
	})
}

// StartupRecordMinutes is how long a version's start is recorded.
const StartupRecordMinutes = 6

// StartupRecord says how a version did in its first StartupRecordMinutes.
type StartupRecord struct {
	// ColdSharesByMinute has the share of bad events in each minute that was clearly worse than usual, and 0 for the others.
	// It is nil if the start was clean.
	ColdSharesByMinute []float64 `json:"cold,omitempty"`
	// CleanInARow counts the clean starts up to this one. Those soon after a cold start don't count.
	CleanInARow int `json:"clean,omitempty"`
}

// OverlapsAny reports whether the range shares any time with one of the periods.
func (r TimeRange) OverlapsAny(periods []TimeRange) bool {
	return slices.ContainsFunc(periods, func(p TimeRange) bool { return r.To.After(p.From) && r.From.Before(p.To) })
}

// EvidenceUsingStartups is evidence that judges a young version by how earlier ones started.
type EvidenceUsingStartups interface {
	// LearnStartups takes the records of earlier versions that were healthy afterwards, oldest first. It is called before the
	// first evaluation.
	LearnStartups(earlier []StartupRecord)
}

// EvidenceNeedingBaseline is evidence that needs to know what was normal before the deployment. Its owner
// calls NextBaselineRequest and LearnBaseline in turn, until ok is false, and only then Observe.
type EvidenceNeedingBaseline interface {
	Evidence
	// NextBaselineRequest returns what to query next. Watches of one service make the same requests
	// where they can, so that the owner can share the results.
	NextBaselineRequest() (r BaselineRequest, ok bool)
	// LearnBaseline takes the results: results[i][j] is query i at the j-th instant. Instants in
	// bad are ignored: a version that was rolled back or failed was live then.
	LearnBaseline(results [][]QueryResult, bad []TimeRange)
}

// RuleWithOwnRollbackVerification is a rule that needs other evidence to verify a rollback: after trouble, metrics
// may take a while to be back to normal.
type RuleWithOwnRollbackVerification interface {
	// NewVerificationEvidence starts the evidence about the target of a rollback, which counts from d.OccurredAt.
	NewVerificationEvidence(d Deployment) Evidence
}

// WarmUpSource says from where a rule knows how long each instance warms up.
type WarmUpSource string

// The sources of a warm-up.
const (
	WarmUpFromPlan   WarmUpSource = "plan"
	WarmUpFromStarts WarmUpSource = "starts" // earlier starts may shorten or lengthen the default
)
