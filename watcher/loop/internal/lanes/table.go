// Package lanes holds the lanes that the jobs of the loop read. Only loop.Owner changes a lane, through the journal.
package lanes

import (
	"cmp"
	"sync"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Table has all lanes. Only its snapshots and Environments may be read outside the loop.
type Table struct {
	All            []*State // of this partition
	Environments   environmentIndex
	byID           map[rules.LaneID]*State
	flagsByService map[rules.LaneID][]*State // by the lane without a flag
	foreign        map[rules.LaneID]*State
	foreignPlans   map[rules.LaneID]*rules.Plan // of the last watch that was seen
	snapshots      sync.Map                     // *Snapshot by rules.LaneID
}

// NewTable returns a table without lanes.
func NewTable() *Table {
	return &Table{
		byID: map[rules.LaneID]*State{}, flagsByService: map[rules.LaneID][]*State{},
		foreign: map[rules.LaneID]*State{}, foreignPlans: map[rules.LaneID]*rules.Plan{},
	}
}

// Len counts the lanes of all partitions.
func (t *Table) Len() int { return len(t.All) + len(t.foreign) }

// Own returns a lane of this partition, or nil.
func (t *Table) Own(id rules.LaneID) *State { return t.byID[id] }

// Get is Own, but adds a lane that is missing.
func (t *Table) Get(id rules.LaneID) *State {
	h, ok := t.byID[id]
	if !ok {
		h = &State{Lane: &watcher.Lane{ID: id}, Index: len(t.All)}
		t.byID[id], t.All = h, append(t.All, h)
		if service := id.WithoutFeatureFlag(); service != id {
			t.flagsByService[service] = append(t.flagsByService[service], h)
		}
	}
	return h
}

// CompareIDs sorts by environment, service and feature flag.
func CompareIDs(a, b rules.LaneID) int {
	return cmp.Or(cmp.Compare(a.Environment, b.Environment), cmp.Compare(a.Service, b.Service), cmp.Compare(a.FeatureFlag, b.FeatureFlag))
}

// ExcludeReferencePeriods tells evidence that uses reference services when these were being
// deployed: changes in their metrics at that time may be their own doing. The result for an instant
// doesn't depend on when it is evaluated, so a restart changes nothing.
func (t *Table) ExcludeReferencePeriods(rule *evaluate.Progress) {
	for _, member := range rule.Members {
		borrower, borrows := judge.As[adapter.Borrower](member.Rule)
		if !borrows {
			continue
		}
		for _, service := range borrower.ReferenceServices() {
			borrower.SetUnusableReferencePeriods(service, t.unusableReferencePeriodsOfService(rules.LaneID{Environment: rule.Watch.Lane.Environment, Service: service}))
		}
	}
}

// unusableReferencePeriodsOfService returns the known deployments of a service, including its feature flags.
func (t *Table) unusableReferencePeriodsOfService(service rules.LaneID) (all rules.UnusableReferencePeriods) {
	lanes := t.flagsByService[service]
	if h := t.Own(service); h != nil {
		lanes = append([]*State{h}, lanes...)
	}
	for _, h := range lanes {
		all.PeriodsAffectedByOwnDeployments = append(all.PeriodsAffectedByOwnDeployments, h.PeriodsAffectedByOwnDeployments(evaluate.Never)...)
		all.BadVersionPeriods = append(all.BadVersionPeriods, h.BadVersionPeriods()...)
	}
	return all
}
