package messages

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

var sentenceByDecider = map[string]string{
	watcher.DecidedAutomatically: "The plan lets Bakewatch decide this.", watcher.DecidedByVoteTimeout: "No one answered in time, and the plan says to roll back then.",
	watcher.DecidedByVetoCountdown: "No one objected in time.", watcher.DecidedByOrder: "The plan allows this without votes.",
	watcher.DecidedWithRelease: "That was decided for the whole release.",
}

func renderRollbackDecision(m *actions.Message, e messageContext) []actions.Audience {
	symptom := addSituation(m, e.watchAfter, e.Evaluations, "")
	m.Level, m.Title = actions.LevelUrgent, formatTitleWithDeployment(m, ": %s. It is being rolled back to %s", symptom, m.Target+describe.Company(e.Ruling.Release))
	if e.Ruling.FallbackExecutorName != "" {
		m.Title = formatTitleWithDeployment(m, ": %s. Running %s, because a rollback isn't possible", symptom, e.Ruling.FallbackExecutorName)
	}
	addPageLines(m, remarkOnTarget(*e.Ruling))
	addPageLines(m, DescribeWhoDecidedRollback(*e.RollbackDecision)...)
	addPageLines(m, "Next, Bakewatch checks that the service recovers. It notifies you if you need to act.")
	addPageLines(m, "To follow it: bakewatch show "+m.Watch)
	if usedUp := e.RollbackDecision.BudgetText; usedUp != "" {
		addChatLines(m, usedUp+" Meanwhile, further rollbacks need approval.")
	}
	if isBystander(e.watchAfter) {
		m.Level = actions.LevelWarning
		return chatAudienceOnly
	}
	return allAudiences
}

// DescribeWhoDecidedRollback returns sentences that say who decided to roll back.
func DescribeWhoDecidedRollback(d watcher.RollbackDecision) (lines []string) {
	if len(d.Votes) > 0 {
		lines = append(lines, watcher.DescribeVotes(d.Votes))
	}
	if by := sentenceByDecider[d.DecisionMethod]; by != "" {
		lines = append(lines, by)
	}
	return lines
}

func renderRollbackEnd(m *actions.Message, e messageContext) []actions.Audience {
	w := e.watchAfter
	m.Lines = e.RollbackResult.NoteLines()
	next := "Check which version is live, then deploy " + m.Target + " yourself."
	if m.Flag != "" {
		next = "Switch the flag " + m.Flag + " off yourself."
	}
	switch {
	case w.RollbackUndoneText != "": // that has paged
		m.Level, m.Title = actions.LevelWarning, formatTitleWithDeployment(m, " could NOT be rolled back")
		return chatAudienceOnly
	case e.RollbackResult.Proposal.State == proposal.Agreed:
		m.Title = fmt.Sprintf("%s (%s) goes back to %s through Git. Checking that it recovers", m.Service, m.Environment, m.Target)
		return chatAudienceOnly
	case e.RollbackResult.Proposal.State == proposal.Withdrawn:
		m.Title, m.Lines = formatTitleWithDeployment(m, " is no longer being rolled back"), []string{e.RollbackResult.FailureOrDoubtReason}
		return chatAudienceOnly
	case w.HasRollbackOrFallbackSucceeded() && e.RollbackResult.Leftovers.AreOfTimeout:
		m.Level, m.Title = actions.LevelUrgent, fmt.Sprintf("%s (%s) is back on %s, but its script was stopped at the timeout", m.Service, describePlace(m), m.Target)
		m.Lines = nil
		addWholeLine(m, e.RollbackResult.Leftovers.Text)
		addBackground(m, w)
		addPageLines(m, "Next, Bakewatch checks that the service recovers. Details: bakewatch show "+m.Watch)
		return pageAndChatAudiences
	case w.HasRollbackOrFallbackSucceeded() && w.RollbackIntent.RunsFallbackInsteadOfRollback:
		m.Title = formatTitleWithDeployment(m, ": %s ran. Checking whether it helped", w.RollbackIntent.ExecutorName)
		return chatAudienceOnly
	case w.HasRollbackOrFallbackSucceeded() && m.Flag != "":
		m.Title = fmt.Sprintf("%s (%s): The flag %s is %s again. Checking that it recovers", m.Service, m.Environment, m.Flag, m.Target)
		return chatAudienceOnly
	case w.HasRollbackOrFallbackSucceeded():
		m.Title = fmt.Sprintf("%s (%s) is back on %s. Checking that it recovers", m.Service, m.Environment, m.Target)
		return chatAudienceOnly
	case w.RollbackIntent.RunsFallbackInsteadOfRollback:
		result := map[actions.RollbackResultStatus]string{actions.ResultFailed: "failed", actions.ResultUnknown: "may have failed"}
		m.Title = formatTitleWithDeployment(m, ": %s %s", w.RollbackIntent.ExecutorName, result[e.RollbackResult.Status])
		next = replaceByHandText(m)
	case e.RollbackResult.Status == actions.ResultUnknown:
		m.Title = formatTitleWithDeployment(m, ": The result of the rollback is unknown")
	default:
		m.Title = formatTitleWithDeployment(m, " could NOT be rolled back")
	}
	if e.RollbackResult.IsRollingOut {
		next = "Bakewatch has stopped waiting, but the rollout goes on. Check that it finishes, or deploy a fix."
		m.EssentialLines = append(m.EssentialLines, e.RollbackResult.FailureOrDoubtReason) // it ends with the cause
	}
	if live := e.RollbackResult.LiveVersion; live != "" && live != m.Version {
		next = fmt.Sprintf("Check that %s works. To have it watched, announce it.", live)
	}
	if newer := w.WaitingDeploymentEntry; newer != nil {
		next = fmt.Sprintf("Bakewatch watches %s next. Check that it is live.", newer.Deployment.Version)
	}
	m.Level = actions.LevelUrgent
	notes := m.Lines
	m.Lines = nil
	addEditThatIsLeft(m, e.RollbackResult)
	addPageLines(m, e.RollbackResult.FailureOrDoubtReason)
	addBackground(m, w)
	addPageLines(m, "Bakewatch doesn't try again. "+next+" Details: bakewatch show "+m.Watch)
	addChatLines(m, slices.DeleteFunc(notes, func(note string) bool { return slices.Contains(m.Lines, note) })...)
	return pageAndChatAudiences
}

func renderRollbackVerification(m *actions.Message, e messageContext) []actions.Audience {
	state := fmt.Sprintf("%s (%s)", m.Service, describePlace(m))
	m.Lines = []string{e.Text}
	if e.ServiceRecovered {
		m.Level, m.Title = actions.LevelGood, state+" has recovered"
		if isHealthyPart(e.watchAfter) {
			m.Title = state + " is healthy on " + m.Target
		}
		if e.HasOlderProblem {
			m.Level, m.Title = actions.LevelWarning, state+": the rollback has worked, and an older problem remains"
		}
		if e.IsCleared {
			m.Lines = append(m.Lines, explainResult(m, e)...)
		}
		return chatAndStakeholderAudiences
	}
	m.Level, m.Title = actions.LevelUrgent, state+" hasn't recovered"
	next := "Bakewatch does nothing more."
	if e.Recovery != "" && m.Flag == "" {
		next = "Bakewatch changes nothing more, and tells chat if it sees the problem end."
	}
	breached, _ := e.watchAfter.OneBreachedAndOneUnjudgedReason(e.Evaluations)
	result, whole := e.watchAfter.RollbackResult, e.watchAfter.Ruling.Release
	needsPeople := result != nil && result.Leftovers.NeedPeople
	if needsPeople && whole != nil && whole.LooksForRest() && !result.HasMissedStep {
		next = "Next, Bakewatch asks about the rest of the release."
	}
	m.Lines = nil
	if hasEditLeft(result) && !phrase.Quotes(e.Text, result.Leftovers.Text) {
		addEditThatIsLeft(m, result)
	}
	addWholeLine(m, e.Text) // its figures come last
	if needsPeople && result.Leftovers.AreOfTimeout && !phrase.Quotes(e.Text, result.Leftovers.Text) {
		addWholeLine(m, result.Leftovers.Text)
	}
	if e.Recovery == "" {
		addBackground(m, e.watchAfter)
	} else { // that result has newer figures, and says more about the cause
		addPageLines(m, describeRemainingBreach(e.watchAfter, e.Evaluations))
		addDeployment(m, e.watchAfter)
	}
	if e.Recovery == serving.Partial { // an incomplete rollback says nothing new about the cause
		addCause(m, *e.watchAfter.Ruling, "")
	}
	if e.IsWorse {
		m.Title += ": It is worse since the rollback"
		addPageLines(m, explainWorsening(m, e.Lane, next)...)
		addPageLines(m, "Evidence: bakewatch explain "+m.Watch)
	} else {
		if e.IsCleared {
			m.Title += ": " + m.Target + " has the problem too"
		}
		if !hasEditLeft(result) || e.Recovery == serving.Partial {
			addPageLines(m, explainResult(m, e)...)
		}
		addPageLines(m, next+" Evidence: bakewatch explain "+m.Watch)
	}
	switch {
	case breached != "", e.Recovery != "", e.IsWorse:
	case needsPeople:
		m.Title = state + " needs you: Not all that " + m.Target + " depends on is back"
	default:
		m.Title = state + ": It is unclear whether it has recovered"
		if isBystander(e.watchAfter) {
			m.Level, m.Title = actions.LevelWarning, state+": It is unclear whether it is healthy on "+m.Target
			return chatAudienceOnly
		}
	}
	return pageAndChatAudiences
}

// explainResult says what follows from a rollback after which the service hasn't recovered.
func explainResult(m *actions.Message, e messageContext) []string {
	doubt := e.watchAfter.ToView(e.Lane).DescribeDoubtOfBlame()
	if e.IsCleared {
		return []string{doubt, describeClearing(m.Version)}
	}
	switch e.Recovery {
	case serving.Partial:
		return []string{fmt.Sprintf("Replace what is left, or try again: bakewatch rollback %s --from %s --to %s --reason …", m.Watch, m.Version, m.Target)}
	case serving.Better:
		return []string{"It is better than before the rollback, but not healthy. So " + m.Version + " may be only a part of the cause."}
	case serving.Unchanged:
		return []string{doubt, describeHowToClear(m)}
	case "":
		return nil
	default:
		return []string{"It is unclear whether " + m.Version + " is the cause of this."}
	}
}

// explainWorsening says how a person can return.
func explainWorsening(m *actions.Message, lane rules.LaneID, next string) []string {
	if m.Flag != "" {
		return []string{joinSentences(next, "Bakewatch never switches a flag on. To return, switch it on yourself.")}
	}
	return []string{
		fmt.Sprintf("The cause may be that %s has changed something that %s can't work with.", m.Version, m.Target),
		joinSentences(next, "Bakewatch never returns by itself."),
		fmt.Sprintf("To return to %s, announce it, and deploy it with your own tool: %s --retry", m.Version, watcher.AnnounceCommand(lane, m.Version)),
	}
}

func describeClearing(version string) string {
	return version + " is no longer quarantined here, so you can deploy it again. Until it has passed, it counts as rolled back in other environments."
}

func describeHowToClear(m *actions.Message) string {
	return fmt.Sprintf("If %s wasn't the cause, lift its quarantine: bakewatch false-alarm %s --reason …", m.Version, m.Watch)
}
