package harness

import (
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Never is the second of what didn't happen. It is later than every other.
const Never = 1000 * 60 * 60

// Pager is the channel that wakes people.
const Pager = "pager"

// Chat is the channel that wakes no one.
const Chat = "chat"

// SecondOf is the inverse of TimeOf.
func SecondOf(t time.Time) int { return int(t.Sub(DeployedAt) / time.Second) }

// FormatSecond writes a second as the time since the deployment.
func FormatSecond(second int) string {
	if second == Never {
		return "never"
	}
	return rules.Duration(time.Duration(second) * time.Second).String()
}

// Outcome is what Bakewatch did about one service's deployment, with times in seconds.
type Outcome struct {
	// FoundAt is the time of the first question or rollback.
	FoundAt, PagedAt, RolledBackAt, EndedAt int
	HasPassed                               bool
	Rulings                                 []rules.Power
	// Reason is that of the first question or rollback.
	Reason string
	// Story has the verdicts, rulings and messages in order of time.
	Story string

	service string
}

// NewOutcome returns an outcome in which nothing has happened yet.
func NewOutcome(service string) Outcome {
	return Outcome{service: service, FoundAt: Never, PagedAt: Never, RolledBackAt: Never, EndedAt: Never}
}

// RecordEntry is a simulation's OnEntry.
func (o *Outcome) RecordEntry(entries []watcher.Entry) {
	e := entries[len(entries)-1]
	if e.Lane.Service != o.service {
		return
	}
	for _, v := range e.Evaluations {
		if v.Verdict == rules.VerdictBreached || e.Outcome != "" {
			o.Tell(e.At, fmt.Sprintf("%s is %s, at most %s: %s %s", v.RuleName, v.Verdict, v.MaxPower, v.Reason, v.MaxPowerReason))
		}
	}
	now := SecondOf(e.At)
	if e.Ruling != nil {
		o.Rulings = append(o.Rulings, e.Ruling.Power)
		o.Tell(e.At, fmt.Sprintf("%s: %s", e.Kind, e.Ruling.Power))
		if e.Ruling.Power >= rules.PowerAsk && o.FoundAt == Never {
			o.FoundAt, o.Reason = now, e.Ruling.DecidingRuleName+": "+strings.Join(e.Ruling.Reasons, " ")
		}
	}
	if e.Kind == watcher.EntryRollbackDecided {
		o.RolledBackAt, o.EndedAt = now, now
	}
	if e.Kind == watcher.EntryWatchClosed {
		o.HasPassed, o.EndedAt = e.Outcome == watcher.OutcomePassed, now
	}
}

// RecordMessage is a simulation's OnMessage.
func (o *Outcome) RecordMessage(channel string, m actions.Message) {
	if channel != Pager {
		o.Tell(m.At, channel+": "+m.PlainText())
		return
	}
	o.Tell(m.At, channel+": "+m.Title)
	if m.Service == o.service {
		o.PagedAt = min(o.PagedAt, SecondOf(m.At))
	}
}

// Tell adds to the Story.
func (o *Outcome) Tell(at time.Time, text string) {
	o.Story += fmt.Sprintf("%8s  %s\n", FormatSecond(SecondOf(at)), strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n            "))
}
