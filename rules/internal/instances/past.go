package instances

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	pastStep = 30 * time.Minute
	// maxLearnedStart is the longest time down that may have been a start. A longer one was an outage.
	maxLearnedStart = 15 * time.Minute
)

// lesson is a request for the past, and what to do with its results.
type lesson struct {
	request rules.BaselineRequest
	learn   func(results [][]rules.QueryResult, bad []rules.TimeRange)
}

// past is what is usual for the service's instances.
type past struct {
	lessons           []lesson // still to learn
	longestStart      time.Duration
	restartsPerSecond float64
	sleeps            bool // all are often down, although they stay listed
	wasBadVersionLive bool // right before the deployment
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (p *past) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if len(p.lessons) == 0 {
		return rules.BaselineRequest{}, false
	}
	return p.lessons[0].request, true
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (p *past) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	p.lessons[0].learn(results, rules.PeriodsOfBadVersions(excluded))
	if p.lessons = p.lessons[1:]; len(p.lessons) == 0 {
		p.lessons = nil
	}
}

// surelyBefore is rounded, so that deployments of the same minute share their requests.
func surelyBefore(d rules.Deployment) time.Time {
	return d.OccurredAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(time.Minute)
}

// readBefore asks for the last instant that is surely before the deployment.
func (p *past) readBefore(d rules.Deployment, queries []rules.Query, learn func(time.Time, []rules.QueryResult)) {
	at := surelyBefore(d)
	p.lessons = append(p.lessons, lesson{rules.BaselineRequest{Queries: queries, From: at, To: at, Step: time.Minute}, func(results [][]rules.QueryResult, bad []rules.TimeRange) {
		p.wasBadVersionLive = rules.TimeRange{From: at, To: d.OccurredAt}.OverlapsAny(bad)
		learn(at, slices.Concat(results...))
	}})
}

// readPeriod asks for a number at every pastStep. It leaves out those whose span saw a bad version.
func (p *past) readPeriod(d rules.Deployment, query []rules.Query, period, span time.Duration, learn func([]float64)) {
	end := surelyBefore(d).Truncate(10 * time.Minute)
	request := rules.BaselineRequest{Queries: query, From: end.Add(pastStep - period), To: end, Step: pastStep}
	p.lessons = append(p.lessons, lesson{request, func(results [][]rules.QueryResult, bad []rules.TimeRange) {
		var values []float64
		for i, result := range results[0] {
			at := request.From.Add(time.Duration(i) * pastStep)
			if len(result.Samples) > 0 && !(rules.TimeRange{From: at.Add(-span), To: at}).OverlapsAny(bad) {
				values = append(values, sum(result))
			}
		}
		if len(values) > 0 {
			learn(values)
		}
	}})
}

// readStarts learns for how long a series of isUp was 0 in the last week, and then came up. One that flapped was in a crash loop.
func (p *past) readStarts(c *config, d rules.Deployment, isUp string) {
	const resolution, span = 30 * time.Second, pastStep + maxLearnedStart
	expr := fmt.Sprintf("max(count_over_time((%[1]s == 0)[%[2]s:%[3]s]) <= %[4]d and %[1]s > 0 and changes((%[1]s > bool 0)[%[2]s:%[3]s]) <= 4)",
		isUp, rules.Duration(span), rules.Duration(resolution), maxLearnedStart/resolution)
	p.readPeriod(d, c.queries(d, expr), 7*24*time.Hour, span, func(steps []float64) {
		p.longestStart = time.Duration(slices.Max(steps)) * resolution
	})
}

// learnRestarts caps the counts, so that deployments and an earlier crash loop don't become usual.
func (p *past) learnRestarts(counts []float64) {
	counts = padded(counts)
	slices.Sort(counts)
	most, total := 2+2*counts[(len(counts)-1)/2], 0.0
	for _, n := range counts {
		total += min(n, most)
	}
	p.restartsPerSecond = total / float64(len(counts)) / pastStep.Seconds()
}

// learnSleep takes the shares of the time in which no instance was up.
func (p *past) learnSleep(shares []float64) {
	total := 0.0
	for _, share := range shares {
		total += share
	}
	p.sleeps = total >= 0.2*float64(len(padded(shares)))
}

// padded adds calm periods to a short past, which shows no habit.
func padded(values []float64) []float64 {
	return append(values, make([]float64, max(0, 4-len(values)))...)
}

// timeToStart leaves room for a start that is somewhat slower than any before.
func (p *past) timeToStart(c *config) time.Duration {
	return max(c.patience, time.Duration(c.settings.WarmUpDuration), p.longestStart*5/4+c.interval)
}

// areUnusual reports whether the service has so many restarts in such a span less than once in 20,000 times.
func (p *past) areUnusual(restarts int, span time.Duration) bool {
	mean, n := p.restartsPerSecond*span.Seconds(), float64(restarts)
	logFactorial, _ := math.Lgamma(n + 1)
	return n > mean && math.Exp(n*math.Log(mean)-mean-logFactorial)/(1-mean/(n+1)) < 5e-5 // bounds the tail of Poisson's distribution
}
