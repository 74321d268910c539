package report

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Preparation is how a release stood when it was deployed. Later news is added to it, and replaces nothing.
type Preparation struct {
	TestResults        []watcher.RecordedTestResult `json:"evidence,omitempty"`
	Approvals          []watcher.Approval           `json:"approvals,omitempty"`
	Override           *watcher.Override            `json:"override,omitempty"`
	Answers            []watcher.RecordedReadiness  `json:"answers,omitempty"` // of `ready`, oldest first
	StakeholdersToldAt time.Time                    `json:"stakeholders_told,omitzero"`
	// Steps led there. They include failures that were mended and votes that no longer count.
	Steps []Decision `json:"steps,omitempty"`

	estimatedBytes int
}

const (
	maxTestResults    = 2 * rules.MaxTestResultsPerEvent
	maxStepsPerLane   = 60
	maxStepTextLength = 600 // characters
)

// preparationStep is about a version that isn't deployed yet.
type preparationStep struct {
	Decision
	CandidateSeq uint64 `json:"candidate"`
}

// addCandidateEntry takes an entry that has a candidate, after a release that it opens was added.
func (l *LaneHistory) addCandidateEntry(e watcher.Entry) {
	c, r := e.NumberedCandidate(), l.NewestRelease()
	step := preparationStep{Decision{e.At, actions.TruncateText(e.Text, maxStepTextLength)}, c.Seq}
	if e.Kind == watcher.EntryCandidatePrepared {
		l.preparationSteps = append(l.preparationSteps[max(0, len(l.preparationSteps)-maxStepsPerLane+1):], step)
	}
	switch {
	case r == nil || !rules.IsSameVersion(r.Version, c.Deployment.Version):
	case e.Kind == watcher.EntryWatchOpened, e.RenamedFrom != "":
		r.Change.amend(c.Deployment)
		r.Change.addEvent(*e.Deployment)
		r.Preparation = newPreparation(*c, l.takePreparationSteps(c.Seq))
	case e.Kind == watcher.EntryCandidatePrepared && r.Outcome != "": // it may be prepared for another deployment
	default:
		r.Preparation = r.Preparation.withLaterResults(c.TestResults)
	}
}

func (l *LaneHistory) takePreparationSteps(candidateSeq uint64) (taken []Decision) {
	var others []preparationStep
	for _, step := range l.preparationSteps {
		if step.CandidateSeq == candidateSeq {
			taken = append(taken, step.Decision)
		} else {
			others = append(others, step)
		}
	}
	l.preparationSteps = others
	return taken
}

func newPreparation(c watcher.Candidate, steps []Decision) *Preparation {
	p := Preparation{TestResults: c.TestResults, Approvals: c.Approvals, Override: c.Override, Answers: c.Answers, StakeholdersToldAt: c.StakeholdersToldAt, Steps: steps}
	return p.withEstimatedBytes()
}

// withLaterResults returns a copy, because pages may still show the old one. The preparation may be nil.
func (p *Preparation) withLaterResults(results []watcher.RecordedTestResult) *Preparation {
	next := *cmp.Or(p, &Preparation{})
	for _, r := range results {
		isKnown := slices.ContainsFunc(next.TestResults, func(known watcher.RecordedTestResult) bool {
			return known.ReportedAt.Equal(r.ReportedAt) && known.Describe() == r.Describe()
		})
		if !isKnown && len(next.TestResults) < maxTestResults {
			next.TestResults = append(slices.Clip(next.TestResults), r)
		}
	}
	if len(next.TestResults) == 0 {
		return p
	}
	return next.withEstimatedBytes()
}

func (p *Preparation) withEstimatedBytes() *Preparation {
	text, _ := json.Marshal(p) // it was read from JSON
	p.estimatedBytes = 2 * len(text)
	return p
}
