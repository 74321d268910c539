package loop_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// told returns the messages of a finished run, without those that a good release causes too.
func (s *store) told(audience actions.Audience) (texts []string) {
	histories := map[uint64][]watcher.Entry{}
	for _, e := range s.journal.entries {
		watch := e.EffectiveWatchSeq()
		delete(histories, 0)
		histories[watch] = append(histories[watch], e)
		m, audiences := messages.BuildMessageAboutLastEntry(histories[watch])
		isRoutine := e.Kind == watcher.EntryWatchOpened && e.ReopensWatchSeq == 0 || e.Outcome == watcher.OutcomePassed
		if slices.Contains(audiences, audience) && !isRoutine {
			texts = append(texts, messages.AdaptToAudience(m, audience, e).PlainText())
		}
	}
	return texts
}

func TestPeopleHearOfAReleaseOnce(t *testing.T) {
	t.Parallel()
	const maxPageBytes = 2000
	whole, many := planChanges{"*": goesWhole}, []string{"web"}
	for i := range 22 {
		many = append(many, fmt.Sprint("part", i))
	}
	withHooks := byRiskyHelm
	withHooks.CronJobs, withHooks.Hooks = []string{"nightly"}, []string{"migrate"}
	for name, c := range map[string]struct {
		store   store
		allFail bool
		voter   string
		pages   [][]string // what each says
		chats   int
	}{
		"healthy parts follow": {store: store{changes: whole}, pages: [][]string{{"with cron and worker", "worker (to worker-1)"}}, chats: 5},
		"all fail":             {store: store{reach: byHelm}, allFail: true, pages: [][]string{{"Helm release store", "web", "worker", "cron"}}, chats: 5},
		"many parts":           {store: store{changes: whole, services: many}, pages: [][]string{{"22 other parts", "and 2 more"}}, chats: 5},
		"parts stay behind":    {pages: [][]string{{"behind: cron cron-2 and worker worker-2", "--release"}}, chats: 4},
		"a part fails": {
			store: store{changes: whole, broken: "worker"}, chats: 5,
			pages: [][]string{{"with cron and worker"}, {"2 of 3 parts", "worker still runs worker-2", "cron is back on cron-1", "it is paused", "--release"}},
		},
		"one question": {
			store: store{reach: byGit, changes: planChanges{"*": asksOnCall}}, allFail: true, voter: "ben", chats: 7,
			pages: [][]string{{"Roll back to", "web", "worker", "cron"}, {"is being rolled back"}},
		},
		"risks": {
			store: store{reach: withHooks}, voter: "ben", chats: 11,
			pages: [][]string{{"nightly", "migrate", "asks about the rest"}, {"nightly", "migrate", "Secret db"}, {"is being rolled back"}},
		},
		"an irreversible part": {store: store{reach: byGit, changes: planChanges{"cron": cannotGoBack}}, pages: [][]string{{"cron would be rolled back too", "stays live"}}, chats: 2},
		"another team's part": {
			store: store{reach: byHelm, changes: planChanges{"cron": func(p *rules.Plan) { p.Owner = "other" }}}, pages: [][]string{{"with cron and worker"}}, chats: 9,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, bad := &c.store, []string{"web-2"}
			if c.allFail {
				bad = append(bad, "worker-2", "cron-2")
			}
			s.run(t, func() {
				s.releaseBad(bad...)
				s.restart()
				if c.voter != "" {
					s.answer(c.voter, authority.ChoiceRollBack)
				}
				s.advanceFakeTime(3 * time.Minute)
			})
			pages, chats := s.told(actions.AudiencePage), s.told(actions.AudienceChat)
			t.Log(strings.Join(pages, "\n"))
			if len(pages) != len(c.pages) || len(chats) != c.chats {
				t.Fatalf("%d pages and %d chat messages, want %d and %d:\n%s", len(pages), len(chats), len(c.pages), c.chats, strings.Join(chats, "\n"))
			}
			for i, page := range pages {
				if len(page) > maxPageBytes || slices.ContainsFunc(c.pages[i], func(want string) bool { return !strings.Contains(page, want) }) {
					t.Errorf("page %d is too long, or lacks one of %q", i, c.pages[i])
				}
			}
		})
	}
}

func TestOneImageJoinsOnlyThePage(t *testing.T) {
	t.Parallel()
	s := &store{services: []string{"a", "b", "c", "d", "e", "well"}, changes: planChanges{"*": goesWhole}}
	s.run(t, func() {
		s.setBadVersions("a-2", "b-2", "c-2", "d-2", "e-2")
		for _, service := range slices.Backward(s.services) {
			s.Lock()
			s.live[service] = service + "-2"
			s.Unlock()
			s.deployAndAnnounce(service+"-2", func(d *rules.Deployment) { d.Service, d.Image = service, "shop:2" })
			s.advanceFakeTime(15 * time.Second)
		}
		s.advanceFakeTime(3 * time.Minute)
		s.expectLive("111112")
	})
	if pages := s.told(actions.AudiencePage); len(pages) != 1 || !strings.Contains(pages[0], "well got the same image") {
		t.Errorf("pages: %q", pages)
	}
	if chat := strings.Join(s.told(actions.AudienceChat), ""); !strings.Contains(chat, "well. To roll one back") {
		t.Errorf("the healthy one isn't named:\n%s", chat)
	}
}

func TestHealthyPartCountsAsNoFailureAndNoCatch(t *testing.T) {
	t.Parallel()
	s := &store{}
	s.run(t, func() {
		s.releaseBad("web-2")
		s.advanceFakeTime(3 * time.Minute) // so that the watches of the others are reopened
		if err := s.requestRelease("ben"); err != nil {
			t.Error(err)
		}
		s.advanceFakeTime(3 * time.Minute)
		s.expectLive("111")
	})
	var history report.History
	var now time.Time
	records := record.NewRuleRecordBuilder(time.Time{})
	for _, e := range s.journal.entries {
		history.AddEntry(e)
		records.AddEntry(e)
		now = e.At
	}
	releases := history.BuildReport(report.Scope{From: now.Add(-time.Hour), To: now}).Releases
	if len(releases) != 6 {
		t.Errorf("%d releases, want two of each service", len(releases))
	}
	for _, r := range releases {
		hasFollowed := r.Version == "worker-2" || r.Version == "cron-2"
		if r.HasFailed() != (r.Version == "web-2") || hasFollowed != strings.HasSuffix(r.Headline(), "went back with release r2") {
			t.Errorf("%s, and has failed: %t", r.Headline(), r.HasFailed())
		}
	}
	for _, r := range records.BuildRecords(now) {
		if r.WatchCount != 2 || (r.RollbackCount > 0) != (r.Service == "web") {
			t.Errorf("%s has %d watches and %d rollbacks", r.Service, r.WatchCount, r.RollbackCount)
		}
	}
}

func TestQuestionAboutTheRestCallsNoRestoredVersionLive(t *testing.T) {
	t.Parallel()
	s := &store{reach: byRiskyHelm, services: []string{"web"}}
	s.run(t, func() {
		s.releaseBad("web-2")
		s.advanceFakeTime(2 * time.Minute)
	})
	pages := strings.Join(s.told(actions.AudiencePage), "\n")
	if strings.Contains(pages, "web-2 stays live") || !strings.Contains(pages, "the rest of Helm release store stays as it is") {
		t.Error(pages)
	}
}

func TestReleaseIsShownAsSplitWhileItsToolIsNotBack(t *testing.T) {
	t.Parallel()
	s := &store{reach: byHelm, broken: "step"}
	s.run(t, func() {
		s.releaseBad("web-2")
		s.expectLive("111")
		view, err := s.replicas[0].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "web"})
		if err != nil || !describe.IsSplit(view.Release) {
			t.Errorf("got %+v, %v", view.Release, err)
		}
	})
}
