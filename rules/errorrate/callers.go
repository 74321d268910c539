package errorrate

import (
	"cmp"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// The results of an arm, after the three of counting.EventCounters.
const (
	failedAtCallers = 3 + iota
	failedWithoutVersion
	recentOfArm
	recentOfService
	answeredByArm
	answeredByService
	resultCount
)

// counts are the service's own, and the requests that failed in its callers' proxies.
type counts struct {
	counting.EventCounters
	callers      *promql.Selector // nil: there are none
	versionLabel string
	// recent is the time over which each version's share of the requests is measured.
	recent rules.Duration
}

func (c counts) buildExprs(arm promql.ComparisonArm, step rules.Duration) []promql.Expr {
	exprs := c.BuildExprs(arm, step)
	if c.callers == nil {
		return exprs
	}
	exprs = append(exprs, c.Scope.SeriesOfArm(c.callers, arm).SummedIncrease(step))
	switch none := (promql.Expr{Template: "vector(0)"}); {
	case c.versionLabel == "", c.callers.HasMatcherFor(c.versionLabel), arm.SelectsAllVersions && arm.TimeOffset == 0:
		return exprs
	case arm.SelectsAllVersions: // a control needs as many results as the version
		return append(exprs, none, none, none, none, none)
	}
	whole := promql.WholeServiceArm(arm.Deployment)
	served := func(a promql.ComparisonArm) promql.Expr {
		return promql.Expr{Template: c.Scope.SeriesOfArm(c.TotalSelector, a).AnyEstimatedIncreaseExpr(c.recent)}
	}
	own := served(arm)
	if !arm.IsPreviousVersion() {
		own.Template += " or vector(0)"
	}
	unknown := c.callers.WithDefaultRegexMatcher(c.versionLabel, "|unknown")
	return append(exprs, c.Scope.SeriesOfArm(unknown, whole).SummedIncrease(step), own, served(whole), c.answeredExpr(arm), c.answeredExpr(whole))
}

// answeredExpr has a result if callers recently had requests to the arm that didn't fail in their proxies.
func (c counts) answeredExpr(arm promql.ComparisonArm) promql.Expr {
	increase := func(s *promql.Selector) string { return c.Scope.SeriesOfArm(s, arm).OverTimeExpr("increase", c.recent) }
	return promql.Expr{Template: fmt.Sprintf("sum(%s unless %s) > 0", increase(c.callers.WithOnlyEqualMatchers()), increase(c.callers))}
}

// read returns the counts unless the plan selects the wrong series.
func (c counts) read(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
	if err := c.CheckMetrics(got); err != nil {
		return threshold.Observation{}, err
	}
	bad, total, _, err := threshold.ReadPartAndTotal(got, "errors", "requests")
	if c.callers == nil {
		return threshold.Observation{BadEvents: bad, TotalEvents: total}, err
	}
	hasSeries := len(got[2].Samples) > 0
	failed, errCallers := readFailedAtCallers(got, hasSeries)
	o := threshold.Observation{BadEvents: bad + failed, TotalEvents: total + failed}
	if failed > 0 {
		o.Note = "That includes requests that failed in the callers' proxies."
	}
	if !hasSeries && failed > 0 && len(got) == resultCount {
		err = nil
	}
	return o, cmp.Or(err, errCallers)
}

// readFailedAtCallers spreads failures without a version like the recent requests, so that they make no version look worse
// than another. If none has served for that long, they are the new one's.
func readFailedAtCallers(got []rules.QueryResult, hasSeries bool) (float64, error) {
	var n [resultCount]float64
	var has [resultCount]bool
	for i := failedAtCallers; i < min(len(got), resultCount); i++ {
		var err error
		if n[i], has[i], err = threshold.ReadCount(got[i], "callers' errors"); err != nil {
			return 0, err
		}
	}
	switch {
	case n[recentOfArm] == 0 && n[answeredByArm] > 0: // its good answers are only missing, so every request would seem to fail
		return 0, nil
	case hasSeries && n[recentOfService] > 0:
		return n[failedAtCallers] + math.Round(n[failedWithoutVersion]*min(1, n[recentOfArm]/n[recentOfService])), nil
	case has[recentOfArm] && n[recentOfService]+n[answeredByService] == 0:
		return n[failedAtCallers] + n[failedWithoutVersion], nil
	}
	return n[failedAtCallers], nil
}
