package draw

import (
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Result is the truth about a release, and what Bakewatch made of it.
type Result struct {
	release              Release
	notes                []string
	class                class
	firstWorkAt, graveAt int
	outcome              outcome
}

// outcome is what Bakewatch did. What never happened has the time forever.
type outcome struct {
	pagedAt, rolledBackAt, endedAt int
	hasPassed                      bool
	rulings                        []rules.Power
	story                          []string
}

func (r Result) isPaged() bool      { return r.outcome.pagedAt < forever }
func (r Result) isRolledBack() bool { return r.outcome.rolledBackAt < forever }
func (r Result) hasPassed() bool    { return r.outcome.hasPassed }
func (r Result) isGrave() bool      { return r.graveAt < r.outcome.endedAt }
func (r Result) isPagedLate() bool  { return r.isGrave() && r.outcome.pagedAt > r.graveAt+pageDeadline }

// Mistake says what counts against a goal, if anything.
func (r Result) Mistake() string {
	switch {
	case r.isRolledBack() && (r.class == healthy || r.class == distracted):
		return "wrong rollback"
	case r.isPagedLate():
		return "late page"
	case r.isPaged() && r.class == healthy:
		return "wrong page"
	case !r.isRolledBack() && r.class == plainlyBad:
		return "no rollback"
	}
	return ""
}

// String says in one line what was drawn, and what became of it.
func (r Result) String() string {
	text := fmt.Sprintf("%s [%s] %s: first work %s, grave %s, page %s, rollback %s, passed %t", r.release, strings.Join(r.notes, "; "), r.class,
		formatTime(r.firstWorkAt), formatTime(r.graveAt), formatTime(r.outcome.pagedAt), formatTime(r.outcome.rolledBackAt), r.hasPassed())
	if r.Mistake() != "" {
		return r.Mistake() + ": " + text
	}
	return text
}

// Story returns the verdicts, rulings and messages in order of time.
func (r Result) Story() string { return strings.Join(r.outcome.story, "") }

func formatTime(t int) string {
	if t == forever {
		return "never"
	}
	return duration(t).String()
}

func (o *outcome) tell(at time.Time, text string) {
	o.story = append(o.story, fmt.Sprintf("%8s  %s\n", duration(secondOf(at)), strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n            ")))
}

func (o *outcome) recordEntry(entries []watcher.Entry) {
	e := entries[len(entries)-1]
	if e.Lane.Service != watched {
		return
	}
	for _, v := range e.Evaluations {
		if v.Verdict == rules.VerdictBreached || e.Kind == watcher.EntryWatchClosed {
			o.tell(e.At, fmt.Sprintf("%s is %s, at most %s: %s %s", v.RuleName, v.Verdict, v.MaxPower, v.Reason, v.MaxPowerReason))
		}
	}
	if e.Ruling != nil {
		o.rulings = append(o.rulings, e.Ruling.Power)
		o.tell(e.At, fmt.Sprintf("%s: %s", e.Kind, e.Ruling.Power))
	}
	if e.Kind == watcher.EntryRollbackDecided {
		o.rolledBackAt, o.endedAt = secondOf(e.At), secondOf(e.At)
	}
	if e.Kind == watcher.EntryWatchClosed {
		o.hasPassed, o.endedAt = e.Outcome == watcher.OutcomePassed, secondOf(e.At)
	}
}

// recordMessage also counts the dependency's pages if the version is healthy, because they have the same cause then.
func (r *Result) recordMessage(channel string, m actions.Message) {
	o := &r.outcome
	if channel != "pager" {
		o.tell(m.At, channel+": "+m.PlainText())
		return
	}
	o.tell(m.At, channel+": "+m.Title)
	if m.Service == watched || m.Service == dependency && r.class == distracted {
		o.pagedAt = min(o.pagedAt, secondOf(m.At))
	}
}
