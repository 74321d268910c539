package dashboard

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// watchBanner is the top of a page: what is wrong, what happens next and when, and what the viewer can do.
type watchBanner struct {
	*shownWatch
	Viewer    Viewer
	VotePath  string
	Buttons   []voteButton
	VoteNotes []string

	HasFalseAlarmButton, HasPassButton bool
}

type voteButton struct {
	Choice        authority.VoteChoice
	Label, Effect string
	IsRecommended bool
}

func newWatchBanner(w *shownWatch, r pageRequest, lanes []watcher.LaneView) watchBanner {
	b := watchBanner{shownWatch: w, Viewer: r.viewer, VotePath: fmt.Sprint(".", WatchPathPrefix, w.WatchSeq)}
	if only := r.viewer.OnlyQuestion; only != 0 {
		b.VotePath = "." + r.URL.EscapedPath()
		if w.Question == nil || w.Question.QuestionSeq != only {
			b.VoteNotes = []string{"The approval request for this link is closed."}
			if w.Question != nil {
				b.VoteNotes = append(b.VoteNotes, "A newer one is open. To answer it, use the link in the newest notification.")
			}
			return b
		}
	}
	if w.State == stateAsking {
		b.Buttons = w.listButtonsFor(r.viewer.Person, lanes)
		b.VoteNotes = withoutEmpty(w.describeTarget(), w.explainRightsOf(r.viewer), w.describeJoinedQuestions(lanes))
	}
	return b
}

// MayNeedViewer reports whether a person must act, and it could be the one who looks. Only then is the banner yellow.
func (b watchBanner) MayNeedViewer() bool {
	return len(b.Buttons) > 0 || b.State == stateAsking && b.Viewer.Person == "" || b.needsManualRollback()
}

// checkVote asks the authority, so that a page shows exactly the buttons that work.
func (w *shownWatch) checkVote(person string, choice authority.VoteChoice) error {
	return w.Question.State.CheckVote(authority.Vote{QuestionSeq: w.Question.QuestionSeq, Person: person, Choice: choice})
}

func (w *shownWatch) canBeAnsweredBy(person string) bool {
	return w.checkVote(person, authority.ChoiceKeepVersion) == nil || !w.Question.IsVetoCountdown && w.checkVote(person, authority.ChoiceRollBack) == nil
}

func (w *shownWatch) listButtonsFor(person string, lanes []watcher.LaneView) []voteButton {
	if !w.canBeAnsweredBy(person) {
		return nil
	}
	q, action := w.Question.State, w.DescribeProposedAction()
	rollBack := voteButton{authority.ChoiceRollBack, strings.ToUpper(action[:1]) + action[1:], w.describeRollbackDuration(lanes), w.doesEvidenceSpeakForRollback()}
	if others := w.RulingOrEmpty().Release.Moving(); len(others) > 0 {
		rollBack.Label = fmt.Sprintf("Roll back %d parts", len(others)+1)
	}
	keep := voteButton{Choice: authority.ChoiceKeepVersion, Label: "Keep " + w.Version, Effect: w.describeEffectOfKeep()}
	looking := voteButton{Choice: authority.ChoiceMoreVotingTime, Label: "I’m looking", Effect: "adds " + formatDuration(authority.ExtraVotingTime)}
	if w.DoesAutoRollbackComeFirst() {
		looking.Effect = "doesn’t delay it"
	}
	for _, button := range []*voteButton{&rollBack, &keep} {
		if _, decides := q.WithVoteApplied(authority.Vote{Person: person, Choice: button.Choice}).AgreedChoice(); !decides {
			button.Effect = "if others agree"
		}
	}
	buttons := slices.DeleteFunc([]voteButton{rollBack, keep, looking}, func(b voteButton) bool {
		return w.checkVote(person, b.Choice) != nil || q.IsVetoCountdown && b == rollBack
	})
	if slices.Contains(buttons, keep) && messages.MayBeMeant(w.Ruling, w.Plan) {
		buttons = append(buttons, voteButton{Choice: authority.ChoiceAccept, Label: "Accept the change", Effect: watcher.AcceptableChange(w.Ruling).String()})
	}
	return buttons
}

func (w *shownWatch) describeEffectOfKeep() string {
	snooze := watcher.SnoozeDurationAfterKeep(w.Question.State)
	if !w.BakeEndsAt.IsZero() && w.BakeEndsAt.Before(w.Now.Add(snooze)) {
		return "it stays live"
	}
	return "looks again in " + formatDuration(snooze)
}

func (w *shownWatch) doesEvidenceSpeakForRollback() bool {
	ruling := w.RulingOrEmpty()
	return w.worstEvaluation().Verdict == rules.VerdictBreached && ruling.PersonRollbackRequest == nil &&
		describeDoubtAboutCause(w.currentCause()) == "" && (w.Reasoning == nil || len(w.Reasoning.Guards) == 0)
}

// describeRollbackDuration prefers what was measured to what the plan expects.
func (w *shownWatch) describeRollbackDuration(lanes []watcher.LaneView) string {
	if w.RulingOrEmpty().FallbackExecutorName != "" {
		return "instead of a rollback"
	}
	_, lane := findWatchInLanes(lanes, w.WatchSeq)
	for _, past := range slices.Backward(lane.PastWatches) {
		if past.RollbackDuration > 0 {
			return "took " + formatDuration(max(time.Duration(past.RollbackDuration), time.Second)) + " last time"
		}
	}
	if expected := w.RollbackSpec().ExpectedDuration; expected > 0 {
		return "takes " + formatDuration(time.Duration(expected))
	}
	return "starts at once"
}

// explainRightsOf says why the viewer sees fewer buttons than others, or returns "".
func (w *shownWatch) explainRightsOf(viewer Viewer) string {
	needed := "It takes " + w.RequiredVotes() + "."
	if w.Question.IsVetoCountdown {
		needed = "One objection by " + rules.JoinOr(slices.Sorted(maps.Keys(w.Question.RequiredVotesByGroup))) + " stops it."
	}
	if vote := w.findVoteOf(viewer.Person); vote != nil {
		return "You " + watcher.DescribeVoteChoice(vote.Choice) + " at " + w.FormatDeadline(vote.At) + ". " + needed
	}
	switch err := w.checkVote(viewer.Person, authority.ChoiceKeepVersion); {
	case err == nil:
		return ""
	case errors.Is(err, authority.ErrVoterBarred):
		return "You deployed or wrote " + w.Version + ", so you can’t vote to keep it."
	case viewer.Person != "":
		return "You can look, but not answer. " + needed
	}
	return needed
}

func (w *shownWatch) findVoteOf(person string) *authority.Vote {
	if i := slices.IndexFunc(w.Question.Votes, func(v authority.Vote) bool { return v.Person == person }); i >= 0 {
		return &w.Question.Votes[i]
	}
	return nil
}

// describeJoinedQuestions warns that one button decides about several deployments.
func (w *shownWatch) describeJoinedQuestions(lanes []watcher.LaneView) string {
	const maxNames = 5
	var names []string
	for _, lane := range lanes {
		if other := lane.OpenWatch; other != nil && other.Question != nil && other.SharesVotesOf(w.WatchView) {
			names = append(names, newShownWatch(*other, w.Now).Name())
		}
	}
	if len(names) == 0 {
		return ""
	}
	if len(names) > maxNames {
		names = append(names[:maxNames], formatCount(len(names)-maxNames)+" more")
	}
	return "An answer also counts for " + rules.JoinAnd(names) + "."
}

type voterStatus struct{ Person, Status string }

// RequiredVotes returns "1 vote from oncall".
func (w *shownWatch) RequiredVotes() string { return messages.DescribeRequiredVotes(*w.Question) }

// Voters lists who is asked, and what they have done.
func (w *shownWatch) Voters() (voters []voterStatus) {
	q := w.Question.State
	people := slices.Concat(slices.Collect(maps.Values(q.PeopleByGroup))...)
	for _, person := range slices.Compact(slices.Sorted(slices.Values(people))) {
		status := "no answer yet"
		switch vote := w.findVoteOf(person); {
		case !q.IsPersonAsked(person):
			continue
		case vote != nil:
			status = watcher.DescribeVoteChoice(vote.Choice)
		case q.MoreTimeVote != nil && q.MoreTimeVote.Person == person:
			status = "is looking"
		case q.CheckMayKeepVersion(person) != nil:
			status = "deployed or wrote it, so can’t keep it"
		}
		voters = append(voters, voterStatus{person, status})
	}
	return voters
}

// pageTitle carries a question's deadline, so that a browser's tab says it too.
func (w *shownWatch) pageTitle() string {
	if c := w.Countdown(); c != nil && w.Question != nil {
		return "Answer by " + w.FormatDeadline(c.EndsAt) + ": " + w.Name()
	}
	return w.State.Word + ": " + w.Name()
}

// describeTarget names the versions that the rollback skips, and offers one that was live for long.
func (w *shownWatch) describeTarget() string {
	target := w.RulingOrEmpty().RollbackTarget
	if target.Alternative == "" {
		return target.Remark
	}
	return target.Remark + " To roll back to " + target.Alternative + " instead: " + watcher.ChooseCommand(w.WatchSeq, w.Version, target.Alternative)
}
