package pages

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// team has the lanes of one owner. None can roll back, so each breach pages.
type team struct {
	book    *Book
	now     time.Time
	seq     uint64
	entries map[rules.LaneID][]watcher.Entry
	paged   []string
}

func (m *team) after(d time.Duration) *team {
	m.now = m.now.Add(d)
	return m
}

func (m *team) submit(service string, in watcher.LaneInput) *team {
	id := rules.LaneID{Service: service, Environment: "production"}
	lane := watcher.RebuildLane(id, m.entries[id])
	in.Now = m.now
	if in.EvaluationRound != nil {
		in.EvaluationRound.WatchSeq = lane.OpenWatch.Seq
		m.book.Complete(lane.OpenWatch, &in)
	}
	for e, has := lane.NextEntry(in); has; e, has = lane.NextEntry(in) {
		m.book.Join(&lane, &e)
		m.seq++
		e.Seq = m.seq
		if messages.IsPage(lane, e) {
			m.paged = append(m.paged, service)
		}
		after := lane.WithEntryApplied(e)
		m.book.Record(&lane, &after, e)
		lane, m.entries[id] = after, append(m.entries[id], e)
		in.IsPageDue, in.IsGraveHarmPageDue = false, false
	}
	return m
}

func (m *team) deploy(service string) *team {
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.NotificationChannels.ChatChannels = []string{"chat"} })
	d := rules.Deployment{EventID: service, Service: service, Environment: "production", Version: "2", Step: rules.DeploymentFinished, OccurredAt: m.now}
	return m.submit(service, watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
}

func (m *team) see(service string, signs ...func(*rules.Evaluation)) *team {
	e := rules.Evaluation{RuleName: "errors", Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, EvaluatedInstant: m.now}
	for _, add := range signs {
		add(&e)
	}
	return m.submit(service, watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{Evaluations: []rules.Evaluation{e}}})
}

func (m *team) restart() *team {
	m.book = NewBook()
	for id, entries := range m.entries {
		m.book.Restore(nil, id, entries)
	}
	return m
}

func breach(e *rules.Evaluation) {
	e.Verdict, e.Attribution = rules.VerdictBreached, rules.BreachAttribution{Cause: rules.CauseThisDeployment, BeganAt: e.EvaluatedInstant}
}

func grave(e *rules.Evaluation) {
	e.GraveHarm = &rules.GraveHarm{Text: "All fail.", Since: e.EvaluatedInstant.Add(-150 * time.Second), IsDue: true}
}

func outage(services ...string) func(*rules.Evaluation) {
	return func(e *rules.Evaluation) {
		breach(e)
		e.Attribution.SharedOutage = &rules.SharedOutage{Since: e.EvaluatedInstant, Services: services}
	}
}

func TestPagesAreMergedOnlyForOneCause(t *testing.T) {
	t.Parallel()
	const minute = time.Minute
	for name, c := range map[string]struct {
		want string
		play func(*team)
	}{
		"a like onset":              {"a", func(m *team) { m.see("a", breach).after(minute).see("b", breach) }},
		"another onset":             {"ab", func(m *team) { m.see("a", breach).after(3*minute).see("b", breach) }},
		"two bad releases":          {"cd", func(m *team) { m.deploy("c").see("c", breach).after(minute).deploy("d").see("d", breach) }},
		"one outage":                {"a", func(m *team) { m.see("a", outage("a", "x")).see("b", outage("b", "x")) }},
		"two outages":               {"ab", func(m *team) { m.see("a", outage("a", "x")).see("b", outage("b", "y")) }},
		"harm after its breach":     {"a", func(m *team) { m.see("a", breach).after(minute).restart().see("a", breach, grave) }},
		"a breach after its harm":   {"a", func(m *team) { m.see("a", grave).after(minute).restart().see("a", breach, grave) }},
		"harm after lesser trouble": {"aa", func(m *team) { m.see("a", breach).after(5*minute).see("a", breach, grave) }},
		"harm beside a breach":      {"ab", func(m *team) { m.see("a", breach).after(minute).see("b", grave) }},
		"shared harm":               {"a", func(m *team) { m.see("a", grave).restart().see("b", grave).after(5*minute).see("b", grave) }},
		"harm with another onset":   {"ab", func(m *team) { m.see("a", grave).after(3*minute).see("b", grave) }},
		"harm that outlasts a page": {"ab", func(m *team) { m.see("a", grave).see("b", grave).see("a").after(grace).see("b", grave).see("b", grave) }},
		"harm that returns":         {"aa", func(m *team) { m.see("a", grave).see("a").after(5*minute).see("a", grave) }},
		"harm within one breach":    {"a", func(m *team) { m.see("a", breach, grave).see("a", breach).after(5*minute).see("a", breach, grave) }},
		"harm in a round that waits": {"a", func(m *team) {
			e := rules.Evaluation{RuleName: "errors"}
			grave(&e)
			m.submit("a", watcher.LaneInput{HeldEvaluations: []rules.Evaluation{e}})
		}},
	} {
		m := &team{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), entries: map[rules.LaneID][]watcher.Entry{}}
		c.play(m.restart().deploy("a").after(minute).deploy("b").after(10 * minute))
		if got := strings.Join(m.paged, ""); got != c.want {
			t.Errorf("%s: paged %q, want %q", name, got, c.want)
		}
	}
}
