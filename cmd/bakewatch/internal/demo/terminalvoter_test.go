package demo

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

type votingDesk struct {
	watcher.Desk
	choice authority.VoteChoice
}

func (d *votingDesk) RecordVote(_ context.Context, _ watcher.WatchRef, v authority.Vote) (watcher.WatchView, error) {
	d.choice = v.Choice
	return watcher.WatchView{}, nil
}

func TestALastLetterVotesAndTheEndOfTheInputDoesNot(t *testing.T) {
	for typed, want := range map[string]struct {
		choice  authority.VoteChoice
		outcome watcher.WatchOutcome
	}{"k": {authority.ChoiceKeepVersion, watcher.OutcomeKeptByVotes}, "": {"", watcher.OutcomeBreachedButLeftLive}} {
		synctest.Test(t, func(t *testing.T) {
			var story strings.Builder
			desk, asked, options := &votingDesk{}, make(chan actions.MessageQuestion), VotingOptions{VoteInput: strings.NewReader(typed)}
			voter := demoVoter{voteSourceOptions: options, desk: desk, storyPrinter: newStoryPrinter(Config{StoryOutput: &story})}
			go voter.voteOnQuestions(t.Context(), asked)
			asked <- actions.MessageQuestion{Answers: []actions.AnswerOption{{Choice: "roll-back"}, {Choice: "keep"}}}
			synctest.Wait()
			if desk.choice != want.choice || options.expectedOutcome(desk.choice) != want.outcome || strings.Contains(story.String(), "The input has ended") != (typed == "") {
				t.Errorf("%q votes %q, want %+v:\n%s", typed, desk.choice, want, &story)
			}
		})
	}
}
