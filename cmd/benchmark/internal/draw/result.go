package draw

import (
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/watcher"
)

// Result is the truth about a release, and what Bakewatch made of it.
type Result struct {
	release              Release
	notes                []string
	class                class
	firstWorkAt, graveAt int
	faultAt              int // when the fault is on all new instances
	beganAt              int // 0: with the deployment
	lastAt               int // of its world
	exposure             exposure
	controls             control.Runs
	outcome              harness.Outcome
	fingerprint          *fingerprint

	pages          []actions.Message
	target         string // of the rollback
	wasBlamed      bool
	failedRequests float64 // until the rollback

	// isAfterRollback keeps all but the story and wasCleared as they were at the decision.
	isAfterRollback, wasCleared bool
}

func (r Result) isCalm() bool       { return r.class == healthy || r.class == changed }
func (r Result) isPaged() bool      { return r.outcome.PagedAt < forever }
func (r Result) isRolledBack() bool { return r.outcome.RolledBackAt < forever }
func (r Result) endsBlamed() bool   { return r.isRolledBack() && !r.wasCleared }
func (r Result) hasPassed() bool    { return r.outcome.HasPassed }
func (r Result) isGrave() bool      { return r.graveAt < r.outcome.EndedAt }
func (r Result) isPagedLate() bool  { return r.isGrave() && r.outcome.PagedAt > r.graveAt+pageDeadline }

// String says in one line what was drawn, and what became of it.
func (r Result) String() string {
	text := fmt.Sprintf("%s [%s] %s: first work %s, grave %s, page %s, rollback %s, passed %t. %s", r.release, strings.Join(r.notes, "; "), r.class,
		harness.FormatSecond(r.firstWorkAt), harness.FormatSecond(r.graveAt), harness.FormatSecond(r.outcome.PagedAt), harness.FormatSecond(r.outcome.RolledBackAt), r.hasPassed(), r.outcome.Reason)
	if r.Mistake() != "" {
		return r.Mistake() + ": " + text
	}
	return text
}

// Story returns the verdicts, rulings and messages in order of time.
func (r Result) Story() string { return r.outcome.Story }

// recordMessage also counts the dependency's pages if the version is healthy, because they have the same cause then.
func (r *Result) recordMessage(channel string, m actions.Message) {
	if r.isAfterRollback {
		r.outcome.Tell(m.At, channel+": "+m.PlainText())
		return
	}
	r.outcome.RecordMessage(channel, m)
	if channel == harness.Pager && m.Service == watched {
		r.pages = append(r.pages, m)
	}
	if channel == harness.Pager && m.Service == dependency && r.class == distracted {
		r.outcome.PagedAt = min(r.outcome.PagedAt, harness.SecondOf(m.At))
	}
}

func (r *Result) recordEntry(entries []watcher.Entry) {
	e := entries[len(entries)-1]
	if r.isAfterRollback {
		r.wasCleared = r.wasCleared || e.IsCleared
		return
	}
	r.outcome.RecordEntry(entries)
	r.fingerprint.addEntry(e)
	r.wasBlamed = r.wasBlamed || blamesDeployment(e)
	if e.Lane.Service == watched && e.Kind == watcher.EntryRollbackDecided {
		r.target = e.Ruling.RollbackTarget.Version
	}
}
