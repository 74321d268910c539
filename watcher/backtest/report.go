package backtest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Report sums up a replay.
type Report struct {
	Period   rules.TimeRange `json:"period"`
	Headline string          `json:"headline"`
	Tally
	Pages       int         `json:"pages"`
	Rollbacks   int         `json:"rollbacks"`
	Rules       []RuleTally `json:"rules"`
	Deployments []Result    `json:"deployments"`
	Notes       []string    `json:"notes,omitempty"`
	// Services are those that were searched for deployments, whether or not they had any.
	Services []string `json:"services,omitempty"`
	// Overview comes before all other sections.
	Overview []Section `json:"overview,omitempty"`
	// Pretended has the results of Pretend, which no other figure counts.
	Pretended []OwnRate `json:"pretended,omitempty"`
	// Alternative is the same replay with other settings; nil: there is none.
	Alternative *Alternative `json:"alternative,omitempty"`
}

// Alternative is a replay with changed plans.
type Alternative struct {
	Settings []string `json:"set"`
	// Changes has a sentence for each deployment that would have been handled differently.
	Changes []string `json:"changes"`
	Report
}

// Tally counts deployments by their grade.
type Tally struct {
	Caught      int `json:"caught"`
	Missed      int `json:"missed"`
	FalseAlarms int `json:"false"`
	Healthy     int `json:"healthy"`
	Unclear     int `json:"unclear"`
}

// TallyGrades counts the results.
func TallyGrades(results []Result) (t Tally) {
	counters := map[Grade]*int{GradeCaught: &t.Caught, GradeMissed: &t.Missed, GradeFalseAlarm: &t.FalseAlarms, GradeHealthy: &t.Healthy, GradeUnclear: &t.Unclear}
	for _, result := range results {
		*counters[result.Grade]++
	}
	return t
}

// String returns a line for scripts.
func (t Tally) String() string {
	return fmt.Sprintf("replay: caught=%d missed=%d false=%d healthy=%d unclear=%d", t.Caught, t.Missed, t.FalseAlarms, t.Healthy, t.Unclear)
}

// RuleTally counts what the rules of one name did, in all services. Found and Missed count bad deployments, also
// those that are another rule's business.
type RuleTally struct {
	Name                string         `json:"rule"`
	Found               int            `json:"found"`
	Missed              int            `json:"missed"`
	FalseAlarms         int            `json:"false"`
	Healthy             int            `json:"healthy"`
	MedianDetectionTime rules.Duration `json:"detection,omitempty"`
	IsReady             bool           `json:"ready"` // for mode = "enforce"
	// Exceptions are services in which it blamed a healthy version, or never had enough data.
	Exceptions []string `json:"except,omitempty"`
	Proposal   string   `json:"proposal"`
}

// A rule is ready to be enforced if it judged so many deployments that weren't bad, and blamed at most this share.
const minDeploymentsToEnforce, maxFalseAlarmShareToEnforce = 20, 0.01

// NewReport sums up the results of a period.
func NewReport(period rules.TimeRange, results []Result, notes []string) Report {
	r := Report{Period: period, Deployments: append([]Result{}, results...), Notes: notes, Rules: []RuleTally{}, Tally: TallyGrades(results)}
	ruleNames := map[string]bool{}
	for _, result := range results {
		for name := range result.rules {
			ruleNames[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ruleNames)) {
		r.Rules = append(r.Rules, tallyRule(name, results))
	}
	r.countPagesAndRollbacks()
	r.Headline = r.describeTally()
	return r
}

func tallyRule(name string, results []Result) RuleTally {
	t := RuleTally{Name: name}
	var detectionTimes []time.Duration
	isProvenIn, hasFalseAlarmIn := map[string]bool{}, map[string]bool{}
	for _, r := range results {
		coverage := r.rules[name]
		if coverage == nil {
			continue
		}
		isProven := false
		switch breachedAt, isBreached := r.BreachedAtByRule[name]; {
		case r.IsBad && isBreached:
			t.Found, isProven, detectionTimes = t.Found+1, true, append(detectionTimes, breachedAt.Sub(r.DeployedAt))
		case r.Grade == GradeCaught, r.Grade == GradeMissed:
			t.Missed++
		case isBreached:
			t.FalseAlarms, hasFalseAlarmIn[r.Service] = t.FalseAlarms+1, true
		case r.Grade == GradeHealthy && coverage.hadData && coverage.gap.reason == "":
			t.Healthy, isProven = t.Healthy+1, true
		}
		isProvenIn[r.Service] = isProvenIn[r.Service] || isProven
	}
	for _, service := range slices.Sorted(maps.Keys(isProvenIn)) {
		if !isProvenIn[service] || hasFalseAlarmIn[service] {
			t.Exceptions = append(t.Exceptions, service)
		}
	}
	t.MedianDetectionTime = rules.Duration(median(detectionTimes).Round(time.Second))
	t.IsReady, t.Proposal = t.proposeMode(len(isProvenIn))
	return t
}

func (t RuleTally) proposeMode(serviceCount int) (isReady bool, proposal string) {
	judged := t.Healthy + t.FalseAlarms
	switch {
	case float64(t.FalseAlarms) > maxFalseAlarmShareToEnforce*float64(judged), t.FalseAlarms > 0 && len(t.Exceptions) == serviceCount:
		return false, fmt.Sprintf("Not ready: it flagged %d of %d deployments that no one rolled back.", t.FalseAlarms, judged)
	case judged < minDeploymentsToEnforce:
		return false, fmt.Sprintf("Not ready: it judged %s, and needs %d.", quantity.FormatCountWithNoun(float64(judged), "healthy deployments"), minDeploymentsToEnforce)
	}
	proposal = `Ready for mode = "enforce"`
	if len(t.Exceptions) > 0 {
		proposal += ", except in " + rules.JoinAnd(t.Exceptions)
	}
	proposal += fmt.Sprintf(". It flagged %d of %d healthy deployments.", t.FalseAlarms, judged)
	if t.Found == 0 {
		proposal += " It hasn't found a bad one yet."
	}
	return true, proposal
}

// WithAlternative adds a replay of the same deployments with other settings.
func (r Report) WithAlternative(settings []string, results []Result) Report {
	r.Alternative = &Alternative{Settings: settings, Changes: []string{}, Report: NewReport(r.Period, results, nil)}
	for i, now := range results {
		if before := r.Deployments[i]; before.Grade != now.Grade || before.DescribeResponse() != now.DescribeResponse() {
			r.Alternative.Changes = append(r.Alternative.Changes,
				fmt.Sprintf("%s: %s (%s) instead of %s (%s).", now.Title(), now.Grade, now.DescribeResponse(), before.Grade, before.DescribeResponse()))
		}
	}
	return r
}

// median returns 0 without durations.
func median(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}
