package instances

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// minRequests is the least that shows anything.
const minRequests = 10

// witness is a proxy or mesh that sees the service from outside. A nil one sees nothing.
type witness struct {
	queries                   []rules.Query
	window                    counting.Window
	requests, failed, counted float64 // in the window; the instances have counted the last
}

func unscoped(s *promql.Selector) promql.Series {
	return promql.SeriesScope{}.SeriesOfArm(s, promql.ComparisonArm{SelectsAllVersions: true})
}

func (c *config) busiestProxyQueries(d rules.Deployment) []rules.Query {
	var templates []string
	for _, p := range c.proxies {
		templates = append(templates, unscoped(p.requests).EstimatedIncreaseExpr("", rules.Duration(10*time.Minute), 0))
	}
	return c.queries(d, templates...)
}

// chooseWitness reads the results of busiestProxyQueries.
func (c *config) chooseWitness(d rules.Deployment, got []rules.QueryResult) (w *witness) {
	most, step := 0.0, c.settings.EvaluationInterval
	for i, p := range c.proxies {
		if requests := sum(got[i]); requests > most {
			most, w = requests, &witness{queries: c.scope.BuildQueries(c.settings.PrometheusName, d, unscoped(p.requests).SummedIncrease(step), unscoped(p.errors).SummedIncrease(step))}
		}
	}
	return w
}

func (w *witness) add(at time.Time, span time.Duration, got []rules.QueryResult, counted float64) {
	if w == nil || len(got) < len(w.queries) {
		return
	}
	got = got[len(got)-len(w.queries):]
	w.window.Add(at, rules.Duration(span), sum(got[0]), sum(got[1]), counted)
	w.requests, w.failed, w.counted = 0, 0, 0
	var row [3]float64
	w.window.ForEachRow(row[:], func() { w.requests, w.failed, w.counted = w.requests+row[0], w.failed+row[1], w.counted+row[2] })
}

// seesUnscrapedWork reports whether more requests succeed than the instances that are up have counted.
func (w *witness) seesUnscrapedWork() bool {
	return w != nil && w.failed <= w.requests/10 && w.requests-w.failed >= minRequests+1.05*w.counted
}

// describeHarm returns "" unless most requests fail.
func (w *witness) describeHarm() string {
	if w == nil || w.failed < max(minRequests, w.requests/2) {
		return ""
	}
	return fmt.Sprintf("At the proxy, %s of %s requests fail.", quantity.FormatNumber(w.failed), quantity.FormatNumber(w.requests))
}
