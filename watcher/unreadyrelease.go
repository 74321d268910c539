package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// NoteTopicDeployedUnready is about a version that was deployed after a no, or without the yes that a policy demands.
// Bakewatch can't stop a pipeline, least of all while it is down, so it says so afterwards.
const NoteTopicDeployedUnready NoteTopic = "not-ready"

func (l Lane) newUnreadyReleaseNote(LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || !w.isUnreadyNoteDue {
		return Entry{}, false
	}
	text := describeUnreadyRelease(w.Deployment, *w.Plan, w.Candidate, w.OpenedAt)
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicDeployedUnready, Text: text}, text != ""
}

// describeUnreadyRelease returns full sentences, or "" if all is well. The candidate may be nil.
func describeUnreadyRelease(d rules.Deployment, plan rules.Plan, c *Candidate, at time.Time) string {
	var answer RecordedReadiness
	wasAsked := false
	if c != nil {
		answer, wasAsked = c.LastAnswer()
	}
	if answer.IsGoingBack {
		return ""
	}
	if wasAsked && !answer.IsReady {
		return fmt.Sprintf("%s was deployed although bakewatch ready said no. %s", d.Version, answer.Describe())
	}
	required := plan.FindReadyRequirements(d, at)
	policy := required.FailClosedPolicyName
	if wasAsked {
		policy = ""
	}
	for _, group := range rules.ReadyConditionGroups {
		for _, condition := range group.Conditions {
			if name := required.DemandingPolicyName(condition); name != "" && (!wasAsked || !answer.satisfies(condition, required)) {
				policy = name
			}
		}
	}
	if policy == "" {
		return ""
	}
	return fmt.Sprintf("%s was deployed without the yes from bakewatch ready that the policy %q demands. It is watched as usual. Check that its pipeline asks first.", d.Version, policy)
}

// satisfies is false if the yes was given while the policy didn't apply, such as to a request without its label.
func (a RecordedReadiness) satisfies(c rules.ReadyCondition, required rules.ReadyRequirements) bool {
	if result, isListed := findFirst(a.Conditions, func(r rules.ConditionResult) bool { return r.Condition == c }); isListed {
		return result.State == rules.ConditionMet || result.IsOverridden || result.PolicyName != "" && !result.Blocks
	}
	return !slices.ContainsFunc(required.Phases, func(p rules.ReleasePhase) bool {
		return c == rules.ConditionEvidence && len(p.RequiredTests) > 0 || c == rules.ConditionApprovals && len(p.RequiredVotesByGroup) > 0
	})
}
