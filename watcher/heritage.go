package watcher

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
)

// A lane copies what its service knew under a former name. It copies each thing once, so people can lift it here.

// FormerName is a lane that this one goes on from.
type FormerName struct {
	Lane         *Lane
	KeepsTargets bool        // see rename.Rename
	Plan         *rules.Plan // of the new name
}

// maxFormerNames bounds the ledger. It is as many as a plan can have aliases.
const maxFormerNames = 50

// inheritance is what a ledger keeps about its former names.
type inheritance struct {
	Copied []copiedName `json:"copied,omitempty"`
	// DeployedAt has the versions that came after the floor, because their watches stay behind.
	DeployedAt map[string]time.Time `json:"deployed,omitempty"`
}

// copiedName is what a former lane had when it was copied last.
type copiedName struct {
	Lane        rules.LaneID `json:"lane"`
	Quarantined []string     `json:"bad,omitempty"`
	Floors      []string     `json:"floors,omitempty"`
	LastWatch   uint64       `json:"watch,omitempty"`
}

// heritage has the parts of the ledger that a copy changes, as they are after it.
type heritage struct {
	Inherited   inheritance     `json:"inherited"`
	Quarantined []string        `json:"bad,omitempty"`
	Floors      []RollbackFloor `json:"floors,omitempty"`
	Rows        history.Rows    `json:"history,omitempty"`
	LiveSince   time.Time       `json:"live_at,omitzero"`
	Accepted    acceptance.Book `json:"accepted,omitzero"`
}

func (l Ledger) toCopiedName(id rules.LaneID) copiedName {
	name := copiedName{Lane: id, Quarantined: l.QuarantinedVersions}
	for _, floor := range l.rollbackFloorHistory() {
		name.Floors = append(name.Floors, floor.Version)
	}
	if last := l.lastWatch(); last != nil {
		name.LastWatch = last.WatchSeq
	}
	return name
}

func (c copiedName) equals(other copiedName) bool {
	return c.LastWatch == other.LastWatch && slices.Equal(c.Quarantined, other.Quarantined) && slices.Equal(c.Floors, other.Floors)
}

func (i inheritance) find(id rules.LaneID) (copiedName, bool) {
	return findFirst(i.Copied, func(c copiedName) bool { return c.Lane == id })
}

// with also takes over what the former lane has copied itself, so that nothing comes back that people have lifted there.
func (i inheritance) with(now copiedName, ofFormer inheritance) inheritance {
	copied := slices.DeleteFunc(slices.Clone(i.Copied), func(c copiedName) bool { return c.Lane == now.Lane })
	for _, c := range ofFormer.Copied {
		if _, isKnown := i.find(c.Lane); !isKnown {
			copied = append(copied, c)
		}
	}
	copied = append(copied, now)
	i.Copied = copied[max(0, len(copied)-maxFormerNames):]
	return i
}

func newHeritageNote(l Lane, in LaneInput) (Entry, bool) {
	if in.FormerName == nil {
		return Entry{}, false
	}
	former := in.FormerName.Lane
	before, wasCopied := l.Ledger.Inherited.find(former.ID)
	now := former.Ledger.toCopiedName(former.ID)
	isFirstWordOfWatch := !wasCopied && former.OpenWatch != nil
	if now.equals(before) && !isFirstWordOfWatch {
		return Entry{}, false
	}
	ledger, copied := l.Ledger.withLimitsOf(former.Ledger, before, now)
	isSettled := former.OpenWatch == nil && l.OpenWatch == nil && former.Ledger.DamagedEntrySeq == 0
	if in.FormerName.KeepsTargets && isSettled && former.Ledger.LiveSince.After(ledger.LiveSince) {
		ledger = ledger.withTargetsOf(former.Ledger)
		copied = append(copied, "its rollback targets and accepted changes")
	}
	ledger.Inherited = ledger.Inherited.with(now, former.Ledger.Inherited)
	return Entry{
		Kind: EntryNoted, NoteTopic: rename.Topic, Plan: planForJournal(*in.FormerName.Plan, rules.Deployment{Service: l.ID.Service, Environment: l.ID.Environment}),
		Text: describeHeritage(*in.FormerName, copied, wasCopied),
		Heritage: &heritage{
			Inherited: ledger.Inherited, Quarantined: ledger.QuarantinedVersions, Floors: ledger.rollbackFloorHistory(),
			Rows: ledger.History(), LiveSince: ledger.LiveSince, Accepted: ledger.Accepted,
		},
	}, true
}

// withLimitsOf adds the quarantines and floors that are new since the last copy, and lifts those that were lifted there.
func (l Ledger) withLimitsOf(former Ledger, before, now copiedName) (_ Ledger, copied []string) {
	for _, version := range versionsMissingIn(now.Quarantined, before.Quarantined) {
		l.QuarantinedVersions = withoutVersion(l.QuarantinedVersions, version)
		copied = append(copied, "the end of the quarantine of "+version)
	}
	quarantined := versionsMissingIn(before.Quarantined, now.Quarantined)
	for _, version := range quarantined {
		l = l.withQuarantinedVersion(version)
	}
	if len(quarantined) > 0 {
		copied = append(copied, "the quarantine of "+nameLatestVersions(quarantined))
	}
	lifted, added := versionsMissingIn(now.Floors, before.Floors), versionsMissingIn(before.Floors, now.Floors)
	floors := slices.DeleteFunc(l.rollbackFloorHistory(), func(f RollbackFloor) bool { return f.NeverWentLive && slices.Contains(lifted, f.Version) })
	for _, floor := range former.rollbackFloorHistory() {
		isKnown := slices.ContainsFunc(floors, func(own RollbackFloor) bool { return own.Version == floor.Version })
		if !isKnown && slices.Contains(added, floor.Version) {
			floors = append(floors, floor)
		}
	}
	slices.SortStableFunc(floors, func(a, b RollbackFloor) int { return a.DeployedAt.Compare(b.DeployedAt) })
	l = l.withRollbackFloorsReplaced(floors)
	if len(added) > 0 {
		copied = append(copied, "that no rollback may go back past "+added[len(added)-1])
	}
	l.Inherited.DeployedAt = l.listDeployedSinceFloor(former)
	return l, copied
}

func (l Ledger) listDeployedSinceFloor(former Ledger) map[string]time.Time {
	if l.RollbackFloorVersion == "" {
		return nil
	}
	times := map[string]time.Time{}
	maps.Copy(times, l.Inherited.DeployedAt)
	maps.Copy(times, former.Inherited.DeployedAt)
	for _, p := range former.PastWatches {
		times[p.Version] = p.OpenedAt
	}
	maps.DeleteFunc(times, func(_ string, at time.Time) bool { return at.Before(l.RollbackFloorDeployedAt) })
	return times
}

func versionsMissingIn(list, all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(version string) bool { return slices.Contains(list, version) })
}

func nameLatestVersions(versions []string) string {
	const most = 5
	if more := len(versions) - most; more > 0 {
		versions = append(slices.Clone(versions[more:]), fmt.Sprintf("%d more", more))
	}
	return rules.JoinAnd(versions)
}

func (l Ledger) withTargetsOf(former Ledger) Ledger {
	rows := l.History().WithLater(former.History())
	for i, p := range former.PastWatches {
		if former.DidWatchEndBadly(p) && p.OpenedAt.After(l.LiveSince) {
			rows = rows.WithBadTime(p.Version, former.periodOfWatch(i))
		}
	}
	l = l.withHistory(rows)
	l.LiveSince = former.LiveSince
	for _, a := range former.Accepted.List {
		l.Accepted = l.Accepted.With(a)
	}
	return l
}

// describeHeritage returns "" if there is nothing to tell.
func describeHeritage(f FormerName, copied []string, wasCopied bool) string {
	name := f.Lane.ID.Service
	switch {
	case wasCopied && len(copied) == 0:
		return ""
	case wasCopied:
		return fmt.Sprintf("Bakewatch has copied from its former name %s: %s.", name, strings.Join(copied, "; "))
	}
	sentences := []string{"It was renamed from " + name + "."}
	if len(copied) > 0 {
		sentences = append(sentences, "Bakewatch has copied: "+strings.Join(copied, "; ")+".")
	}
	if !f.KeepsTargets {
		sentences = append(sentences, "Rollback targets and accepted changes stay behind, because they only follow the same workload, or the same owner if the journal still has its last watch.")
	}
	if w := f.Lane.OpenWatch; w != nil {
		sentences = append(sentences, fmt.Sprintf("Watch %d of %s finishes under the name %s.", w.Seq, w.Deployment.Version, name))
	}
	return strings.Join(sentences, " ")
}

func applyHeritage(l *Lane, e Entry) {
	h := e.Heritage
	if h == nil {
		return
	}
	ledger := l.Ledger.withHistory(h.Rows).withRollbackFloorsReplaced(h.Floors)
	ledger.Inherited, ledger.QuarantinedVersions = h.Inherited, h.Quarantined
	ledger.LiveSince, ledger.Accepted = h.LiveSince, h.Accepted
	l.Ledger = ledger
	newOpenWatchApplier(func(w *Watch, _ Entry) {
		if w.RollbackDecision != nil {
			return
		}
		w.WasRolledBackBefore = w.WasRolledBackBefore || slices.Contains(h.Quarantined, w.Deployment.Version)
		if slices.Contains(h.Quarantined, w.RollbackTarget.Version) {
			w.RollbackTarget = ledger.rollbackTarget(w.Deployment, *w.Plan)
		}
		w.RollbackTarget = ledger.markTargetIfBelowRollbackFloor(w.RollbackTarget, w.Deployment)
	})(l, e)
}
