package draw

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
)

// platform is all that the daemon can ask: the metrics server, and the deployment tool behind the real runner of rollbacks.
// It answers from the world alone, so it can disagree with the daemon.
type platform struct {
	actions.RollbackRunner
	metrics *harness.Sampler
	telling telling
	now     func() int

	mu       sync.Mutex // rollbacks run beside the loop
	world    *liveWorld
	released []version // oldest first
	current  version   // what the tool was told to run last
	// restored has the version that each rollback brought back, by its key.
	restored map[string]string
	mishap   mishap
}

// mishap is what goes wrong with a rollback. Its executor reports success all the same.
type mishap struct {
	// gap is how long no instance serves before those of the target do.
	gap int
	// failing is the share of the target's requests that fail, as after a migration.
	failing float64
	// hangs is how much longer than the rollout the executor runs.
	hangs int
}

func newPlatform(d Days, t telling) *platform {
	first := version{name: oldVersion, intent: feature}
	p := &platform{telling: t, world: newLiveWorld(d), released: []version{first}, current: first, restored: map[string]string{}}
	p.FindExecutorFactoryByName = func(string) (actions.ExecutorFactory, bool) { return p, true }
	p.world.labels = map[string]string{oldVersion: t.label.spell(oldVersion, t.naming.spell(oldVersion).label)}
	for _, v := range d.versions {
		p.world.labels[v.name] = t.label.spell(v.name, t.naming.spell(v.name).label)
	}
	p.world.playUntil(0)
	p.metrics = harness.NewSampler(p.world.store, 0) // later samples don't exist yet
	return p
}

// deploy returns the events that a tool would send.
func (p *platform) deploy(v version) (events []rules.Deployment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.world.release(v, p.now())
	events, p.world.events = p.world.events, nil
	p.released = append(p.released, v)
	p.current = v
	clear(p.restored)
	return events
}

// revert goes back as a platform does by itself, without an event.
func (p *platform) revert(to version) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = to
	p.world.rollBack(to, p.now(), twist{})
}

// addBeside starts one instance of a version, and leaves the others running.
func (p *platform) addBeside(v version) *instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.released = append(p.released, v)
	p.current = v
	p.world.announce(watched, rules.DeploymentFinished, p.now())
	return p.world.addInstance(watched, v.name, p.now()+tick, p.world.service.startTime)
}

func (m mishap) apply(w *liveWorld, target version, now int) {
	if m.failing > 0 {
		w.harm(watched, span{now, forever}, trouble{failing: m.failing}, func(f *flow) bool { return f.version == target.name })
	}
	if m.gap == 0 {
		return
	}
	for _, i := range w.rollout.fresh {
		i.down[0].until += m.gap
		i.routed.from += m.gap
	}
}

// NewExecutor implements actions.ExecutorFactory. The executor learns only what to deploy.
func (p *platform) NewExecutor(_ map[string]any, s actions.RollbackSubject) (actions.Executor, error) {
	return deployer{p, s.TargetVersion}, nil
}

type deployer struct {
	*platform
	wanted string
}

func (deployer) IsIdempotent() bool { return true }

func (d deployer) Rollback(_ context.Context, key string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.restored[key] != "" {
		return nil
	}
	i := slices.IndexFunc(d.released, func(v version) bool {
		names := d.telling.naming.spell(v.name)
		return d.wanted == names.announced || d.wanted == names.other
	})
	if i < 0 {
		return actions.MarkErrorPermanent(fmt.Errorf("there is no version %q", d.wanted))
	}
	d.current = d.released[i]
	d.restored[key] = d.current.name
	d.world.rollBack(d.current, d.now(), twist{})
	d.mishap.apply(d.world, d.current, d.now())
	return nil
}

func (d deployer) LiveVersion(context.Context) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	names := d.telling.naming.spell(d.current.name)
	switch d.telling.live {
	case liveAsAnnounced:
		return names.announced, nil
	case liveInOtherSpelling:
		return names.other, nil
	case liveAsLabel:
		return names.label, nil
	case liveAsDigest:
		return d.telling.naming.digestOf(d.current.name), nil
	case liveWithoutAnswer:
		return "", actions.ErrLiveVersionUnknowable
	default:
		return "", actions.ErrLiveVersionNotConfigured
	}
}

// QueryInstant implements rules.Sampler.
func (p *platform) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	results := p.metrics.QueryInstant(ctx, at, queries)
	p.disturb(results)
	return results
}

// QueryRange implements rules.Sampler.
func (p *platform) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	results := p.metrics.QueryRange(ctx, from, to, step, queries)
	for _, ofQuery := range results {
		p.disturb(ofQuery)
	}
	return results
}

// disturb fails as the daemon's client does. An answer with a warning lacks half of its series.
func (p *platform) disturb(results []rules.QueryResult) {
	outage := p.telling.outage
	if !outage.has(p.now()) {
		return
	}
	for i, r := range results {
		switch {
		case r.Err != nil: // it was never sent
		case outage.reason == rules.QueryResultPartial:
			results[i] = partial.Hide(r.Samples[len(r.Samples)/2:], partial.NewError("a store is down"))
		default:
			results[i] = rules.QueryResult{Err: rules.NewQueryError(outage.reason, "the server is in trouble")}
		}
	}
}
