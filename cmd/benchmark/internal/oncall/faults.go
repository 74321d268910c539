package oncall

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/watcher"
)

// Report is what the pagers have made of a day.
type Report struct {
	day         Day
	deliveries  []delivery
	pagerDuty   pagertest.PagerDutyState
	stillFiring []pagertest.Alert
}

// finding is about things that must all be right.
type finding struct {
	name   string
	all    int
	faults []string
}

func (f *finding) add(isFault bool, what ...any) {
	f.all++
	if isFault {
		f.faults = append(f.faults, strings.TrimSpace(fmt.Sprintln(what...)))
	}
}

// listNewProblems returns the pages that must notify. It goes by the journal alone: the first page of a watch, its first urgent
// one, its first question, a major outage, and each way in which a rollback goes wrong.
func (r Report) listNewProblems() (pages []delivery) {
	told := map[[2]string]bool{}
	for _, d := range r.deliveries {
		m := d.message
		needsPerson := m.IncidentState == "" || m.IncidentState == actions.AttentionNeeded
		if !d.IsPage() || !needsPerson || m.Level == actions.LevelGood || m.Level == actions.LevelInfo {
			continue
		}
		isNew := false
		for _, aspect := range listAspects(d.notice) {
			isNew = isNew || !told[[2]string{m.Watch, aspect}]
			told[[2]string{m.Watch, aspect}] = true
		}
		if isNew {
			pages = append(pages, d)
		}
	}
	return pages
}

func listAspects(n notice) []string {
	aspects, e := []string{"any"}, n.Entry()
	if n.message.Level == actions.LevelUrgent {
		aspects = append(aspects, "urgent")
	}
	if n.message.Question != nil && n.message.Question.AutoRollbackExpectedAt.IsZero() && e.Kind == watcher.EntryRulingChanged {
		aspects = append(aspects, "question")
	}
	if e.NoteTopic == watcher.NoteTopicGraveHarm || e.Kind == watcher.EntryRollbackEnded || e.Kind == watcher.EntryRollbackVerification {
		aspects = append(aspects, n.message.Topic)
	}
	return aspects
}

func (r Report) findLostPages() (inPagerDuty, inAlertmanager finding) {
	inPagerDuty.name = "new problems that notify no one, or another team: PagerDuty"
	inAlertmanager.name = "new problems that notify no one, or another team: Alertmanager"
	for _, d := range r.listNewProblems() {
		team := d.message.Owner
		inPagerDuty.add(len(d.incidents) != 1 || d.incidents[0].RoutingKey != routingKeyOf(team), d)
		inAlertmanager.add(len(d.alerts) != 1 || len(d.alerts[0].Status.InhibitedBy) > 0 || d.alerts[0].Receivers[0].Name != team, d)
	}
	return inPagerDuty, inAlertmanager
}

func (r Report) findMutedAlerts() finding {
	f, muted := finding{name: "alerts that another service's alert mutes"}, map[string]bool{}
	for _, d := range r.deliveries {
		for _, a := range d.mutedByOthers {
			muted[a.Fingerprint] = true
		}
	}
	for _, d := range r.deliveries {
		for _, a := range d.alerts {
			f.add(muted[a.Fingerprint], d)
		}
	}
	return f
}

// findUnseenRollbacks accepts a critical incident that the same watch has opened, and that stays open during the rollback.
func (r Report) findUnseenRollbacks() finding {
	f := finding{name: "rollbacks that PagerDuty doesn't show"}
	for _, d := range r.deliveries {
		if d.Entry().Kind == watcher.EntryRollbackDecided {
			f.add(len(d.incidents)+d.changes != 1, d)
		}
	}
	return f
}

func (r Report) findNeedlessPages() finding {
	f := finding{name: "reminders and messages for the chat that notify"}
	for _, d := range r.deliveries {
		if !d.IsPage() || d.Entry().Reminder != nil {
			f.add(len(d.incidents)+len(d.alerts) > 0, d)
		}
	}
	return f
}

func (r Report) findStrayEvents() finding {
	f := finding{name: "events that PagerDuty refuses, or drops for lack of an incident", all: len(r.pagerDuty.Incidents)}
	f.faults = slices.Concat(r.pagerDuty.Refused, r.pagerDuty.Dropped)
	return f
}

// findLeftovers accepts any alert of a service whose last release has left harm.
func (r Report) findLeftovers() finding {
	f := finding{name: "alerts and incidents that stay open for a healthy service"}
	for _, d := range r.deliveries {
		releases := r.day.Shifts[d.shift].Releases
		isHealthy := !releases[len(releases)-1].LeavesHarm
		for _, opened := range d.incidents {
			f.add(isHealthy && slices.Contains(r.pagerDuty.Incidents, opened), "PagerDuty:", d)
		}
		for _, opened := range d.alerts {
			isFiring := slices.ContainsFunc(r.stillFiring, func(a pagertest.Alert) bool { return a.Fingerprint == opened.Fingerprint })
			f.add(isHealthy && isFiring, "Alertmanager:", d)
		}
	}
	return f
}

// pageDeadline counts from the first breach.
const pageDeadline = 2 * time.Minute

// findLatePages leaves out the releases that go back before the deadline.
func (r Report) findLatePages() finding {
	f := finding{name: "harm that stays live, and pages over 2m after its breach, or never"}
	r.forEachRelease(func(shift int, release *draw.ShiftRelease) {
		if release.HarmProvenAt.IsZero() {
			return
		}
		var isPaged, isBack bool
		for _, t := range release.Told {
			isInTime := !t.Entry().At.After(release.HarmProvenAt.Add(pageDeadline))
			isPaged = isPaged || isInTime && t.IsPage() && t.Message.Version == release.Version
			isBack = isBack || isInTime && t.Entry().Kind == watcher.EntryRollbackDecided
		}
		if !isBack {
			f.add(!isPaged, "shift", shift, "version", release.Version)
		}
	})
	return f
}

func (r Report) findUntruePages() finding {
	f := finding{name: "pages that are untrue"}
	for i, shift := range r.day.Shifts {
		for _, wrong := range shift.ListUntruePages() {
			f.faults = append(f.faults, fmt.Sprint("shift ", i, ": ", wrong))
		}
	}
	for _, d := range r.deliveries {
		if d.IsPage() {
			f.all++
		}
	}
	return f
}

func (r Report) forEachRelease(visit func(shift int, release *draw.ShiftRelease)) {
	for i, shift := range r.day.Shifts {
		for j := range shift.Releases {
			visit(i, &shift.Releases[j])
		}
	}
}
