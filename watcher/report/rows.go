package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/undo"
)

// storedLane is what a LaneHistory needs besides its releases and the lane's latest entries.
type storedLane struct {
	LastEntryAt      time.Time         `json:"at"`
	PreparationSteps []preparationStep `json:"steps,omitempty"`
	Returns          *undo.Lane        `json:"returns"`
}

// storedRelease adds what the JSON of a Release leaves out.
type storedRelease struct {
	*Release
	Waits                []Decision    `json:"waits,omitempty"`
	Conclusions          []Decision    `json:"conclusions,omitempty"`
	Withheld             string        `json:"withheld,omitempty"`
	WasPassWithheld      bool          `json:"pass_withheld,omitempty"`
	Curve                *rules.Curve  `json:"curve,omitempty"`
	Rule                 string        `json:"rule,omitempty"`
	BreachedRule         string        `json:"breached_rule,omitempty"`
	RepeatsFailure       bool          `json:"repeats_failure,omitempty"`
	IsDegraded           bool          `json:"is_degraded,omitempty"`
	TimesByHarm          bool          `json:"times_by_harm,omitempty"`
	DegradedUntil        time.Time     `json:"degraded_until,omitzero"`
	DegradedBeforeBreach time.Duration `json:"degraded_before,omitempty"`
	// ExactlyDegradedFor has the digits that the text of a duration drops.
	ExactlyDegradedFor time.Duration `json:"degraded_exactly,omitempty"`
}

func newStoredRelease(r *Release) storedRelease {
	return storedRelease{
		Release: r, Waits: r.waits, Conclusions: r.conclusions, Withheld: r.withheld, WasPassWithheld: r.wasPassWithheld, Curve: r.curve, Rule: r.rule,
		BreachedRule: r.breachedRule, RepeatsFailure: r.repeatsFailure, IsDegraded: r.isDegraded, DegradedUntil: r.degradedUntil, TimesByHarm: r.timesByHarm,
		DegradedBeforeBreach: time.Duration(r.degradedBeforeBreach), ExactlyDegradedFor: time.Duration(r.DegradedFor),
	}
}

func decodeRelease(part json.RawMessage) (*Release, error) {
	r := &Release{}
	s := storedRelease{Release: r}
	if err := json.Unmarshal(part, &s); err != nil {
		return nil, err
	}
	r.incident = incident{waits: s.Waits, conclusions: s.Conclusions, withheld: s.Withheld, wasPassWithheld: s.WasPassWithheld, curve: s.Curve, rule: s.Rule}
	r.breachedRule, r.repeatsFailure = s.BreachedRule, s.RepeatsFailure
	r.isDegraded, r.degradedUntil, r.timesByHarm = s.IsDegraded, s.DegradedUntil, s.TimesByHarm
	r.degradedBeforeBreach, r.DegradedFor = rules.Duration(s.DegradedBeforeBreach), rules.Duration(s.ExactlyDegradedFor)
	if r.Preparation != nil {
		r.Preparation = r.Preparation.withEstimatedBytes()
	}
	return r, nil
}

// EncodeRows is for Bakewatch's own store. It returns the lane's part, and those of the releases that are wanted.
func (h *History) EncodeRows(lane rules.LaneID, isWanted func(*Release) bool) (releaserow.Parts, error) {
	l := h.lanes[lane]
	if l == nil {
		return nil, nil
	}
	own, err := json.Marshal(storedLane{l.lastEntryAt, l.preparationSteps, &l.returns})
	parts := releaserow.Parts{0: own}
	for _, r := range l.Releases {
		if isWanted(r) {
			part, partErr := json.Marshal(newStoredRelease(r))
			parts[r.WatchSeq], err = part, errors.Join(err, partErr)
		}
	}
	return parts, err
}

// RestoreRows replaces a lane by what EncodeRows has returned, or changes nothing. To go on with AddEntry, it needs
// the entries that rebuild the lane as it was then.
func (h *History) RestoreRows(lane rules.LaneID, parts releaserow.Parts, entries []watcher.Entry) error {
	l, err := decodeLane(lane, parts)
	if err != nil {
		return fmt.Errorf("read the rows of %s: %w", lane, err)
	}
	h.forgetLane(lane)
	if len(parts) == 0 {
		return nil
	}
	for _, e := range entries {
		if isUsable(e) {
			l.applyToLane(e)
		}
	}
	if h.lanes == nil {
		h.lanes = map[rules.LaneID]*LaneHistory{}
	}
	h.lanes[lane] = l
	for _, r := range l.Releases {
		h.insertRelease(r)
		h.countBytes(r)
	}
	h.limitBytes()
	return nil
}

func decodeLane(lane rules.LaneID, parts releaserow.Parts) (*LaneHistory, error) {
	l := &LaneHistory{Lane: &watcher.Lane{ID: lane}}
	for _, watch := range slices.Sorted(maps.Keys(parts)) {
		if watch == 0 {
			stored := storedLane{Returns: &l.returns}
			if err := json.Unmarshal(parts[0], &stored); err != nil {
				return nil, err
			}
			l.lastEntryAt, l.preparationSteps = stored.LastEntryAt, stored.PreparationSteps
			continue
		}
		r, err := decodeRelease(parts[watch])
		if err != nil {
			return nil, err
		}
		if r.Lane != lane || r.WatchSeq != watch {
			return nil, fmt.Errorf("that of watch %d is about another", watch)
		}
		l.Releases = append(l.Releases, r)
	}
	return l, nil
}

func (h *History) forgetLane(id rules.LaneID) {
	l := h.lanes[id]
	if l == nil {
		return
	}
	for _, r := range l.Releases {
		h.bytes -= r.countedBytes
	}
	h.releases = slices.DeleteFunc(h.releases, func(r *Release) bool { return r.Lane == id })
	delete(h.lanes, id)
}

// BeginWith drops what the journal has dropped, so that reports equal those from its entries.
func (h *History) BeginWith(first releaserow.Beginning) {
	for len(h.releases) > 0 && h.releases[0].WatchSeq < first.Seq {
		h.forgetOldestRelease()
	}
	maps.DeleteFunc(h.lanes, func(_ rules.LaneID, l *LaneHistory) bool {
		return len(l.Releases) == 0 && l.LastEntrySeq > 0 && l.LastEntrySeq < first.Seq
	})
	if h.lanes == nil && !first.At.IsZero() {
		h.lanes = map[rules.LaneID]*LaneHistory{}
	}
	h.beginsAt = first.At
	if h.overflowedAt.After(first.At) {
		h.beginsAt = h.overflowedAt
	}
}
