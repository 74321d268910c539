package watcher

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/disarm"
)

// ArmingChange says that rollbacks were disarmed or armed.
type ArmingChange struct {
	Service        string `json:"service"`            // or AllServicesWildcard, or "team NAME"
	DisarmedReason string `json:"disarmed,omitempty"` // empty: armed
	// ArmGroups names those who may undo a disarm, as text; empty: anyone may.
	ArmGroups string `json:"arm_groups,omitempty"`
	// IsByOutsider means that whoever has disarmed is in none of them.
	IsByOutsider bool `json:"by_outsider,omitempty"`
	// Stored is the order behind DisarmedReason. It is nil for the disarm file, and in entries of older versions.
	Stored *disarm.Order `json:"stored,omitempty"`
}

// ArmingHistory is what the journal says about disarming and arming. The switch itself is stored elsewhere,
// because it must work when the journal doesn't.
type ArmingHistory struct {
	partition                string                       // see OfPartition
	disarmReasonsByPartition map[string]map[string]string // then by service
	refusedOrders            []RefusedVote
}

// armingRefusalPeriod takes the place of a question for the limits of journaled refusals.
const armingRefusalPeriod = time.Hour

// OfPartition returns the history of one partition. Each has its own switch.
func (h ArmingHistory) OfPartition(name string) ArmingHistory {
	h.partition = name
	return h
}

func (h ArmingHistory) withNoteApplied(e Entry) ArmingHistory {
	switch {
	case e.ArmingChange != nil:
		all, reasons := map[string]map[string]string{}, map[string]string{}
		maps.Copy(all, h.disarmReasonsByPartition)
		maps.Copy(reasons, all[e.Partition])
		reasons[e.ArmingChange.Service] = e.ArmingChange.DisarmedReason
		all[e.Partition], h.disarmReasonsByPartition = reasons, all
	case e.Vote != nil && e.Lane.Service == AllServicesWildcard:
		h.refusedOrders = append(h.recentRefusals(e.At), RefusedVote{*e.Vote, e.Text})
	}
	return h
}

func (h ArmingHistory) recentRefusals(now time.Time) []RefusedVote {
	return slices.DeleteFunc(slices.Clone(h.refusedOrders), func(r RefusedVote) bool { return now.Sub(r.Vote.At) > armingRefusalPeriod })
}

// NextRefusalNote returns the note about a refused order, unless it is a repeat or there were too many.
func (h ArmingHistory) NextRefusalNote(order authority.Vote, refusal error) (Entry, bool) {
	return newVoteRefusalNote(h.recentRefusals(order.At), order, refusal)
}

// NextChangeNote returns a note about a service whose state isn't journaled yet. Comparing states also finds what
// no order reports: an expiry, the disarm file, or a change just before a crash.
func (h ArmingHistory) NextChangeNote(disarmReasonsByService map[string]string, ordersByService map[string]*authority.Vote) (Entry, bool) {
	disarmed, journaled := slices.Sorted(maps.Keys(disarmReasonsByService)), h.disarmReasonsByPartition[h.partition]
	for _, service := range slices.Concat(disarmed, slices.Sorted(maps.Keys(journaled))) {
		if reason := disarmReasonsByService[service]; reason != journaled[service] {
			change, order := ArmingChange{Service: service, DisarmedReason: reason}, ordersByService[service]
			text := disarm.State{Reasons: disarmReasonsByService}.DescribeChange(service, cmp.Or(order, &authority.Vote{}).Person, h.partition)
			return Entry{Kind: EntryNoted, ArmingChange: &change, Order: order, Text: text}, true
		}
	}
	return Entry{}, false
}
