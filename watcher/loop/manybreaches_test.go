package loop_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// runManyBreachesTest breaks the new versions of many services at once. Services named "other…" belong to another team.
func runManyBreachesTest(t *testing.T, countByPrefix map[string]int, configure func(*loop.Config), play func(*ownerHarness)) {
	t.Helper()
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.PlanForDeployment = func(d rules.Deployment) *rules.Plan {
			return watchertest.NewPlan(withAutoRollbackElseVoting, func(p *rules.Plan) {
				p.Authorities[1].VoteTimeout = rules.Duration(61 * time.Second)
				if d.Version == "1" {
					p.BakeDuration = watchertest.Minutes(1)
				}
				if strings.HasPrefix(d.Service, "other") {
					p.PeopleByGroup["oncall"] = []string{"zoe"}
				}
			})
		}
		configure(c)
	}}, func(s *ownerHarness) {
		for _, version := range []string{"1", "bad"} {
			for prefix, count := range countByPrefix {
				s.announceMany(prefix, count, version)
			}
			s.advanceFakeTime(map[string]time.Duration{"1": 90 * time.Second, "bad": 15 * time.Second}[version])
		}
		s.setBadVersions("bad")
		s.advanceFakeTime(50 * time.Second)
		play(s)
		if at := s.unattendedRollbacks(); len(at) > 0 {
			t.Errorf("%d versions were rolled back", len(at))
		}
	})
}

func TestOutageOfManyServicesAsksEachTeamOnceAndTheirVoteIsQuick(t *testing.T) {
	const perTeam, appendDelay = 100, 10 * time.Millisecond
	runManyBreachesTest(t, map[string]int{"own": perTeam, "other": perTeam}, func(*loop.Config) {}, func(s *ownerHarness) {
		ruled := s.journal.entriesOfKind(watcher.EntryRulingChanged)
		for _, e := range ruled {
			if outage := e.Ruling.BreachAttribution().SharedOutage; outage == nil || len(outage.Services) > rules.MaxOutageServices {
				s.t.Fatalf("%s: the outage is %+v", e.Lane, outage)
			}
		}
		asked := slices.DeleteFunc(slices.Clone(ruled), func(e watcher.Entry) bool { return e.JoinedQuestion != nil })
		if len(ruled) != 2*perTeam || len(asked) != 2 {
			s.t.Fatalf("%d rulings, of which %d asked anew", len(ruled), len(asked))
		}
		s.journal.setAppendDelay(appendDelay)
		began, ofZoe := time.Now(), asked[slices.IndexFunc(asked, func(e watcher.Entry) bool { return strings.HasPrefix(e.Lane.Service, "other") })]
		_, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: ofZoe.Lane.Service}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("zoe"), Choice: authority.ChoiceKeepVersion})
		if kept := s.journal.countNotes(watcher.NoteTopicVersionKeptByVotes); err != nil || kept != perTeam || time.Since(began) > 10*appendDelay {
			t.Errorf("the vote kept %d versions in %s: %v", kept, time.Since(began), err)
		}
	})
}

// instanceBlindRule is like a rule for crashes: it has no queries for instances.
type instanceBlindRule struct {
	threeBadResultsRule
	rules.AffectedInstanceLocatorFuncs
}
