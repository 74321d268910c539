package derive

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// Store is shared by the replicas of one partition.
type Store interface {
	ListFactsOfKind(ctx context.Context, kind string) ([]nats.Fact, error)
	Put(ctx context.Context, kind, key string, value []byte) error
	Delete(ctx context.Context, kind, key string) error
}

const (
	factKind      = "workload"
	saveInterval  = 2 * time.Second
	retryInterval = 30 * time.Second // of a survey, and of a standby's reading
)

// Run surveys and stores the workloads on the active replica, and reads them on a standby, until ctx ends.
func (d *Deriver) Run(ctx context.Context) error {
	var readAt, surveyedAt time.Time
	for ticks := time.Tick(saveInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		var err error
		if isActive, pause := d.readState(); isActive {
			if err = d.save(ctx); time.Since(surveyedAt) > pause {
				d.SurveyAll(ctx)
				surveyedAt = time.Now()
			}
		} else if time.Since(readAt) > retryInterval {
			readAt, err = time.Now(), d.Restore(ctx)
		}
		if err != nil && ctx.Err() == nil {
			d.Log.Warn("can't share the workloads with other replicas; retrying", "err", err)
		}
	}
}

func (d *Deriver) readState() (isActive bool, surveyPause time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.surveyedAt.IsZero() || len(d.surveyErrs) > 0 {
		return d.isActive, retryInterval
	}
	return d.isActive, surveyInterval
}

// StandBy is called when this replica no longer follows the clusters.
func (d *Deriver) StandBy() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isActive, d.surveyErrs, d.surveyedAt = false, nil, time.Time{}
}

// Restore derives the plans of the stored workloads, unless this replica knows better.
func (d *Deriver) Restore(ctx context.Context) error {
	d.mu.Lock()
	isUsed := d.files.DaemonConfig.DerivesPlans("")
	d.mu.Unlock()
	if !isUsed {
		return nil
	}
	facts, err := d.Store.ListFactsOfKind(ctx, factKind)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil || d.isActive {
		return err
	}
	entries, stored := map[key]*entry{}, map[key]record{}
	for _, fact := range facts {
		var r record
		if json.Unmarshal(fact.Value, &r) != nil {
			continue // the cluster will tell
		}
		k := key{r.Source, r.ID}
		if stored[k] = r; d.files.DaemonConfig.DerivesPlans(r.Source) {
			entries[k] = cmp.Or(d.entries[k], &entry{})
			entries[k].record = r
		}
	}
	d.entries, d.stored = entries, stored
	d.derive()
	return nil
}

// save holds no lock while it writes, so rollouts don't wait for it.
func (d *Deriver) save(ctx context.Context) (failed error) {
	changes, stored := d.listChanges()
	for k, r := range changes {
		var err error
		if r.Name == "" {
			err = d.Store.Delete(ctx, factKind, k.source+" "+k.String())
		} else {
			value, _ := json.Marshal(r) // it has only text and numbers
			err = d.Store.Put(ctx, factKind, k.source+" "+k.String(), value)
		}
		if failed = err; err != nil {
			break // the next try has another order
		}
		stored[k] = r
	}
	maps.DeleteFunc(stored, func(_ key, r record) bool { return r.Name == "" })
	return failed
}

// listChanges has a zero record for each workload that is gone. Only save may use stored.
func (d *Deriver) listChanges() (changes, stored map[key]record) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if changes = map[key]record{}; d.stored == nil {
		d.stored = map[key]record{}
	}
	for k := range d.stored {
		if d.entries[k] == nil {
			changes[k] = record{}
		}
	}
	for k, e := range d.entries {
		if !reflect.DeepEqual(e.record, d.stored[k]) {
			changes[k] = e.record
		}
	}
	return changes, d.stored
}
