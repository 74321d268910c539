package nats

import (
	"context"
	"errors"
	"fmt"
)

// Partitions are Bakewatches with their own plans on one NATS. They share the streams, so a lane keeps its history when
// it moves, and watch numbers are unique. Each has its own lease, facts, consumers and API subjects.

// ErrMixedPartitioning means that daemons with and without partitions are active on one NATS. Both would drive the
// same lanes.
var ErrMixedPartitioning = errors.New("daemons with and without partitioned = true in [nats] can't share a NATS")

// appendPartition returns the name as it is if there are no partitions.
func appendPartition(name, separator, partition string) string {
	if partition == "" {
		return name
	}
	return name + separator + partition
}

func partitionSubjectPrefix(partition string) string {
	if partition == "" {
		return ""
	}
	return partition + "."
}

func apiSubject(partition, method string) string {
	return apiSubjectPrefix + "." + partitionSubjectPrefix(partition) + method
}

// CheckPartitioningIsUniform returns ErrMixedPartitioning if a daemon of the other sort holds a lease. Call it while
// holding this one: of two daemons that start together, at least one then sees the other.
func (l *Lease) CheckPartitioningIsUniform(ctx context.Context) error {
	if l.ownRecordTemplate.EmbeddedServerID != "" {
		return nil
	}
	leases, err := l.factStore.ListFactsOfKind(ctx, FactKindLease)
	if err != nil {
		return err
	}
	for _, other := range leases {
		if (other.Key == leaseFactKey) != (l.key == leaseFactKey) {
			return fmt.Errorf("%w: stop the other daemon (lease %q) and its standbys first; if it has crashed, wait %s", ErrMixedPartitioning, other.Key, l.timing.TTL)
		}
	}
	return nil
}

// InheritFactsOnce copies the facts of a kind from the time before partitions, at a partition's first start.
func (f *FactStore) InheritFactsOnce(ctx context.Context, kind string) error {
	const doneKind = "inherited"
	if _, err := f.Get(ctx, doneKind, kind); !errors.Is(err, ErrFactNotFound) {
		return err
	}
	facts, err := f.sharedFacts().ListFactsOfKind(ctx, kind)
	if err != nil {
		return err
	}
	for _, fact := range facts {
		if err := f.Put(ctx, kind, fact.Key, fact.Value); err != nil {
			return err
		}
	}
	return f.Put(ctx, doneKind, kind, nil)
}
