package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	maxConcurrentClaimWrites = 32
	// eventClaimTTL is as long as the stream keeps events for a partition that is down.
	eventClaimTTL = 7 * 24 * time.Hour
)

// ClaimRegistry says which partition owns a lane. Each service has one fact with its claims, which is changed by
// compare-and-set. Claims don't expire: the events of a partition that is down wait for it.
type ClaimRegistry struct {
	facts     *FactStore
	partition string

	mu              sync.RWMutex
	claimsByService map[string]claimRecord // as last seen
	changeCount     uint64
}

// NewClaimRegistry reads all claims. Call FollowClaims to keep them current.
func NewClaimRegistry(ctx context.Context, c *link.Conn) (*ClaimRegistry, error) {
	facts, err := OpenFacts(ctx, c)
	if err != nil {
		return nil, err
	}
	r := &ClaimRegistry{facts: facts.sharedFacts(), partition: c.Partition, claimsByService: map[string]claimRecord{}}
	return r, r.ReadAllClaims(ctx)
}

// ReadAllClaims catches up with the server.
func (r *ClaimRegistry) ReadAllClaims(ctx context.Context) error {
	all, err := r.facts.ListFactsOfKind(ctx, factKindClaims)
	for _, fact := range all {
		r.rememberClaims(fact)
	}
	return err
}

// FollowClaims runs until ctx ends.
func (r *ClaimRegistry) FollowClaims(ctx context.Context) error {
	return r.facts.FollowFactsOfKind(ctx, factKindClaims, func(fact Fact) { r.rememberClaims(fact) })
}

func (r *ClaimRegistry) rememberClaims(fact Fact) (record claimRecord) {
	record.seq = fact.Seq
	if err := json.Unmarshal(fact.Value, &record); err != nil { // the partitions write them again
		r.facts.log.Warn("skipping unreadable claims", slog.String("service", fact.Key), slog.Any("error", err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if fact.Seq > r.claimsByService[fact.Key].seq {
		r.claimsByService[fact.Key] = record
		r.changeCount++
	}
	return record
}

// ClaimLane returns who owns the lane according to the server, or "". First it adds claims on these
// environments of the lane's service.
func (r *ClaimRegistry) ClaimLane(ctx context.Context, lane rules.LaneID, environments []string) (string, error) {
	record, err := r.updateClaims(ctx, lane.Service, WantedService{Environments: environments}, true)
	return record.Claims.ownerOf(lane.Environment), err
}

// AddClaims claims these services.
func (r *ClaimRegistry) AddClaims(ctx context.Context, wanted map[string]WantedService) error {
	return r.updateAllClaims(ctx, wanted, true)
}

// ReplaceClaims is like AddClaims, and releases all other claims of this partition.
func (r *ClaimRegistry) ReplaceClaims(ctx context.Context, wanted map[string]WantedService) error {
	return r.updateAllClaims(ctx, wanted, false)
}

// ReplaceClaimsOf is ReplaceClaims for one service.
func (r *ClaimRegistry) ReplaceClaimsOf(ctx context.Context, service string, wanted WantedService) error {
	_, err := r.updateClaims(ctx, service, wanted, false)
	return err
}

// FindSuccessor returns who would own the lane if this partition released it, or "".
func (r *ClaimRegistry) FindSuccessor(ctx context.Context, lane rules.LaneID) (string, error) {
	record, err := r.updateClaims(ctx, lane.Service, WantedService{}, true)
	return record.Claims.withEnvironments(r.partition, nil).ownerOf(lane.Environment), err
}

func (r *ClaimRegistry) updateAllClaims(ctx context.Context, wanted map[string]WantedService, keepsOthers bool) error {
	var writes errgroup.Group
	writes.SetLimit(maxConcurrentClaimWrites)
	for _, service := range r.listServicesToUpdate(wanted) {
		writes.Go(func() error {
			_, err := r.updateClaims(ctx, service, wanted[service], keepsOthers)
			return err
		})
	}
	return writes.Wait()
}

func (r *ClaimRegistry) listServicesToUpdate(wanted map[string]WantedService) (services []string) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for service, have := range r.claimsByService {
		if _, isChanged := have.withWantedService(r.partition, wanted[service]); isChanged {
			services = append(services, service)
		}
	}
	for service := range wanted {
		if _, isKnown := r.claimsByService[service]; !isKnown {
			services = append(services, service)
		}
	}
	return services
}

func (r *ClaimRegistry) updateClaims(ctx context.Context, service string, wanted WantedService, keepsOthers bool) (claimRecord, error) {
	for {
		var have claimRecord
		fact, err := r.facts.Get(ctx, factKindClaims, service)
		if err == nil {
			have = r.rememberClaims(fact)
		} else if !errors.Is(err, ErrFactNotFound) {
			return have, err
		}
		all := wanted
		if keepsOthers {
			all.Environments = append(have.Claims.environmentsOf(r.partition), wanted.Environments...)
			if all.Aliases == nil {
				all.Aliases = have.AliasesByPartition[r.partition]
			}
		}
		next, isChanged := have.withWantedService(r.partition, all)
		if !isChanged {
			return have, nil
		}
		value, _ := json.Marshal(next) // strings never fail
		seq, err := r.facts.putIfUnchanged(ctx, Fact{Kind: factKindClaims, Key: service, Value: value, Seq: fact.Seq}, 0)
		if err == nil {
			return r.rememberClaims(Fact{Key: service, Value: value, Seq: seq}), nil
		}
		if !wire.IsConflict(err) {
			return have, fmt.Errorf("claim %s: %w", service, err)
		}
	}
}

// ClaimEvent reports whether this partition was the first to ask for the event. It is for events that belong to no
// partition. The answer is the same if the event is delivered again.
func (r *ClaimRegistry) ClaimEvent(ctx context.Context, in wire.Message) (bool, error) {
	key := fmt.Sprintf("%d-%d", in.Seq, in.StoredAt.UnixNano()) // a new stream counts from 1 again
	_, err := r.facts.putIfUnchanged(ctx, Fact{Kind: factKindEventClaim, Key: key, Value: []byte(r.partition)}, eventClaimTTL)
	if !wire.IsConflict(err) {
		return err == nil, err
	}
	first, err := r.facts.Get(ctx, factKindEventClaim, key)
	return string(first.Value) == r.partition, err
}
