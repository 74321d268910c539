package month

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// parse returns nil for a query that isn't valid.
func (m *Metrics) parse(query string) parser.Expr {
	if known, isKnown := m.parsed.Load(query); isKnown {
		return known.(parser.Expr)
	}
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(query)
	if err != nil {
		return nil
	}
	m.parsed.Store(query, expr)
	return expr
}

// answer knows just enough PromQL to read counters as they stand. All else has no result. A real engine would need the
// samples of a month.
func (f fleet) answer(expr parser.Expr) []series {
	switch e := expr.(type) {
	case *parser.VectorSelector:
		return slices.DeleteFunc(f.export(e.Name), func(s series) bool { return !f.matches(s, e.LabelMatchers) })
	case *parser.MatrixSelector:
		return f.answer(e.VectorSelector)
	case *parser.ParenExpr:
		return f.answer(e.Expr)
	case *parser.AggregateExpr:
		return aggregate(e, f.answer(e.Expr))
	case *parser.Call:
		return f.call(e)
	case *parser.BinaryExpr:
		return f.combine(e)
	}
	return nil
}

// matches ignores the labels that only select the service.
func (f fleet) matches(s series, all []*labels.Matcher) bool {
	return !slices.ContainsFunc(all, func(m *labels.Matcher) bool {
		value, exists := s.labels[m.Name]
		if value == f.placeholders["version"] {
			value = "$version"
		}
		return exists && !m.Matches(value)
	})
}

func (f fleet) call(e *parser.Call) (all []series) {
	if len(e.Args) == 0 {
		return nil
	}
	for _, s := range f.answer(e.Args[0]) {
		switch e.Func.Name {
		case "last_over_time", "count_over_time":
		case "timestamp":
			s.value = func(age time.Duration) float64 { return float64(f.deployedAt.Add(age).Unix()) }
		case "label_replace":
			s = s.with(e.Args[1].(*parser.StringLiteral).Val, e.Args[2].(*parser.StringLiteral).Val)
		default:
			return nil
		}
		all = append(all, s)
	}
	return all
}

func (f fleet) combine(e *parser.BinaryExpr) []series {
	left, right := f.answer(e.LHS), f.answer(e.RHS)
	switch e.Op {
	case parser.MUL: // by 1
		return right
	case parser.LAND:
		return slices.DeleteFunc(left, func(s series) bool { return s.indexIn(right) < 0 })
	case parser.LOR:
		return append(left, slices.DeleteFunc(right, func(s series) bool { return s.indexIn(left) >= 0 })...)
	}
	return nil
}

func (s series) indexIn(all []series) int {
	return slices.IndexFunc(all, func(other series) bool { return maps.Equal(s.labels, other.labels) })
}

func aggregate(e *parser.AggregateExpr, all []series) (groups []series) {
	if e.Op == parser.TOPK {
		return all
	}
	for _, s := range all {
		s.labels = maps.Clone(s.labels)
		maps.DeleteFunc(s.labels, func(name, _ string) bool { return !slices.Contains(e.Grouping, name) })
		if e.Op == parser.COUNT {
			s.value = alwaysOne
		}
		switch i := s.indexIn(groups); {
		case i < 0:
			groups = append(groups, s)
		case e.Op != parser.MAX: // that is only asked of equal values
			groups[i] = s.plus(groups[i])
		}
	}
	return groups
}

func (s series) plus(other series) series {
	return series{labels: s.labels, since: min(s.since, other.since), value: func(age time.Duration) (sum float64) {
		for _, one := range []series{s, other} {
			if age > one.since {
				sum += one.value(age)
			}
		}
		return sum
	}}
}
