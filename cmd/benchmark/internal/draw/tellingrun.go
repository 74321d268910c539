package draw

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/cmd/internal/statuses"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// releaseInterval is the time between the releases of a story. A watch that needs longer counts as unfinished.
const releaseInterval = 50 * minute

// account is what became of one release in one telling. It names versions as the world does.
type account struct {
	outcomes []watcher.WatchOutcome // of all watches that ended in its time
	restored []string               // by the platform
	// hasRecovered is Bakewatch's word after a rollback, and mayGoBack whether it would still take a person's command for one.
	hasRecovered, mayGoBack bool
	pages                   int
	// endedAt is the time of the decision, or else of the watch's end.
	endedAt int
	// announcedAt is the time of its first event, if that didn't come ahead.
	announcedAt int
	// isFollowedEarly says that another version was announced in its time.
	isFollowedEarly bool
	// isOvertaken says that the rollback came before the last event, which a tool then doesn't send.
	isOvertaken bool
	// omissions are the pages, reports and statuses that lack what the events had said.
	omissions []string
}

// tellingRun plays a story in one telling.
type tellingRun struct {
	platform *platform
	daemon   *simulation.Simulation
	plan     *rules.Plan
	journal  []watcher.Entry
	log      harness.Outcome
	accounts []*account
	// details is the event with the current release's commit, once it is sent.
	details     rules.Deployment
	story       Days
	trustsGhost bool
}

func (d Days) tell(ctx context.Context, t telling, planLines string) (told, error) {
	plans, err := loadPlans(d.service, planLines)
	if err != nil {
		return told{}, err
	}
	r := &tellingRun{platform: newPlatform(d, t), log: harness.NewOutcome(watched), story: d}
	r.platform.now = r.now
	r.daemon, err = simulation.New(ctx, simulation.Config{
		Start: harness.TimeOf(-t.lead), Plans: plans, Sampler: r.platform, BuildRules: ruleCache.BuildRules,
		OnEntry: r.recordEntry, OnMessage: r.recordMessage,
		RollbackEndsAt: func(*watcher.Watch) time.Time { return harness.TimeOf(r.platform.world.rollout.endsAt) },
	})
	if err != nil {
		return told{}, err
	}
	r.daemon.AssumePassed(watchedLane, t.naming.spell(oldVersion).announced)
	for i := range d.versions {
		if err := r.release(ctx, i); err != nil {
			return told{}, fmt.Errorf("%s (%s): %w", d, t, err)
		}
	}
	return told{r.accounts, r.log.Story, r.trustsGhost}, r.platform.metrics.Err()
}

func (r *tellingRun) now() int          { return harness.SecondOf(r.daemon.Now()) }
func (r *tellingRun) current() *account { return r.accounts[len(r.accounts)-1] }

// release runs until the next one is due.
func (r *tellingRun) release(ctx context.Context, index int) error {
	p, v := r.platform, r.story.versions[index]
	this := &account{endedAt: forever}
	r.accounts = append(r.accounts, this)
	r.details = rules.Deployment{}
	if index == 0 {
		if err := r.announceAhead(ctx); err != nil {
			return err
		}
	}
	p.deploy(v)
	events := p.telling.listEvents(v, p.world.service.strategy, span{r.now(), p.world.rollout.endsAt}, index == len(r.story.versions)-1)
	if len(events) > 0 {
		this.announcedAt = events[0].at
	}
	ofOthers := slices.Concat(p.telling.listEventsOfGhost(r.story, index, r.now()), p.telling.listEventsAhead(r.story, index+1, r.now()+releaseInterval))
	this.isFollowedEarly = len(ofOthers) > 0
	for end := r.now() + releaseInterval; r.now() < end; {
		if len(p.restored) > 0 && len(events) > 0 {
			this.isOvertaken = true
			events = nil
		}
		for ; len(events) > 0 && events[0].at <= r.now(); events = events[1:] {
			if err := r.daemon.Announce(ctx, events[0].Deployment); err != nil {
				return err
			}
			if events[0].Commit != "" {
				r.details = events[0].Deployment
			}
		}
		for ; len(ofOthers) > 0 && ofOthers[0].at <= r.now(); ofOthers = ofOthers[1:] {
			r.details = rules.Deployment{}
			if err := r.daemon.Announce(ctx, ofOthers[0].Deployment); err != nil {
				return err
			}
		}
		if r.now() == p.telling.restartAt && len(r.journal) > 0 && r.now() > 0 { // only an entry preserves the assumed past
			if err := r.daemon.Restart(ctx); err != nil {
				return err
			}
		}
		p.world.playUntil(r.now() + tick)
		if err := r.daemon.AdvanceTo(ctx, harness.TimeOf(r.now()+tick)); err != nil {
			return err
		}
	}
	this.restored = slices.Sorted(maps.Values(p.restored))
	this.mayGoBack = canPersonRollBack(r.daemon, r.plan)
	return r.checkReportAndStatus()
}

// announceAhead sends the first release's early event, if it has one, and waits for its rollout.
func (r *tellingRun) announceAhead(ctx context.Context) error {
	for _, e := range r.platform.telling.listEventsAhead(r.story, 0, 0) {
		if err := r.daemon.Announce(ctx, e.Deployment); err != nil {
			return err
		}
	}
	return r.daemon.AdvanceTo(ctx, harness.DeployedAt)
}

// followGhost reports whether the entry ends a watch of the version that never runs.
func (r *tellingRun) followGhost(e watcher.Entry) bool {
	name, lane := r.platform.telling.naming.spell(ghostVersion).announced, r.daemon.Lane(watchedLane)
	isTarget := lane.OpenWatch != nil && lane.OpenWatch.RollbackTarget.Version == name
	endsIt := e.Outcome != "" && e.Ledger.PastWatches[len(e.Ledger.PastWatches)-1].Version == name
	r.trustsGhost = r.trustsGhost || isTarget || endsIt && e.Outcome == watcher.OutcomePassed
	return endsIt
}

func (r *tellingRun) recordEntry(entries []watcher.Entry) {
	r.log.RecordEntry(entries)
	e := entries[len(entries)-1]
	if e.Lane != watchedLane {
		return
	}
	r.journal = append(r.journal, e)
	r.plan = cmp.Or(e.Plan, r.plan)
	if r.followGhost(e) {
		return
	}
	this := r.current()
	this.hasRecovered = this.hasRecovered || e.ServiceRecovered
	if e.Outcome != "" {
		this.outcomes = append(this.outcomes, e.Outcome)
	}
	if e.Kind == watcher.EntryRollbackDecided || e.Kind == watcher.EntryWatchClosed {
		this.endedAt = min(this.endedAt, r.now())
	}
}

// shortCommit is as much as any page shows.
const shortCommit = 7

func (r *tellingRun) recordMessage(channel string, m actions.Message) {
	r.log.RecordMessage(channel, m)
	if channel != harness.Pager {
		return
	}
	this := r.current()
	this.pages++
	text := m.PlainText()
	if r.details.Commit == "" || !strings.Contains(text, "Deployed ") {
		return
	}
	if !strings.Contains(text, "by "+deployedBy) || !strings.Contains(text, r.details.Commit[:shortCommit]) {
		this.omissions = append(this.omissions, "a page")
	}
}

func (r *tellingRun) checkReportAndStatus() error {
	want := r.details
	if want.Commit == "" {
		return nil
	}
	var history report.History
	hasStatus := false
	read := func(from uint64) ([]watcher.Entry, error) {
		return slices.DeleteFunc(slices.Clone(r.journal), func(e watcher.Entry) bool { return e.Seq < from }), nil
	}
	for _, e := range r.journal {
		history.AddEntry(e)
		derived, err := statuses.Derive(e, read, func(string) string { return "" })
		if err != nil {
			return err
		}
		for _, status := range derived {
			hasStatus = hasStatus || status.Commit == want.Commit
		}
	}
	this := r.current()
	got := history.ListLanes(watched)[0].NewestRelease().Change
	if got.Commit != want.Commit || got.Artifact != want.Artifact || got.DeployedBy != want.DeployedBy {
		this.omissions = append(this.omissions, "the report")
	}
	if !hasStatus {
		this.omissions = append(this.omissions, "the commit status")
	}
	return nil
}
