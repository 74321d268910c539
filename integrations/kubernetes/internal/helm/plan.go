package helm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// ErrNotReleased means that the bad version came another way, such as `kubectl set image`.
var ErrNotReleased = errors.New("its newest revision doesn't have the bad version")

// ErrNoTarget means that only an upgrade leads back.
var ErrNoTarget = errors.New("no revision to roll back to")

// Plan is a rollback as Helm's records show it.
type Plan struct {
	Current, Target Revision
	between         []Revision // that were deployed
}

// findPlan takes the newest revision with the target that Helm has applied in full. It need not be the previous one.
func findPlan(history []Record, read func(number int) (Revision, error), isBad, isTarget func(Revision) bool) (p Plan, err error) {
	newest := history[0]
	if p.Current, err = read(newest.Number); err != nil {
		return p, err
	}
	if !isBad(p.Current) {
		return p, ErrNotReleased
	}
	if newest.Number == 1 {
		return p, fmt.Errorf("it has %w, because this is its first", ErrNoTarget)
	}
	for _, record := range history[1:] {
		if !record.wasDeployed() {
			continue
		}
		revision, err := read(record.Number)
		if err != nil {
			return p, err
		}
		if !isTarget(revision) {
			p.between = append(p.between, revision)
			continue
		}
		p.Target = revision
		return p, newest.checkHasEnded()
	}
	return p, fmt.Errorf("it has %w: none from %d on has deployed that version, and older ones may be pruned", ErrNoTarget, history[len(history)-1].Number)
}

// pair is one object in the current revision and in the target. It exists in at least one.
type pair struct{ current, target object }

func (p pair) either() object { return cmp.Or(p.target, p.current) }

func (p pair) differs() bool { return !p.current.equals(p.target) }

func pairObjects(current, target Revision) (pairs []pair) {
	unpaired := map[string]object{}
	for _, o := range current.objects {
		unpaired[o.key()] = o
	}
	for _, o := range target.objects {
		pairs = append(pairs, pair{unpaired[o.key()], o})
		delete(unpaired, o.key())
	}
	for _, o := range current.objects {
		if unpaired[o.key()].exists() {
			pairs = append(pairs, pair{current: o})
		}
	}
	return pairs
}

// Move is a workload whose pods a rollback replaces.
type Move struct{ From, To workload.Workload }

func (p pair) asMove() (Move, bool) {
	from, isThere := p.current.asWorkload()
	to, wasThere := p.target.asWorkload()
	return Move{from, to}, isThere && wasThere && from.Template().Hash() != to.Template().Hash()
}

// Moves lists the workloads that get another pod template.
func (p Plan) Moves() (moves []Move) {
	for _, pair := range pairObjects(p.Current, p.Target) {
		if move, ok := pair.asMove(); ok {
			moves = append(moves, move)
		}
	}
	return moves
}

// CronJobs names those that have changed since the target.
func (p Plan) CronJobs() (names []string) {
	for _, pair := range pairObjects(p.Current, p.Target) {
		if pair.either().isCronJob() && pair.differs() {
			names = append(names, pair.either().GetName())
		}
	}
	return names
}

// UpgradeHooks names the hooks that have run since the target. A rollback doesn't undo their work.
func (p Plan) UpgradeHooks() (names []string) {
	for _, revision := range append([]Revision{p.Current}, p.between...) {
		for _, h := range revision.hooks {
			if h.hasRun && h.runsOn("upgrade") && !slices.Contains(names, h.String()) {
				names = append(names, h.String())
			}
		}
	}
	return names
}

// RunsHooks reports whether the rollback itself runs any.
func (p Plan) RunsHooks() bool { return len(p.rollbackHooks()) > 0 }

// rollbackHooks are those of the target: Helm ignores those of the current revision.
func (p Plan) rollbackHooks() []hook {
	return slices.DeleteFunc(slices.Clone(p.Target.hooks), func(h hook) bool { return !h.runsOn("rollback") })
}
