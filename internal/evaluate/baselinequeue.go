package evaluate

import (
	"slices"
	"time"
)

// baselineQueue has the rules that wait for room in the cache. Rules with the same kind of request leave it together,
// so that the Sampler can merge their queries.
type baselineQueue struct {
	groups []*baselineRequestGroup // in order of arrival
	// openGroups still take rules. A group is closed when its first rule leaves, so that it can't hold up others for ever.
	openGroups map[baselineRequestKind]*baselineRequestGroup
}

type baselineRequestKind struct {
	firstTemplate string
	step          time.Duration
	instantCount  int // of all its queries
}

type baselineRequestGroup struct {
	kind  baselineRequestKind
	rules []*Progress
}

func (q *baselineQueue) add(f *Progress) {
	request := f.learning.Request
	kind := baselineRequestKind{step: request.Step, instantCount: f.weightOfQuery() * len(request.Queries)}
	if len(request.Queries) > 0 {
		kind.firstTemplate = request.Queries[0].PromQLTemplate
	}
	if q.openGroups == nil {
		q.openGroups = map[baselineRequestKind]*baselineRequestGroup{}
	}
	g := q.openGroups[kind]
	if g == nil {
		g = &baselineRequestGroup{kind: kind}
		q.groups, q.openGroups[kind] = append(q.groups, g), g
	}
	g.rules = append(g.rules, f)
}

// removeWhile removes rules from the front until take returns false, and reports whether the queue is empty then. It
// begins with a group only if isWorthBeginning accepts the instants of all its rules.
func (q *baselineQueue) removeWhile(isWorthBeginning func(instantCount int) bool, take func(*Progress) bool) (isEmpty bool) {
	for ; len(q.groups) > 0; q.groups = slices.Delete(q.groups, 0, 1) {
		if !isWorthBeginning(q.groups[0].kind.instantCount * len(q.groups[0].rules)) {
			return false
		}
		for g := q.groups[0]; len(g.rules) > 0; g.rules = g.rules[1:] {
			if !take(g.rules[0]) {
				return false
			}
			if q.openGroups[g.kind] == g {
				delete(q.openGroups, g.kind)
			}
		}
	}
	return true
}
