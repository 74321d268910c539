package ownsigns

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// jobLabels tell the jobs of one counter apart.
var jobLabels = []string{
	"name", "task", "task_name", "task_type", "job_name", "job_type", "job_class", "exported_job", "cron", "worker", "class", "kind", "type", "code_function",
	"queue", "messaging_destination_name", "messaging_source_name",
}

// jobCounter is a counter of failures, and the series that show when its service was scraped.
type jobCounter struct {
	counter
	failures *promql.Selector
	presence []*promql.Selector
	// runs add up to all of them; none: they are unknown.
	runs []*promql.Selector
	// isJudged means that looks judge its sum already.
	isJudged bool
}

// FindFailingJobs returns the periodic jobs that have failed at every run since the deployment, by the errors of the plan's rules
// and the service's own counters. It leaves out what can't be read: each look reads from the deployment on, so the next makes up for it.
func FindFailingJobs(c Config, until time.Time, query QueryFunc) (signs []Sign) {
	scope, err := promql.NewSeriesScope(c.Plan.SeriesSelection)
	if err != nil {
		return nil
	}
	s := server{scope: scope, prometheus: c.Plan.PrometheusName, deployment: c.Deployment, query: query}
	for _, of := range slices.Concat(s.listJudgedErrors(c.Plan), s.listOwnErrors(c.Plan, until)) {
		signs = append(signs, s.findFailingJobs(of, until, c.Periods)...)
	}
	return signs
}

func (s server) listJudgedErrors(plan *rules.Plan) (all []jobCounter) {
	for _, spec := range plan.Rules {
		var o struct {
			Errors, Requests      string
			RequestsExcludeErrors bool `json:"requests_exclude_errors"`
		}
		_ = json.Unmarshal(spec.Options, &o) // building the rule reports the error
		failures, errFailures := promql.ParseSelector(o.Errors)
		requests, errRequests := promql.ParseSelector(o.Requests)
		if spec.Kind != "error-rate" || spec.EnforcementMode == rules.ModeShadow || cmp.Or(errFailures, errRequests) != nil {
			continue
		}
		if spec.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection {
			failures, requests = s.ofAllVersions(failures), s.ofAllVersions(requests)
		}
		runs := []*promql.Selector{requests}
		if o.RequestsExcludeErrors {
			runs = append(runs, failures)
		}
		all = append(all, jobCounter{counter: counter{metric: failures.MetricName()}, failures: failures, presence: runs, runs: runs, isJudged: true})
	}
	return all
}

func (s server) ofAllVersions(selector *promql.Selector) *promql.Selector {
	all, _ := s.scope.SeriesOfArm(selector, promql.WholeServiceArm(s.deployment)).Parts()
	return all
}

// listOwnErrors returns those that have counted anything, the lowest first, because a job adds few.
func (s server) listOwnErrors(plan *rules.Plan, at time.Time) (all []jobCounter) {
	service, _, err := selectService(plan)
	if err != nil { // the plan has switched them off
		return nil
	}
	s.service = service
	results, err := s.read(grid{at, weekStep, 1}, sumByCounter(s.selectCounters("")+" > 0"))
	if err != nil {
		return nil
	}
	judged, _ := listJudged(plan)
	totals := newTable(grid{at, weekStep, 1})
	for _, sample := range results[0].Samples {
		if metric := sample.Labels[nameLabel]; !slices.Contains(judged, metric) {
			totals.add(classify(metric, sample.Labels), 0, sample.Value)
		}
	}
	failing := totals.listFailures()
	slices.SortStableFunc(failing, func(a, b counter) int { return cmp.Compare(totals.total(a).Sum, totals.total(b).Sum) })
	presence := []*promql.Selector{service.WithMetricName("up"), service.WithMetricName("target_info")}
	for _, c := range failing[:min(len(failing), maxFamily)] {
		one := jobCounter{counter: c, failures: c.within(service), presence: presence}
		if c.label != "" && !slices.Contains(levelLabels, c.label) {
			one.runs = []*promql.Selector{service.WithMetricName(c.metric)}
		}
		all = append(all, one)
	}
	return all
}

// findFailingJobs reads more only while a job is left, so that a healthy service costs one query.
func (s server) findFailingJobs(of jobCounter, until time.Time, marks picture.Periods) (signs []Sign) {
	deployedAt := s.deployment.OccurredAt
	hours := grid{until, weekStep, int(until.Sub(deployedAt) / weekStep)}
	failures, err := s.readJobs(of.counter, hours, of.failures)
	maps.DeleteFunc(failures, func(name string, rows jobRows) bool {
		isSum := of.isJudged && name == of.String()
		return !rows.recurs() || isSum && rows.findPace() == 0
	})
	if err != nil || len(failures) == 0 {
		return nil
	}
	runs, err := s.readJobs(of.counter, hours, of.runs...)
	maps.DeleteFunc(failures, func(name string, rows jobRows) bool { return describeFailures(rows, runs[name].sum()) == "" })
	if err != nil || len(failures) == 0 {
		return nil
	}
	day := grid{deployedAt.Add(-rules.MaxDeployAnnouncementDelay).Truncate(weekStep), weekStep, int(picture.Day / weekStep)}
	earlier, errEarlier := s.readJobs(of.counter, day, of.failures)
	usualRows, errUsual := s.listUsualRows(of, day, marks)
	if cmp.Or(errEarlier, errUsual) != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(failures)) {
		now, before := failures[name], earlier[name].pick(usualRows)
		if now.isNewSince(before) {
			text := fmt.Sprintf("%s has counted %s since the release. In %s before it, it counted %s. A periodic job may be broken.",
				name, describeFailures(now, runs[name].sum()), durationOf(len(before)), quantity.FormatNumber(before.sum()))
			signs = append(signs, Sign{Counter: name, Text: text})
		}
	}
	return signs
}

// readJobs adds the selectors up. It counts a series' first value too, because libraries create it with the first failure.
func (s server) readJobs(of counter, rows grid, selectors ...*promql.Selector) (map[string]jobRows, error) {
	byName := map[string]jobRows{}
	for _, selector := range selectors {
		results, err := s.read(rows, fmt.Sprintf("sum by (%s) (%[2]s - %[2]s offset %s >= 0 or %[2]s) > 0", strings.Join(jobLabels, ", "), selector, rules.Duration(rows.step)))
		if err != nil {
			return nil, err
		}
		for row, result := range results {
			for _, sample := range result.Samples {
				name := of.nameJob(sample.Labels)
				if byName[name] == nil {
					byName[name] = make(jobRows, len(results))
				}
				byName[name][row] += sample.Value
			}
		}
	}
	return byName, nil
}

// listUsualRows returns those in which a healthy version was scraped.
func (s server) listUsualRows(of jobCounter, rows grid, marks picture.Periods) (usual []int, _ error) {
	var counts []string
	for _, selector := range of.presence {
		counts = append(counts, "count("+selector.String()+")")
	}
	results, err := s.read(rows, strings.Join(counts, " or "))
	for row, result := range results {
		if len(result.Samples) > 0 && marks.Mark(rows.endOf(row), rows.step).IsHealthy() {
			usual = append(usual, row)
		}
	}
	return usual, err
}

// nameJob returns text such as runs_total{result="error"} for task="backup".
func (c counter) nameJob(series map[string]string) string {
	var named []string
	for _, label := range jobLabels {
		if value := series[label]; value != "" && label != c.label && isShowable(value) {
			named = append(named, labels.MustNewMatcher(labels.MatchEqual, label, value).String())
		}
	}
	if named == nil {
		return c.String()
	}
	return c.String() + " for " + strings.Join(named, ", ")
}
