package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
)

// Candidate is a version that is being prepared for release in a lane. Every `prepared` entry has the whole candidate
// as it is after that entry, and so has the `opened` entry of its watch. It is a value.
type Candidate struct {
	Seq         uint64               `json:"number,omitempty"` // of its first `prepared` entry; people use it like a watch's number
	ChangedAt   time.Time            `json:"changed,omitzero"`
	Deployment  rules.Deployment     `json:"deployment"` // as far as the pipeline has described it
	TestResults []RecordedTestResult `json:"evidence,omitempty"`
	// ReplacedDigestPrefixes are of passing reports that no longer count, and can't be sent again.
	ReplacedDigestPrefixes []string `json:"replaced_reports,omitempty"`
	// BarredVoters are all who were ever named as its deployer or author.
	BarredVoters []string `json:"barred,omitempty"`
	// HasUnknownName means that one of them was no known person at the last `ready` request.
	HasUnknownName bool `json:"unknown_name,omitempty"`
	// ExactVersion is a more exact spelling of the version, such as one with a digest.
	ExactVersion string `json:"exact_version,omitempty"`
	// WasReadyRequested is set by the first `ready` request. Before it, no one is asked or told.
	WasReadyRequested bool            `json:"requested,omitempty"`
	Approvals         []Approval      `json:"approvals,omitempty"` // in the order of the phases; the last may be open
	Override          *Override       `json:"override,omitempty"`
	LastVote          *authority.Vote `json:"last_vote,omitempty"`
	// StakeholderNotice is nil until the notice before the release is written. StakeholdersToldAt is its first confirmed delivery.
	StakeholderNotice  *StakeholderNotice `json:"stakeholder_notice,omitempty"`
	StakeholdersToldAt time.Time          `json:"stakeholders_told,omitzero"`
	// Answers are those of `ready` that differed from the one before, oldest first. Only the last few are kept.
	Answers []RecordedReadiness `json:"answers,omitempty"`
}

// RecordedTestResult says who reported a result.
type RecordedTestResult struct {
	rules.TestResult
	ReportedBy string    `json:"by"`
	ReportedAt time.Time `json:"at"`
}

// StakeholderNotice is the entry that tells stakeholders of a coming release.
type StakeholderNotice struct {
	Seq      uint64    `json:"entry"`
	FailedAt time.Time `json:"failed,omitzero"` // when a channel gave up
}

// RecordedReadiness is an answer of `ready`.
type RecordedReadiness struct {
	rules.Readiness
	Seq        uint64    `json:"question,omitempty"` // of its entry; a vote to override it names this
	AskedBy    string    `json:"by,omitempty"`
	AnsweredAt time.Time `json:"at"`
}

// Preparation is news about a candidate, from a sender who may announce its deployment.
type Preparation struct {
	// Deployment names the lane and the version. Its other fields, if set, describe the release, and its Evidence is recorded.
	// Whoever it names as deployer or author can't approve.
	Deployment rules.Deployment
	SenderName string
	// IsReadyRequest asks the people of the phase that is due, and tells stakeholders if the plan wants that.
	IsReadyRequest bool
	Answer         *rules.Readiness // is recorded if it differs from the last
}

const (
	maxRecordedAnswers     = 5
	maxConditionTextLength = 400 // characters
)

// IsSameBuild reports whether the deployment names no other commit or artifact than the candidate. If it does,
// the candidate's evidence, approvals and override don't count for it.
func (c Candidate) IsSameBuild(d rules.Deployment) bool {
	return buildOf(c.Deployment).mayBe(buildOf(d)) && (c.ExactVersion == "" || rules.IsSameVersion(c.ExactVersion, d.Version))
}

// AwaitsStakeholderNotice reports whether the notice is on its way.
func (c Candidate) AwaitsStakeholderNotice() bool {
	return c.StakeholderNotice != nil && c.StakeholderNotice.FailedAt.IsZero() && c.StakeholdersToldAt.IsZero()
}

// WithPreparation returns the candidate with the news, and without the approvals that no longer hold. It asks no one.
func (c Candidate) WithPreparation(p Preparation, plan rules.Plan, now time.Time) Candidate {
	before, d := c, p.Deployment
	if !c.IsSameBuild(d) {
		c.TestResults, c.Approvals, c.Override, c.Answers, c.WasReadyRequested = nil, c.listRejectionsForNextBuild(), nil, nil, false
		c.Deployment.Commit, c.Deployment.Artifact, c.ExactVersion = "", "", ""
	}
	c.Deployment, c.WasReadyRequested = reviseDescription(c.Deployment, d), c.WasReadyRequested || p.IsReadyRequest
	if isMoreExactVersion(d.Version, c.exactDeployment().Version) {
		c.ExactVersion = d.Version
	}
	people, hasUnknown := plan.IdentifyPeople(slices.Concat(c.BarredVoters, d.AuthorsAndDeployer(plan.Bots)))
	if p.IsReadyRequest {
		c.HasUnknownName = hasUnknown
	}
	for _, person := range people {
		if !c.isBarred(person) {
			c.BarredVoters = append(slices.Clip(c.BarredVoters), person)
		}
	}
	for _, result := range latestOfEachTest(d.Evidence) {
		c = c.withTestResult(RecordedTestResult{result, p.SenderName, now})
	}
	if p.Answer != nil {
		c = c.withAnswer(RecordedReadiness{Readiness: *p.Answer, AskedBy: p.SenderName, AnsweredAt: now})
	}
	return c.withoutFindingIDsIfTooLarge().withReplacedReportsOf(before).withVotesCounted(plan, now)
}

// reviseDescription lets the newer request count first, because nothing is deployed yet. Labels stay, because policies may depend on them.
func reviseDescription(old, d rules.Deployment) rules.Deployment {
	revised := rules.Deployment{
		Service: d.Service, Environment: d.Environment, Version: cmp.Or(old.Version, d.Version), Strategy: cmp.Or(d.Strategy, old.Strategy),
		FeatureFlag: cmp.Or(d.FeatureFlag, old.FeatureFlag),
	}
	revised = deployed.Merge(deployed.Merge(revised, d), old)
	revised.IsReversible = cmp.Or(d.IsReversible, old.IsReversible)
	revised.Authors = listOr(d.Authors, old.Authors) // BarredVoters has all
	revised.PlannedAt = revised.PlannedAt.UTC()
	revised.CommittedAt = revised.CommittedAt.UTC()
	revised.Repairs = nil // they are about one message
	return revised
}

func (c Candidate) exactDeployment() rules.Deployment {
	c.Deployment.Version = cmp.Or(c.ExactVersion, c.Deployment.Version)
	return c.Deployment
}

func isMoreExactVersion(a, b string) bool {
	x, y := rules.ParseVersionName(a), rules.ParseVersionName(b)
	return cmp.Or(len(x.Digest)-len(y.Digest), len(x.Tag)-len(y.Tag), len(x.Image)-len(y.Image)) > 0
}

func listOr(list, otherwise []string) []string {
	if len(list) == 0 {
		return otherwise
	}
	return list
}

func isSameTest(a, b rules.TestResult) bool { return a.Kind == b.Kind && a.Name == b.Name }

// latestOfEachTest is needed because two results of one test would replace each other whenever the input is repeated.
func latestOfEachTest(results []rules.TestResult) (latest []rules.TestResult) {
	for i, r := range results {
		if !slices.ContainsFunc(results[i+1:], func(later rules.TestResult) bool { return isSameTest(later, r) }) {
			latest = append(latest, r)
		}
	}
	return latest
}

// withTestResult ignores a repeat, and a pass that is older than the known result. A new failure ends an override, because
// its voters didn't know of it.
func (c Candidate) withTestResult(r RecordedTestResult) Candidate {
	i := slices.IndexFunc(c.TestResults, func(known RecordedTestResult) bool { return isSameTest(known.TestResult, r.TestResult) })
	switch {
	case i < 0:
		c.TestResults = append(slices.Clip(c.TestResults), r)
	case isSameJSON(c.TestResults[i].TestResult, r.TestResult), isSameJSON(c.TestResults[i].TestResult, withoutPackages(r.TestResult)),
		isSameJSON(c.TestResults[i].TestResult, withoutFindingIDs(r.TestResult)),
		r.HasPassed && !r.TestedAt.IsZero() && r.TestedAt.Before(c.TestResults[i].earliestTime()):
		return c
	default:
		c.TestResults = slices.Clone(c.TestResults)
		c.TestResults[i] = r
	}
	if !r.HasPassed {
		c.Override = nil
	}
	return c
}

// withAnswer ignores an answer that differs only in its texts, which may contain times and rates.
func (c Candidate) withAnswer(a RecordedReadiness) Candidate {
	if last, ok := c.LastAnswer(); ok && slices.EqualFunc(last.Conditions, a.Conditions, func(x, y rules.ConditionResult) bool {
		x.Text = y.Text
		return x == y
	}) {
		return c
	}
	a.Conditions = slices.Clone(a.Conditions)
	for i := range a.Conditions {
		a.Conditions[i].Text = actions.TruncateText(a.Conditions[i].Text, maxConditionTextLength)
	}
	c.Answers = append(slices.Clone(c.Answers[max(0, len(c.Answers)-maxRecordedAnswers+1):]), a)
	if before := len(c.Answers) - 2; before >= 0 { // of earlier answers, only what was missing is of interest
		c.Answers[before].Conditions = slices.DeleteFunc(slices.Clone(c.Answers[before].Conditions), func(r rules.ConditionResult) bool { return r.State == rules.ConditionMet })
	}
	return c
}

// LastAnswer returns the last recorded answer of `ready`.
func (c Candidate) LastAnswer() (RecordedReadiness, bool) {
	if len(c.Answers) == 0 {
		return RecordedReadiness{}, false
	}
	return c.Answers[len(c.Answers)-1], true
}

func (c Candidate) isBarred(person string) bool {
	return rules.ContainsPerson(c.BarredVoters, person)
}
