package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
)

// storedLane is a laneHistory without its watches.
type storedLane struct {
	Returns        *undo.Lane               `json:"returns"`
	NewestPlan     *watchedPlan             `json:"plan,omitempty"`
	OpenWatch      uint64                   `json:"open,omitempty"`
	RollbackTarget authority.RollbackTarget `json:"target,omitzero"` // of the open watch
	ReopenedWatch  uint64                   `json:"reopened,omitempty"`
}

// storedWatch is a watchHistory.
type storedWatch struct {
	Version                 string                  `json:"version"`
	DeployedAt              time.Time               `json:"deployed"`
	OpenedAt                time.Time               `json:"opened"`
	EndedAt                 time.Time               `json:"ended,omitzero"`
	Outcome                 watcher.WatchOutcome    `json:"outcome,omitempty"`
	RuleDefinitions         []ruleDefinition        `json:"rules"`
	Breaches                map[string]storedBreach `json:"breaches,omitempty"`
	RollbackDecisionMethod  string                  `json:"decided_by,omitempty"`
	ReopenedAsWatchSeq      uint64                  `json:"reopened_as,omitempty"`
	WasRolledBack           bool                    `json:"back,omitempty"`
	WasKeptByVotes          bool                    `json:"kept,omitempty"`
	WasRolledBackByPeople   bool                    `json:"back_by_people,omitempty"`
	WasRolledBackLater      bool                    `json:"back_later,omitempty"`
	WasReportedAsFalseAlarm bool                    `json:"wrong,omitempty"`
}

type storedBreach struct {
	FirstSeenAt          time.Time   `json:"at"`
	PowerIfEnforced      rules.Power `json:"power,omitempty"`
	HasRecovered         bool        `json:"recovered,omitempty"`
	CausedRollback       bool        `json:"caused,omitempty"`
	WasRollbackRequested bool        `json:"requested,omitempty"`
}

func newStoredWatch(w *watchHistory) storedWatch {
	s := storedWatch{
		Version: w.version, DeployedAt: w.deployedAt, OpenedAt: w.openedAt, EndedAt: w.endedAt, Outcome: w.outcome, RuleDefinitions: w.ruleDefinitions,
		Breaches: map[string]storedBreach{}, RollbackDecisionMethod: w.rollbackDecisionMethod, ReopenedAsWatchSeq: w.reopenedAsWatchSeq,
		WasRolledBack: w.wasRolledBack, WasKeptByVotes: w.wasKeptByVotes, WasRolledBackByPeople: w.wasRolledBackByPeople,
		WasRolledBackLater: w.wasRolledBackLater, WasReportedAsFalseAlarm: w.wasReportedAsFalseAlarm,
	}
	for rule, b := range w.breachesByRule {
		s.Breaches[rule] = storedBreach{b.firstSeenAt, b.powerIfEnforced, b.hasRecovered, b.causedRollback, b.wasRollbackRequested}
	}
	return s
}

func (s storedWatch) toWatch(l *laneHistory, seq uint64) *watchHistory {
	w := &watchHistory{
		laneHistory: l, watchSeq: seq, version: s.Version, deployedAt: s.DeployedAt, openedAt: s.OpenedAt, endedAt: s.EndedAt, outcome: s.Outcome,
		ruleDefinitions: s.RuleDefinitions, breachesByRule: map[string]*ruleBreach{}, rollbackDecisionMethod: s.RollbackDecisionMethod, reopenedAsWatchSeq: s.ReopenedAsWatchSeq,
		wasRolledBack: s.WasRolledBack, wasKeptByVotes: s.WasKeptByVotes, wasRolledBackByPeople: s.WasRolledBackByPeople,
		wasRolledBackLater: s.WasRolledBackLater, wasReportedAsFalseAlarm: s.WasReportedAsFalseAlarm,
	}
	for rule, b := range s.Breaches {
		w.breachesByRule[rule] = &ruleBreach{b.FirstSeenAt, b.PowerIfEnforced, b.HasRecovered, b.CausedRollback, b.WasRollbackRequested}
	}
	return w
}

// EncodeRows is for Bakewatch's own store. It returns the lane's part, and those of the watches that were opened since a time.
func (b *RuleRecordBuilder) EncodeRows(lane rules.LaneID, since time.Time) (releaserow.Parts, error) {
	l := b.lanesByID[lane]
	if l == nil {
		return nil, nil
	}
	stored := storedLane{Returns: &l.returns, NewestPlan: l.newestPlan}
	if w := l.openWatch; w != nil {
		stored.OpenWatch, stored.RollbackTarget = w.watchSeq, w.opening.rollbackTarget
	}
	if l.reopenedWatch != nil {
		stored.ReopenedWatch = l.reopenedWatch.watchSeq
	}
	own, err := json.Marshal(stored)
	parts := releaserow.Parts{0: own}
	for _, w := range l.watches {
		if !w.openedAt.Before(since) {
			part, partErr := json.Marshal(newStoredWatch(w))
			parts[w.watchSeq], err = part, errors.Join(err, partErr)
		}
	}
	return parts, err
}

// RestoreRows replaces a lane by what EncodeRows has returned, or changes nothing. To go on with AddEntry, it needs
// the entries that rebuild the lane as it was then.
func (b *RuleRecordBuilder) RestoreRows(lane rules.LaneID, parts releaserow.Parts, entries []watcher.Entry) error {
	if parts[0] == nil {
		delete(b.lanesByID, lane)
		return nil
	}
	l := &laneHistory{}
	stored := storedLane{Returns: &l.returns}
	err := json.Unmarshal(parts[0], &stored)
	l.newestPlan = stored.NewestPlan
	for _, seq := range slices.Sorted(maps.Keys(parts))[1:] {
		var s storedWatch
		err = errors.Join(err, json.Unmarshal(parts[seq], &s))
		w := s.toWatch(l, seq)
		l.watches = append(l.watches, w)
		if seq == stored.ReopenedWatch {
			l.reopenedWatch = w
		}
		if seq == stored.OpenWatch {
			l.resumeWatch(w, stored.RollbackTarget, entries)
		}
	}
	if p := l.newestPlan; p != nil && len(p.Rules) != len(p.Definitions) {
		err = errors.Join(err, errors.New("a rule lacks its definition"))
	}
	if err != nil {
		return fmt.Errorf("read the rows of %s: %w", lane, err)
	}
	b.lanesByID[lane] = l
	return nil
}

func (l *laneHistory) resumeWatch(w *watchHistory, target authority.RollbackTarget, entries []watcher.Entry) {
	for _, e := range entries {
		if e.Seq == w.watchSeq && e.Deployment != nil && e.Plan != nil {
			l.openWatch, w.opening = w, newWatchOpening(e)
			w.opening.rollbackTarget = target
		}
	}
}
