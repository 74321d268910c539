package watcher

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// This file reads what releases up to 0.6.0 stored in another form. No other file knows those forms.

// WithFormerFactsFilled gives an entry that has just been decoded the fields for what older ones only say in a sentence.
func (e Entry) WithFormerFactsFilled() Entry {
	if e.Outcome == OutcomePassed && e.Withheld == "" {
		e.Withheld = findWithheld(e.Text)
	}
	if e.Ruling != nil {
		fillPodSymptoms(e.Ruling.Evaluations)
	}
	if c := e.ArmingChange; c != nil && c.Stored == nil {
		c.Stored = disarm.ParseOrder(c.DisarmedReason, e.At)
	}
	return e
}

func findWithheld(text string) string {
	if at := strings.LastIndex(text, "Under enforce, Bakewatch would have "); at >= 0 {
		return text[at:]
	}
	return ""
}

// podSymptom is what follows "2 of 3 pods" or "2 pods".
var podSymptom = regexp.MustCompile(`^\d+ (?:of \d+ )?pods? ([^.]+)`)

func fillPodSymptoms(evaluations []rules.Evaluation) {
	for i, e := range evaluations {
		if e.Symptom != "" || e.Verdict != rules.VerdictBreached {
			continue
		}
		if found := podSymptom.FindStringSubmatch(e.Reason); found != nil {
			evaluations[i].Symptom = found[1]
		}
	}
}

// formerVersions said what served before there were rows. They are decoded and printed, and never written anew.
type formerVersions struct {
	LiveVersion              string              `json:"live,omitempty"`
	ReplacedVersion          string              `json:"replaced,omitempty"`  // was live before; empty after a rollback
	IsLiveVersionUnwatched   bool                `json:"unwatched,omitempty"` // it had no plan, or a rollback failed
	HealthyVersions          []string            `json:"healthy,omitempty"`   // the one that passed last is last
	ManuallyRevertedVersions []string            `json:"abandoned,omitempty"` // people went back from them
	LiveMismatch             LiveVersionMismatch `json:"live_mismatch,omitzero"`
	UnannouncedVersions      []string            `json:"unannounced,omitempty"` // discovered in Prometheus
	ServedVersion            string              `json:"served,omitempty"`      // found healthy without a watch
}

// History returns what served, and how it did.
func (l Ledger) History() history.Rows {
	if len(l.Rows) > 0 {
		return l.Rows
	}
	return l.deriveRows()
}

// withRowsDerived is for the ledger of an entry that is applied, so that no lane has the former fields.
func (l Ledger) withRowsDerived() Ledger {
	l.Rows = l.History()
	l.formerVersions = formerVersions{}
	return l
}

// findReplacedVersion passes over what was only seen, until that is known to be healthy.
func findReplacedVersion(rows history.Rows) string {
	isOnlySeen := func(r history.Row) bool { return r.Role == history.Seen && !rows.Has(history.ServedWell, r.Version) }
	return slices.DeleteFunc(slices.Clone(rows), isOnlySeen).Predecessor().Version
}

func (l Ledger) deriveRows() (rows history.Rows) {
	remember := func(m history.Mark, versions ...string) {
		for _, version := range withoutVersion(versions, "") {
			rows = append(rows, history.Row{Version: version, Role: history.Remembered, Marks: []history.Mark{m}})
		}
	}
	remember(history.Unannounced, l.UnannouncedVersions...)
	remember(history.Left, l.ManuallyRevertedVersions...)
	remember(history.ServedWell, l.ServedVersion)
	remember(history.Healthy, l.HealthyVersions...)
	for _, p := range l.PastWatches {
		if p.WatchSeq >= l.TrustedFromSeq {
			rows = l.withRowsOfWatch(rows, p)
		}
	}
	rows = l.withRowOfLiveVersion(rows)
	if l.IsLiveVersionUnwatched {
		rows = rows.WithUnwatched()
	}
	if l.LiveMismatch == (LiveVersionMismatch{}) {
		return rows
	}
	return rows.With(newDisputingRow(rows, l.LiveMismatch, history.Executor, rows.Expected().From))
}

func (l Ledger) withRowsOfWatch(rows history.Rows, p PastWatch) history.Rows {
	record := cmp.Or(p.Record, &target.Record{})
	own := history.Row{Version: p.Version, From: cmp.Or(record.DeployedAt, p.OpenedAt), KnownBy: history.Event, Watch: p.WatchSeq, Record: p.Record}
	if p.Outcome == OutcomeCancelled && (p.Record == nil || record.IsPartial) {
		own.Role = history.Beside
		return rows.With(own)
	}
	if record.Replaced != "" && record.Replaced == l.ServedVersion && !l.hasWatchedVersion(record.Replaced) {
		rows = append(rows, history.Row{Version: record.Replaced, KnownBy: history.Label, Role: history.Seen})
	}
	rows = rows.With(own)
	if p.Outcome == OutcomeRolledBack {
		rows = rows.With(history.Row{Version: p.AttemptedRollbackTarget, From: p.RolledBackAt, KnownBy: history.Rollback})
	}
	return rows
}

// withRowOfLiveVersion adds what no past watch tells: a deployment without a plan, one that is being watched, or a cancellation.
func (l Ledger) withRowOfLiveVersion(rows history.Rows) history.Rows {
	last := rows.Expected()
	live := history.Row{Version: l.LiveVersion, From: l.LiveSince, KnownBy: history.Event}
	if last.Version == l.LiveVersion {
		if findReplacedVersion(rows) == l.ReplacedVersion {
			return rows
		}
		live.From = last.From
	}
	switch l.ReplacedVersion {
	case last.Version:
	case "":
		live.KnownBy = history.Return
	default:
		earlier := rows.Last(func(r history.Row) bool { return r.Version == l.ReplacedVersion })
		rows = append(rows, history.Row{Version: l.ReplacedVersion, From: earlier.From, KnownBy: history.NextOne})
	}
	return rows.With(live)
}

// withOldWatchesRecorded gives a record to the watches that an older Bakewatch ended without one. The fold never calls it,
// so that old entries keep their meaning.
func (l Ledger) withOldWatchesRecorded() Ledger {
	for _, p := range slices.Backward(l.PastWatches) {
		isWithoutWord := l.History().OfWatch(p.WatchSeq, p.Version).Record == nil && !l.isHealthy(p.Version)
		if isWithoutWord && p.Outcome == OutcomePassed {
			break // the lane has forgotten this time, as after damage
		}
		if guessed := guessRecord(p); isWithoutWord && guessed != nil {
			l = l.withRecordOfWatch(p, guessed)
		}
	}
	return l
}

func (l Ledger) withRecordOfWatch(p PastWatch, r *target.Record) Ledger {
	isOfWatch := func(row history.Row) bool { return row.Watch == p.WatchSeq && row.Version == p.Version }
	return l.withHistory(l.History().WithRecord(isOfWatch, r))
}

// guessRecord returns nil unless the watch ran to its end. Of others, it is unknown whether their rollout finished.
func guessRecord(p PastWatch) *target.Record {
	hasRunToEnd := slices.Contains([]WatchOutcome{OutcomeKeptByVotes, OutcomeBreachedButLeftLive, OutcomeUndecided}, p.Outcome)
	if !hasRunToEnd || p.FallbackExecutorName != "" || p.DidNotServe && p.BreachedRuleName == "" {
		return nil
	}
	r := target.Record{DeployedAt: p.OpenedAt, At: p.ClosedAt, IsGuess: true}
	symptom := target.FirstSentence(p.Reason)
	switch {
	case p.Outcome == OutcomeKeptByVotes:
		r.IsKept, r.IsExcused = true, true
	case p.BreachedRuleName == "", strings.HasPrefix(symptom, "Earlier: "):
		r.Doubt = symptom
		r.WasBrief = p.ClosedAt.Sub(p.OpenedAt) < target.TimeToShow // damage may have ended the watch
	default:
		r.Harm, r.Rule = symptom, p.BreachedRuleName
	}
	return &r
}

// NoteTopicTask is in journals up to 0.6.0. It names types of task that were worse.
const NoteTopicTask NoteTopic = "task"
