// Package ready answers whether a version may be deployed now. It is pure: the caller gathers the Facts.
// What is missing from them is "can't tell", and never yes.
//
// Start reading at Decide. Each group of conditions has a file.
package ready

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Facts are all that an answer depends on.
type Facts struct {
	Now time.Time
	// Deployment has no version if the sender doesn't know it.
	Deployment rules.Deployment
	// Plan has only the calendars and policies of the daemon's file if MissingPlanReason is set.
	Plan              rules.Plan
	MissingPlanReason string
	IsPlanFileBroken  bool // Plan is the last valid one
	DoesGateFailOpen  bool // the caller would go ahead without an answer
	Preview           watcher.WatchPreview
	Candidate         watcher.Candidate
	// IsCandidateUnknown means that it couldn't be read, as opposed to being empty.
	IsCandidateUnknown bool
	// DegradedTime is what releases have used of the error budget; nil: unknown.
	DegradedTime *time.Duration
	// GroupsWithUnreadSchedule have an on-call schedule without a recent answer.
	GroupsWithUnreadSchedule []string
	Probes
}

// Probes are what other servers have answered.
type Probes struct {
	Executor, RollbackTarget ProbeResult
	ChannelsByName           map[string]ProbeResult
	Metrics                  Metrics
	// FailedShare is of the requests in rules.ErrorBudgetPeriod; nil: there were none, or no rule counts them.
	FailedShare    *float64
	FailedShareErr error
}

// ProbeResult says what a dry run has confirmed. Only a permanent error is a no.
type ProbeResult struct {
	Confirmed string
	Err       error
}

// Metrics describe the whole service, just now.
type Metrics struct {
	// Evaluations are by the rules' plain limits. A rule without one is inconclusive if it has data.
	Evaluations []rules.Evaluation
	// IsWorseThanEarlier is nil if errors and durations can't be compared with those of a while ago.
	IsWorseThanEarlier *bool
	Err                error
}

// finding is the state of one condition. The zero finding means that there is nothing to check.
type finding struct {
	state rules.ConditionState
	text  string
}

func newMet(format string, args ...any) finding {
	return finding{rules.ConditionMet, fmt.Sprintf(format, args...)}
}

func newNotMet(format string, args ...any) finding {
	return finding{rules.ConditionNotMet, fmt.Sprintf(format, args...)}
}

func newUnknown(format string, args ...any) finding {
	return finding{rules.ConditionUnknown, fmt.Sprintf(format, args...)}
}

// release is the facts with what the plan and its policies require.
type release struct {
	Facts
	required rules.ReadyRequirements
}

var checksByCondition = map[rules.ReadyCondition]struct {
	check                     func(release) finding
	needsPlan, needsCandidate bool
}{
	rules.ConditionRollbackTarget: {check: release.checkTarget, needsPlan: true},
	rules.ConditionArtifact:       {check: release.checkArtifact, needsPlan: true},
	rules.ConditionExecutor:       {check: release.checkExecutor, needsPlan: true},
	rules.ConditionReversible:     {check: release.checkReversible, needsPlan: true},
	rules.ConditionNotQuarantined: {check: release.checkQuarantine},
	rules.ConditionValidPlan:      {check: release.checkPlan},
	rules.ConditionQueryData:      {check: release.checkData, needsPlan: true},
	rules.ConditionHealthy:        {check: release.checkHealth, needsPlan: true},
	rules.ConditionErrorBudget:    {check: release.checkErrorBudget, needsPlan: true},
	rules.ConditionOnCall:         {check: release.checkOnCall, needsPlan: true},
	rules.ConditionChannels:       {check: release.checkChannels, needsPlan: true},
	rules.ConditionNoFreeze:       {check: release.checkFreeze},
	rules.ConditionReleaseWindow:  {check: release.checkWindow},
	rules.ConditionWorkingHours:   {check: release.checkWorkingHours},
	rules.ConditionElsewhere:      {check: release.checkElsewhere},
	rules.ConditionWaves:          {check: release.checkWaves},
	rules.ConditionEvidence:       {check: release.checkEvidence, needsCandidate: true},
	rules.ConditionApprovals:      {check: release.checkApprovals, needsCandidate: true},
	rules.ConditionReleaseNotes:   {check: release.checkNotes, needsCandidate: true},
	rules.ConditionKnownIssues:    {check: release.checkKnownIssues, needsCandidate: true},
	rules.ConditionStakeholders:   {check: release.checkStakeholders, needsCandidate: true},
}

// maxTextLength keeps an answer small enough for the journal.
const maxTextLength = 400

// Decide returns a line for each condition that has something to check. The version is ready unless one blocks. None blocks
// going back: rollbacks run through pipelines and syncs too, and a freeze must not keep a bad version live.
func Decide(f Facts) watcher.ReadyAnswer {
	f.Plan = f.Plan.WithoutGuesses()
	r := release{f, f.Plan.FindReadyRequirements(f.Deployment, f.Now)}
	answer := watcher.ReadyAnswer{Lane: f.Deployment.LaneID(), Version: f.Deployment.Version, CandidateSeq: f.Candidate.Seq, FailClosedPolicyName: r.required.FailClosedPolicyName}
	var blocking []rules.ReadyCondition
	for _, group := range rules.ReadyConditionGroups {
		for _, c := range group.Conditions {
			found := r.checkCondition(c)
			if found == (finding{}) {
				continue
			}
			result := rules.ConditionResult{
				Condition: c, State: found.state, Text: actions.TruncateText(actions.ToPrintableSingleLine(found.text), maxTextLength),
				Blocks: r.required.Blocks(c, found.state) && !r.isExempt(c), PolicyName: r.required.DemandingPolicyName(c),
			}
			if result.Blocks && r.isOverridden(c) {
				result.Blocks, result.IsOverridden = false, true
			}
			if result.Blocks {
				blocking = append(blocking, c)
			}
			answer.Conditions = append(answer.Conditions, result)
		}
	}
	answer.IsGoingBack, answer.Hold = f.Preview.IsGoingBack, f.Preview.Hold
	answer.IsReady, answer.OverrideVotesByGroup = len(blocking) == 0, r.required.RequiredOverrideVotes(blocking)
	if f.DoesGateFailOpen && answer.FailClosedPolicyName != "" && !answer.IsGoingBack {
		// An absent daemon can't tell a gate to stop, so the gate must be changed while the daemon answers.
		answer.IsReady, answer.OverrideVotesByGroup = false, nil
		answer.Conditions = append(answer.Conditions, rules.ConditionResult{
			Condition: "fail-open", State: rules.ConditionNotMet, Blocks: true, PolicyName: answer.FailClosedPolicyName,
			Text: "This gate would let a release through without an answer. Switch its fail-open off.",
		})
	}
	return answer
}

func (r release) checkCondition(c rules.ReadyCondition) finding {
	how := checksByCondition[c]
	if how.needsPlan && r.MissingPlanReason != "" {
		if r.required.Blocks(c, rules.ConditionUnknown) {
			return newUnknown("This needs a plan.")
		}
		return finding{}
	}
	found := how.check(r)
	switch {
	case !how.needsCandidate, found == finding{}, found.state == rules.ConditionMet:
	case r.Deployment.Version == "":
		return newUnknown("The request names no version.")
	case r.IsCandidateUnknown:
		return newUnknown("What is recorded about %s can't be read now. Try again.", r.Deployment.Version)
	}
	return found
}

// ErrExecutorCannotFindTargets is the error of Probes.RollbackTarget if the executor's kind has no way to look.
var ErrExecutorCannotFindTargets = errors.New("this kind of executor can't tell what still exists")

// isExempt is also true for an artifact that the executor can never find. Otherwise its group could never be met.
func (r release) isExempt(c rules.ReadyCondition) bool {
	return r.Preview.IsGoingBack || r.onlyWarnsOfEnvironments(c) || c == rules.ConditionArtifact && errors.Is(r.RollbackTarget.Err, ErrExecutorCannotFindTargets)
}

func (r release) isOverridden(c rules.ReadyCondition) bool {
	return r.Candidate.Override.Covers(c, r.Now) && r.required.RequiredOverrideVotes([]rules.ReadyCondition{c}) != nil
}

// unknownIfDemanded is for a condition that a plan could otherwise drop by leaving out a setting.
func (r release) unknownIfDemanded(c rules.ReadyCondition, text string) finding {
	if r.required.DemandingPolicyName(c) == "" {
		return finding{}
	}
	return newUnknown("%s", text)
}

// joinWorstFindings returns the findings that are no or, without any, those that are "can't tell", or else all.
func joinWorstFindings(findings []finding) finding {
	for _, state := range []rules.ConditionState{rules.ConditionNotMet, rules.ConditionUnknown, rules.ConditionMet} {
		var texts []string
		for _, f := range findings {
			if f.state == state && !slices.Contains(texts, f.text) {
				texts = append(texts, f.text)
			}
		}
		if len(texts) > 0 {
			return finding{state, strings.Join(texts, " ")}
		}
	}
	return finding{}
}

// toFinding begins each sentence with the subject, such as "[channel.chat]".
func (p ProbeResult) toFinding(subject string) finding {
	switch {
	case p.Err == nil && p.Confirmed != "":
		return newMet("%s: %s.", subject, p.Confirmed)
	case actions.ClassifyError(p.Err) == actions.ErrorClassPermanent:
		return newNotMet("%s: %s.", subject, formatError(p.Err))
	}
	return newUnknown("%s: %s.", subject, formatError(cmp.Or(p.Err, errNotAsked)))
}

var errNotAsked = errors.New("it wasn't asked")

func formatError(err error) string {
	return strings.TrimSuffix(actions.TruncateText(err.Error(), maxTextLength/2), ".")
}

// formatCommand returns a command about this release. Names and versions of events need no quotes.
func (r release) formatCommand(name string) string {
	return fmt.Sprintf("bakewatch %s --service %s --version %s --environment %s", name, r.Deployment.Service, r.Deployment.Version, r.Deployment.Environment)
}
