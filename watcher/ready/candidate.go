package ready

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// checkEvidence also reports a failed test that nothing requires.
func (r release) checkEvidence() finding {
	var findings []finding
	var reported, missing []rules.TestKind
	for _, result := range r.Candidate.TestResults {
		if !slices.Contains(reported, result.Kind) {
			reported = append(reported, result.Kind)
		}
		if !result.HasPassed {
			findings = append(findings, newNotMet("The %s test failed: %s.", strings.TrimSpace(string(result.Kind)+" "+result.Name), strings.TrimSuffix(cmp.Or(result.Summary, "see its report"), ".")))
		}
	}
	for _, phase := range r.required.Phases {
		for _, kind := range phase.RequiredTests {
			if !slices.Contains(reported, kind) && !slices.Contains(missing, kind) {
				missing = append(missing, kind)
			}
		}
	}
	if len(missing) > 0 {
		findings = append(findings, newUnknown("No %s test is reported for this version. To report one: %s FILE", rules.JoinOr(missing), r.formatCommand("evidence")))
	}
	if len(reported) > 0 {
		findings = append(findings, newMet("The %s tests have passed.", rules.JoinAnd(reported)))
	}
	return joinWorstFindings(findings)
}

func (r release) checkApprovals() finding {
	var findings []finding
	for _, phase := range r.required.Phases {
		if len(phase.RequiredVotesByGroup) == 0 {
			continue
		}
		found := r.checkApprovalOfPhase(phase)
		if found.state != rules.ConditionMet {
			return found // later phases wait for it
		}
		findings = append(findings, found)
	}
	return joinWorstFindings(findings)
}

func (r release) checkApprovalOfPhase(phase rules.ReleasePhase) finding {
	needs := rules.DescribeRequiredVotes(phase.RequiredVotesByGroup)
	i := slices.IndexFunc(r.Candidate.Approvals, func(a watcher.Approval) bool {
		return a.PhaseName == phase.Name && rules.IncludesRequiredVotes(a.RequiredVotesByGroup, phase.RequiredVotesByGroup)
	})
	if i < 0 {
		return newNotMet("Phase %q needs approval by %s. They are asked once its tests have passed and the pipeline has run bakewatch ready.", phase.Name, needs)
	}
	switch a := r.Candidate.Approvals[i]; {
	case !a.RejectedAt.IsZero():
		return newNotMet("%s %s", a.DescribeState(), watcher.DescribeVotes(a.Votes))
	case a.ApprovedAt.IsZero():
		return newNotMet("%s To approve: bakewatch answer %d approve", a.DescribeState(), r.Candidate.Seq)
	default:
		return newMet("%s", a.DescribeState())
	}
}

func (r release) checkNotes() finding {
	if strings.TrimSpace(r.Deployment.Notes) != "" || len(r.Deployment.Changes) > 0 || r.hasLinkNamed("notes", "changelog") {
		return newMet("Release notes are linked or included.")
	}
	return newNotMet("There are no release notes. Add --notes TEXT or --link notes=URL.")
}

func (r release) checkKnownIssues() finding {
	if len(r.Deployment.KnownIssues) > 0 || r.hasLinkNamed("issues") {
		return newMet("Known issues are linked or included.")
	}
	return newNotMet("Known issues aren't stated. Add --known-issue TEXT, --known-issue none or --link issues=URL.")
}

// hasLinkNamed also finds "Release notes" by "notes".
func (r release) hasLinkNamed(endings ...string) bool {
	for name, url := range r.Deployment.Links {
		if url != "" && slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(strings.ToLower(name), ending) }) {
			return true
		}
	}
	return false
}

func (r release) checkStakeholders() finding {
	switch {
	case !r.Candidate.StakeholdersToldAt.IsZero():
		return newMet("Stakeholders were told.")
	case !r.required.TellsStakeholdersBefore:
		return r.unknownIfDemanded(rules.ConditionStakeholders, `Stakeholders aren't told before a release. Add tell_stakeholders = ["before"] to [ready].`)
	case len(r.Plan.NotificationChannels.StakeholderChannels) == 0:
		return newNotMet("Stakeholders have no channel. Add stakeholders to the plan's [notify].")
	case r.Candidate.StakeholderNotice != nil && !r.Candidate.StakeholderNotice.FailedAt.IsZero():
		return newNotMet("The notice to stakeholders wasn't delivered. Check their channel, and ask again in 10 minutes.")
	}
	if r.Candidate.StakeholderNotice == nil {
		return newUnknown("Stakeholders are told once nothing else blocks.")
	}
	return newUnknown("No channel has confirmed yet that stakeholders were told. Ask again in a moment.")
}
