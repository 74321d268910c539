//go:build long

package e2e

import (
	"path"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// databaseOutageDelay lets the release serve for about a minute, so that the outage falls into its bake.
const databaseOutageDelay = 75 * time.Second

type thirdPartyRelease struct {
	service      *thirdPartyService
	change       settingsChange
	failedBefore float64
	at           time.Time
}

func (f *thirdPartySite) startDaemonWithPlansOfInit() {
	f.configureDaemon()
	f.writePlansWithInit()
	f.startDaemonAsObserver()
	f.waitUntilActive()
	// No version has passed yet, so only the executor can name the target.
	for _, s := range f.released {
		testkit.ExpectWithin(f.T, testkit.Patience, s.Name+" is asked what is live", s.wasAsked.Load)
	}
}

func (f *thirdPartySite) release(trial thirdPartyTrial) map[string]*thirdPartyRelease {
	if trial.Fault == databaseStops {
		outage := time.AfterFunc(databaseOutageDelay, f.database.stop)
		f.Cleanup(func() { outage.Stop() })
	} else {
		f.causeFault(trial.Fault)
	}
	releases := map[string]*thirdPartyRelease{}
	for _, s := range f.released {
		r := &thirdPartyRelease{service: s, change: trial.changeOf(s.program), failedBefore: s.users.shareOfFailures(), at: time.Now()}
		s.users.resetCounts()
		s.deploy(s.newVersion(), r.change.Settings)
		f.announce(s)
		releases[s.Name] = r
	}
	return releases
}

// followRelease returns when the watch has ended, or after longestWatch.
func (f *thirdPartySite) followRelease(t *testing.T, r *thirdPartyRelease) releaseResult {
	s := r.service
	result := releaseResult{trial: path.Base(f.Name()), program: s.Job, version: s.programVersion, want: r.change.Want, addedToPlan: s.addedToPlan, failedBefore: r.failedBefore}
	for time.Since(r.at) < longestWatch && !f.hasToldOfEnd(s) {
		waitUnlessDone(t.Context(), time.Second)
		_, rolledBackAt := s.readState()
		if rolledBackAt.IsZero() {
			result.failedShare = s.users.shareOfFailures()
		}
	}
	entries := f.awaitJournal()
	if !slices.ContainsFunc(entries, func(e watcher.Entry) bool { return e.Kind == watcher.EntryWatchOpened && e.Lane.Service == s.Name }) {
		t.Error("the release wasn't watched")
	}
	for _, e := range entries {
		if e.Kind == watcher.EntryWatchClosed && e.Lane.Service == s.Name {
			result.outcome = e.Outcome
		}
	}
	pages := f.messagesTo("pager", s.Name)
	if len(pages) > 0 {
		result.pagedAfter = pages[0].At.Sub(r.at)
	}
	_, rolledBackAt := s.readState()
	if !rolledBackAt.IsZero() {
		result.backAfter = rolledBackAt.Sub(r.at)
	}
	explanation, _ := f.runCommand("explain", s.Name)
	t.Logf("released at %s\nchat:\n%spager:\n%sexplain:\n%s", r.at.Format(time.TimeOnly), joinMessages(f.messagesTo("chat", s.Name)), joinMessages(pages), explanation)
	return result
}

func (f *thirdPartySite) hasToldOfEnd(s *thirdPartyService) bool {
	messages := slices.Concat(f.messagesTo("chat", s.Name), f.messagesTo("pager", s.Name))
	return slices.ContainsFunc(messages, func(m actions.Message) bool { return m.Topic == string(watcher.EntryWatchClosed) })
}
