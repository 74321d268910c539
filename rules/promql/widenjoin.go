package promql

import (
	"errors"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// valueSeparator joins label values. Queries with a value that contains it are sent alone.
const valueSeparator = "\x1f"

// findJoinedSelector returns the selector of `… and on (…) info{version="$version"}`, also with unless, != or
// last_over_time, and the index of the version's slot.
func (w widener) findJoinedSelector(e *parser.BinaryExpr) (*parser.VectorSelector, int) {
	if e.Op != parser.LAND && e.Op != parser.LUNLESS || !e.VectorMatching.On {
		return nil, 0
	}
	right := withoutNewestFilter(e.RHS)
	if call, is := right.(*parser.Call); is && call.Func.Name == "last_over_time" {
		if matrix, is := call.Args[0].(*parser.MatrixSelector); is {
			right = matrix.VectorSelector
		}
	}
	if selector, is := right.(*parser.VectorSelector); is {
		for i, s := range w.slots {
			if s.role == joinedSlot && slices.ContainsFunc(selector.LabelMatchers, s.isIn) {
				return selector, i
			}
		}
	}
	return nil, 0
}

// withoutNewestFilter returns the x of `timestamp(x) == on (…) group_left () …`, which keeps the labels of x.
func withoutNewestFilter(expr parser.Expr) parser.Expr {
	e, is := expr.(*parser.BinaryExpr)
	if !is || e.Op != parser.EQLC || e.VectorMatching == nil || e.VectorMatching.Card != parser.CardManyToOne || len(e.VectorMatching.Include) > 0 {
		return expr
	}
	if call, is := e.LHS.(*parser.Call); is && call.Func.Name == "timestamp" {
		return call.Args[0]
	}
	return expr
}

var errUnsupportedJoin = errors.New("the join can't tell the services apart")

// widenVersionJoin replaces the version's matcher by a filter for pairs of keys and version. A list of versions
// would not do: the version of one service may be the previous version of another.
func (w widener) widenVersionJoin(e *parser.BinaryExpr, left keyStates, selector *parser.VectorSelector, joined int) error {
	version, shared := w.slots[joined].label, e.VectorMatching.MatchingLabels
	i := slices.IndexFunc(selector.LabelMatchers, w.slots[joined].isIn)
	filter := parser.ItemType(parser.LAND)
	if selector.LabelMatchers[i].Type == labels.MatchNotEqual {
		filter = parser.LUNLESS
	}
	selector.LabelMatchers = slices.Delete(selector.LabelMatchers, i, i+1)
	right, err := w.widenUnmixed(e.RHS)
	if err != nil {
		return err
	}
	if len(w.keys) == 0 || len(left) < len(w.keys) || slices.Contains(shared, model.MetricNameLabel) {
		return errUnsupportedJoin
	}
	var missing []string
	for _, key := range w.keys {
		switch {
		case slices.Contains(shared, key) && left[key] != keyOriginal:
			return errUnsupportedJoin
		case right[key] != keyAbsent:
			shared = includeLabel(shared, true, key)
		case !slices.Contains(shared, key):
			missing = append(missing, key)
		}
	}
	e.VectorMatching.MatchingLabels = slices.Concat(shared, missing)
	if len(missing) > 0 {
		// kube_pod_labels, for example, doesn't name the service. If two services share a pod, this fails,
		// and they are asked for separately.
		e.RHS = &parser.BinaryExpr{
			Op: parser.MUL, LHS: newGroup(e.RHS, includeLabel(shared, true, version)), RHS: newGroup(findCheapSuperset(e.LHS), e.VectorMatching.MatchingLabels),
			VectorMatching: &parser.VectorMatching{Card: parser.CardManyToOne, On: true, MatchingLabels: shared, Include: missing},
		}
	}
	e.RHS = filterByPairs(e.RHS, filter, append(slices.Clone(w.keys), version), newWideMarker(joined, true))
	return nil
}

func newGroup(expr parser.Expr, by []string) parser.Expr {
	return &parser.AggregateExpr{Op: parser.GROUP, Expr: expr, Grouping: by}
}

// filterByPairs keeps (and) or drops (unless) the series whose joined label values match the pattern.
func filterByPairs(expr parser.Expr, filter parser.ItemType, names []string, pattern string) parser.Expr {
	const pairLabel, matchLabel = reservedPrefix + "pair", reservedPrefix + "match"
	joined := newCall("label_join", expr, append([]string{pairLabel, valueSeparator}, names...)...)
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{
		Op: filter, LHS: newCall("label_replace", joined, matchLabel, "yes", pairLabel, pattern),
		RHS:            withConstantLabel(newCall("vector", &parser.NumberLiteral{Val: 1}), matchLabel, "yes"),
		VectorMatching: &parser.VectorMatching{Card: parser.CardManyToMany, On: true, MatchingLabels: []string{matchLabel}},
	}}
}

// findCheapSuperset returns a part of the expression that has all of its label sets, apart from the metric's name.
func findCheapSuperset(expr parser.Expr) parser.Expr {
	e, is := withoutParens(expr).(*parser.BinaryExpr)
	switch {
	case !is || e.LHS.Type() != parser.ValueTypeVector:
	case e.Op == parser.LOR:
		if left := findCheapSuperset(e.LHS); left.String() == findCheapSuperset(e.RHS).String() {
			return left
		}
	case e.Op.IsSetOperator(), matchesAllLabels(e) && (e.VectorMatching == nil || e.VectorMatching.Card == parser.CardOneToOne):
		return findCheapSuperset(e.LHS)
	}
	return expr
}
