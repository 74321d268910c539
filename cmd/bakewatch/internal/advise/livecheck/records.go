package livecheck

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

func (m *Monitor) loadRecords(ctx context.Context) error {
	if m.records != nil {
		return nil
	}
	stored, err := m.Store.LoadRecords(ctx)
	if err != nil {
		return err
	}
	m.records = map[string]*record{}
	for key, value := range stored {
		if r := (&record{}); json.Unmarshal(value, r) == nil { // otherwise the plan is checked again
			m.records[key] = r
		}
	}
	return nil
}

// recordOf returns an empty record if there is none.
func (m *Monitor) recordOf(key string) *record {
	if r := m.records[key]; r != nil {
		return r
	}
	return &record{}
}

// saveRecord keeps the record in memory in any case, so that a store that fails causes no more queries or messages.
func (m *Monitor) saveRecord(ctx context.Context, key string, r *record) error {
	m.records[key] = r
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return m.Store.SaveRecord(ctx, key, value)
}

// forgetRemovedPlans waits until a record is due, because a plan may be missing only during a reload. An owner's record
// says nothing from then on.
func (m *Monitor) forgetRemovedPlans(ctx context.Context, plans []rules.Plan) error {
	isCurrent := map[string]bool{}
	for _, plan := range plans {
		isCurrent[planKey(plan)] = true
	}
	for key, r := range m.records {
		if isCurrent[key] || m.Now().Before(r.DueAt) {
			continue
		}
		if err := m.Store.SaveRecord(ctx, key, nil); err != nil {
			return err
		}
		delete(m.records, key)
	}
	return nil
}

// HasFoundError reports whether the last check of this very plan found an error. It takes all records of a RecordStore.
func HasFoundError(stored map[string][]byte, plan rules.Plan) bool {
	var r record
	if json.Unmarshal(stored[planKey(plan)], &r) != nil || r.PlanHash != plan.Hash {
		return false
	}
	return slices.ContainsFunc(r.Mistakes, func(m storedMistake) bool { return strings.HasPrefix(m.ID, string(LevelError)+" ") })
}
