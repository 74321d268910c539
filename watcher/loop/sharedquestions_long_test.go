//go:build long

package loop_test

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestVoteForManyWatchesHoldsUpNoInputAndComesBeforeIt(t *testing.T) {
	const services = 300
	runJoinedQuestionsTest(t, services, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
		s.journal.setAppendDelay(time.Second)
		s.voteOn(asked[0], "ben", authority.ChoiceKeepVersion)
		last := slices.MaxFunc(asked[1:], func(a, b watcher.Entry) int { return cmp.Compare(a.WatchSeq, b.WatchSeq) })
		_, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: last.Lane.Service}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("eve"), Choice: authority.ChoiceRollBack})
		if votes := len(s.journal.entriesOfKind(watcher.EntryVoted)); votes >= services || !errors.Is(err, watcher.ErrRefused) {
			t.Errorf("after %d votes, the later one got %v", votes, err)
		}
		s.journal.setAppendDelay(0)
		s.advanceFakeTime(5 * time.Second)
		if kept := s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes); kept != services || len(s.rollbackIdempotencyKeys) > 0 {
			t.Errorf("%d versions were kept, %d rolled back", kept, len(s.rollbackIdempotencyKeys))
		}
	})
}
