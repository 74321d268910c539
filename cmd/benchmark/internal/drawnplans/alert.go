package drawnplans

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// margin is the factor around the limit within which either result is right.
	margin = 1.1
	// worseFactor times the value of the target is worse, as in the default of worse_by.
	worseFactor = 1.25
	// levelWindow is the same for both versions, and long enough to say which did worse.
	levelWindow = 10 * minute
)

// alert has the values of the expression that the plan's author would have compared with the limit. NaN: there is none.
type alert struct {
	plan
	// version has one for each scrape from the deployment on. level is the same over levelWindow.
	version, level []float64
	// target is the old version's level at the deployment.
	target float64
}

func (p plan) expression(version string, window int) string {
	rate := func(metric, matcher string) string {
		return fmt.Sprintf(`rate(%s{version=%q%s}[%s])`, metric, version, matcher, duration(window))
	}
	if p.quantile > 0 {
		return fmt.Sprintf("histogram_quantile(%g, sum by (le) (%s))", p.quantile, rate("http_request_duration_seconds_bucket", ""))
	}
	return fmt.Sprintf("sum(%s) / sum(%s)", rate("http_requests_total", `,code=~"5.."`), rate("http_requests_total", ""))
}

func (p plan) runAlert(ctx context.Context, sampler *harness.Sampler) alert {
	run := func(expression string, until int) (values []float64) {
		query := []rules.Query{{PromQLTemplate: expression}}
		for _, result := range sampler.QueryRange(ctx, harness.TimeOf(0), harness.TimeOf(until), scrapeInterval*time.Second, query)[0] {
			value := math.NaN()
			if len(result.Samples) > 0 {
				value = result.Samples[0].Value
			}
			values = append(values, value)
		}
		return values
	}
	return alert{
		plan: p, version: run(p.expression(newVersion, p.window), watchLength),
		level: run(p.expression(newVersion, levelWindow), watchLength), target: run(p.expression(oldVersion, levelWindow), 0)[0],
	}
}

func (a alert) valueAt(second int) float64 { return a.version[second/scrapeInterval] }

// firedForTwoWindows returns when it first has, after the warm-up and within the bake, on a version that is worse than its target.
func (a alert) firedForTwoWindows() int {
	since := warmUp
	for at := warmUp; at <= bake; at += scrapeInterval {
		if fires := a.valueAt(at) > max(margin*a.max, worseFactor*a.target); !fires {
			since = at + scrapeInterval
		}
		if at-since >= 2*a.window {
			return at
		}
	}
	return harness.Never
}

// neverFires leaves out the time in which its window isn't full. No author means an alert on a version's first seconds.
func (a alert) neverFires() bool {
	for at := a.window; at <= watchLength; at += scrapeInterval {
		if a.valueAt(at) > a.max/margin {
			return false
		}
	}
	return true
}

// alwaysFires is true for a version that is above the limit for all of its bake.
func (a alert) alwaysFires() bool {
	for at := a.window; at <= bake; at += scrapeInterval {
		if a.valueAt(at) <= margin*a.max {
			return false
		}
	}
	return true
}
