package watcher

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// barredVoters returns the people who can't keep the version, because they wrote or deployed it.
func (w *Watch) barredVoters() []string { return w.Plan.ListBarredVoters(w.Deployment) }

// newQuestion returns the question that a ruling with the power ask or veto opens.
func (w *Watch) newQuestion(r authority.Ruling, seq uint64, at time.Time) *authority.Question {
	q := &authority.Question{
		QuestionSeq: seq, IsVetoCountdown: r.Power == rules.PowerVeto, MatchedAuthority: r.MatchedAuthority, PolicyRequiredVotesByGroup: r.PolicyRequiredVotesByGroup, PeopleByGroup: r.AskedPeopleByGroup,
		BarredVoters: w.barredVoters(), IsExtraVoteOnlyToKeep: r.IsExtraVoteOnlyToKeep, AskedAt: at, CurrentLevelAskedAt: at, CurrentLevelNotificationSeq: seq,
		IsExtraVoteWaived: w.Plan.WaivesExtraVote,
	}
	_, q.HasUnknownName = w.Plan.IdentifyPeople(q.BarredVoters)
	if r.AskedPeopleByGroup == nil {
		q.PeopleByGroup = w.Plan.PeopleByGroup
	}
	return q
}

// openOrDisarmedQuestion returns the open question, the question that would be open if rollbacks were armed,
// or nil. Anyone may disarm, so that must not be a way around the voters.
func (l Lane) openOrDisarmedQuestion(in LaneInput) *authority.Question {
	w := l.OpenWatch
	if !isLimitedByDisarming(*w.Ruling) {
		return w.Question
	}
	in.ActiveSafetyGuards.DisarmedReason = ""
	ruling := authority.DecideRulingOnBreaches(l.rulingInput(in, w.Ruling.Evaluations))
	switch {
	case ruling.Power < rules.PowerAsk:
		return nil
	case ruling.Power == rules.PowerAuto: // the evidence may have grown since people were asked
		return w.PausedQuestion
	}
	return w.newQuestion(ruling, 0, in.Now)
}

// newDeploymentStepEntry records a later step of a deployment. During a question it leaves out the step's people,
// so that an event can't change who votes or how many votes are needed. Links count only in the first event.
func (l Lane) newDeploymentStepEntry(step rules.Deployment, in LaneInput) Entry {
	e := Entry{Kind: EntryStepReported, Deployment: &step, FixedTarget: l.Ledger.targetFixedBy(step)}
	q := l.openOrDisarmedQuestion(in)
	if q == nil {
		return e
	}
	added := slices.DeleteFunc(l.OpenWatch.Plan.ListBarredVoters(step), func(person string) bool { return slices.Contains(q.BarredVoters, person) })
	if len(added) > 0 {
		e.Text = "Ignored that it names " + rules.JoinAnd(added) + ", because people were already asked."
	}
	step.DeployedBy, step.Authors = "", nil
	return e
}

const maxJournaledPeople = 100

// planForJournal keeps of a large company only the plan's voters and the event's people. Others are unknown in later events.
func planForJournal(p rules.Plan, d rules.Deployment) *rules.Plan {
	if all := p.NamesByPerson; len(all) > maxJournaledPeople {
		needed := slices.Concat(append(slices.Collect(maps.Values(p.PeopleByGroup)), p.ListBarredVoters(d))...)
		p.NamesByPerson = map[string][]string{}
		for _, person := range needed {
			if names, isKnown := all[person]; isKnown {
				p.NamesByPerson[person] = names
			}
		}
	}
	return rules.SharePlan(p)
}
