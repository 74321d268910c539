package loop_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// listPagingEntriesAfter returns the entries whose messages page.
func (s *ownerHarness) listPagingEntriesAfter(seq uint64) (paging []watcher.Entry) {
	for i, e := range s.journal.entries {
		if e.Seq <= seq {
			continue
		}
		if _, audiences := messages.BuildMessageAboutLastEntry(s.entriesOfWatch(e.EffectiveWatchSeq(), i+1)); slices.Contains(audiences, actions.AudiencePage) {
			paging = append(paging, e)
		}
	}
	return paging
}

func (s *ownerHarness) answerAsMessageSays(asked watcher.Entry, person string, choice authority.VoteChoice) (watcher.WatchView, error) {
	m, _ := messages.BuildMessageAboutLastEntry(s.entriesOfWatch(asked.WatchSeq, int(asked.Seq)))
	vote := authority.Vote{QuestionSeq: m.Question.QuestionSeq, Proof: authority.NewClaimedLocalNameProof(person), Choice: choice}
	return s.replicas[len(s.replicas)-1].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: m.Question.WatchID}, vote)
}

func (s *ownerHarness) supersede(asked watcher.Entry) {
	s.deployAndAnnounce("fixed", func(d *rules.Deployment) { d.Service, d.EventID = asked.Lane.Service, asked.Lane.Service+"@fixed" })
}

func TestCountdownsThatJoinedAWithdrawnQuestionPageOnceAndStartAgain(t *testing.T) {
	runJoinedQuestionsTest(t, 4, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
		s.supersede(asked[0])
		s.crashAndRestart(s.journal.entryCount(), time.Second)
		s.advanceFakeTime(90 * time.Second)
		again := slices.DeleteFunc(s.journal.entriesOfKind(watcher.EntryRulingChanged)[len(asked):], func(e watcher.Entry) bool { return e.Lane == asked[0].Lane })
		if len(s.rollbackIdempotencyKeys) > 0 || len(again) != 3 || again[0].JoinedQuestion != nil || again[1].JoinedQuestion == nil || again[2].JoinedQuestion == nil {
			t.Fatalf("%d rollbacks; journal: %s", len(s.rollbackIdempotencyKeys), s.journal.summary())
		}
		s.confirmDeliveryOf(again[0]) // it runs out first, and that must not make the others ask a third time
		s.advanceFakeTime(20 * time.Second)
		s.confirmDeliveryOf(again[1])
		s.confirmDeliveryOf(again[2])
		s.advanceFakeTime(80 * time.Second)
		if len(s.rollbackIdempotencyKeys) != 3 {
			t.Errorf("%d rollbacks; journal: %s", len(s.rollbackIdempotencyKeys), s.journal.summary())
		}
	})
}

func TestFailedRollbackOfTheFirstWatchRestartsNoCountdown(t *testing.T) {
	runJoinedQuestionsTest(t, 2, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
		s.Lock()
		s.rollbackError = actions.MarkErrorPermanent(errors.New("forbidden"))
		s.Unlock()
		s.voteOn(asked[1], "ben", authority.ChoiceMoreVotingTime) // so the first watch has ended by then
		s.advanceFakeTime(12 * time.Minute)
		if len(s.journal.entriesOfKind(watcher.EntryRulingChanged)) != 2 || len(s.rollbackIdempotencyKeys) != 2 {
			t.Errorf("journal: %s", s.journal.summary())
		}
	})
}

func TestCommandInAJoinedMessageWorksAfterTheFirstQuestionHasClosed(t *testing.T) {
	runJoinedQuestionsTest(t, 3, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
		s.supersede(asked[0])
		if _, err := s.answerAsMessageSays(asked[2], "mallory", authority.ChoiceKeepVersion); !errors.Is(err, authority.ErrVoterNotAsked) {
			t.Errorf("a stranger got %v", err)
		}
		view, err := s.answerAsMessageSays(asked[2], "ben", authority.ChoiceKeepVersion)
		if kept := s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes); err != nil || kept != 2 || view.Version != "bad" {
			t.Fatalf("%d versions were kept, %q is shown: %v", kept, view.Version, err)
		}
		if _, err := s.answerAsMessageSays(asked[2], "eve", authority.ChoiceRollBack); !errors.Is(err, watcher.ErrRefused) {
			t.Errorf("a vote after the end got %v", err)
		}
	})
}

// askAgain replaces a question, as the breach of a second rule would.
func (s *ownerHarness) askAgain(asked watcher.Entry) watcher.Entry {
	s.replicas[len(s.replicas)-1].stopAndWait()
	asked.Seq, asked.At = uint64(s.journal.entryCount()+1), time.Now()
	s.journal.entries = append(s.journal.entries, asked)
	s.startReplica("second replica")
	s.advanceFakeTime(time.Second)
	return asked
}

func TestCommandInAJoinedMessageWorksAfterTheFirstWatchHasAskedAgain(t *testing.T) {
	runJoinedQuestionsTest(t, 3, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
		s.askAgain(asked[0])
		if _, err := s.answerAsMessageSays(asked[2], "ben", authority.ChoiceKeepVersion); err != nil || s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes) != 2 {
			t.Errorf("%v; journal: %s", err, s.journal.summary())
		}
	})
}

// A vote on the old question would reach all but the first watch, and so leave the one that pages.
func TestOnlyTheNewQuestionOfASharedOutageTakesVotes(t *testing.T) {
	runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
		s.deployServices("2.0.0", environmentServices...)
		s.advanceFakeTime(10 * time.Minute)
		for _, service := range environmentServices {
			p.scheduleServiceTrouble(service, 0, time.Hour, 1)
		}
		s.advanceFakeTime(3 * time.Minute)
		asked := s.journal.entriesOfKind(watcher.EntryRulingChanged)
		again := s.askAgain(asked[0])
		if _, err := s.answerAsMessageSays(asked[1], "ben", authority.ChoiceKeepVersion); !errors.Is(err, watcher.ErrRefused) {
			t.Errorf("a vote on the old question got %v", err)
		}
		if _, err := s.answerAsMessageSays(again, "ben", authority.ChoiceKeepVersion); err != nil || s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes) != len(asked) {
			t.Errorf("%v; journal: %s", err, s.journal.summary())
		}
	})
}

func TestObjectionThroughAClosedQuestionReachesAllWhereverTheDaemonDies(t *testing.T) {
	const joined = 3
	for written := 1; written <= 2*joined; written++ { // a vote and a note for each
		runJoinedQuestionsTest(t, 1+joined, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
			s.supersede(asked[0])
			s.advanceFakeTime(time.Second)
			before := s.journal.entryCount()
			if _, err := s.answerAsMessageSays(asked[1], "ben", authority.ChoiceKeepVersion); err != nil {
				t.Fatal(err)
			}
			s.crashAndRestart(before+written, time.Second)
			s.advanceFakeTime(time.Second)
			if votes, kept := len(s.journal.entriesOfKind(watcher.EntryVoted)), s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes); votes != joined || kept != joined {
				t.Errorf("after %d entries: %d votes, %d versions kept", written, votes, kept)
			}
		})
	}
}

func TestOnlyTheFirstOfJoinedQuestionsPagesWithReminders(t *testing.T) {
	clause := rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: watchertest.Minutes(4)}
	runJoinedQuestionsTest(t, 3, clause, func(s *ownerHarness, asked []watcher.Entry) {
		s.advanceFakeTime(3*time.Minute + 30*time.Second)
		pages := s.listPagingEntriesAfter(asked[2].Seq)
		if len(pages) != 2 || pages[0].Lane != asked[0].Lane || pages[1].Lane != asked[0].Lane || len(s.journal.entriesOfKind(watcher.EntryRemindedOrEscalated)) != 6 {
			t.Errorf("%d pages; journal: %s", len(pages), s.journal.summary())
		}
	})
}

func TestSharedOutageThatNoOneAnswersPagesForOneWatch(t *testing.T) {
	runEnvironmentTest(t, environmentServices, func(s *ownerHarness, p *simulatedTroubleSampler) {
		s.deployServices("2.0.0", environmentServices...)
		s.advanceFakeTime(10 * time.Minute)
		for _, service := range environmentServices {
			p.scheduleServiceTrouble(service, 0, time.Hour, 1)
		}
		s.advanceFakeTime(3 * time.Minute)
		asked := s.journal.entriesOfKind(watcher.EntryRulingChanged)
		for _, e := range asked {
			s.confirmDeliveryOf(e)
			s.advanceFakeTime(40 * time.Second)
		}
		s.advanceFakeTime(40 * time.Minute)
		pages := s.listPagingEntriesAfter(asked[0].Seq)
		if s.journal.countNotes(watcher.NoteTopicQuestionUnanswered) != len(environmentServices) || len(pages) == 0 ||
			slices.ContainsFunc(pages, func(e watcher.Entry) bool { return e.Lane != asked[0].Lane }) {
			t.Errorf("%d pages; journal: %s", len(pages), s.journal.summary())
		}
	})
}

// Whatever happens to the watches of a release, silence only counts after a page that still stood, and the command in
// a message works as long as its countdown runs.
func TestNoCountdownOfAReleaseEndsWithoutAChanceToObject(t *testing.T) {
	t.Parallel()
	seeds := testsize.Seeds(uint64(60))
	if testing.Short() {
		seeds = 6 // the race detector is slow
	}
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // it must be repeatable
		runJoinedQuestionsTest(t, 5, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
			for delivered, steps := len(asked), 4+random.IntN(16); steps > 0; steps-- {
				rulings := s.journal.entriesOfKind(watcher.EntryRulingChanged)
				switch random.IntN(6) {
				case 0:
					s.supersede(rulings[random.IntN(len(rulings))])
				case 1:
					s.crashAndRestart(s.journal.entryCount(), time.Duration(random.IntN(40))*time.Second)
				default:
					for ; delivered < len(rulings) && random.IntN(4) > 0; delivered++ {
						s.confirmDeliveryOf(rulings[delivered])
					}
				}
				s.advanceFakeTime(time.Duration(1+random.IntN(20)) * time.Second)
			}
			s.expectNoRollbackThroughWithdrawnQuestion(seed)
			for _, e := range s.journal.entriesOfKind(watcher.EntryRulingChanged) {
				view, _ := s.replicas[len(s.replicas)-1].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: e.Lane.Service})
				if view.Question == nil || view.Question.QuestionSeq != e.Seq {
					continue
				}
				if _, err := s.answerAsMessageSays(e, "ben", authority.ChoiceKeepVersion); err != nil && !errors.Is(err, authority.ErrAlreadyVoted) {
					t.Errorf("seed %d: the objection to question %d got %v", seed, e.Seq, err)
				}
			}
		})
	}
}

func (s *ownerHarness) expectNoRollbackThroughWithdrawnQuestion(seed uint64) {
	joinedWatch, isWithdrawn, isDecided := map[uint64]uint64{}, map[uint64]bool{}, map[uint64]bool{}
	for _, e := range s.journal.entries {
		switch ended := e.SupersededWatchSeq(); {
		case ended != 0:
			isWithdrawn[ended] = !isDecided[ended]
		case e.Kind == watcher.EntryRulingChanged && e.JoinedQuestion != nil:
			joinedWatch[e.WatchSeq] = e.JoinedQuestion.WatchSeq
		case e.Kind == watcher.EntryRulingChanged:
			delete(joinedWatch, e.WatchSeq)
		case e.Kind == watcher.EntryRollbackDecided:
			if isDecided[e.WatchSeq] = true; isWithdrawn[joinedWatch[e.WatchSeq]] {
				s.t.Errorf("seed %d: watch %d was rolled back through a withdrawn question", seed, e.WatchSeq)
			}
		}
	}
}
