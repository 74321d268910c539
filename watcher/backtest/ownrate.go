package backtest

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/bakewatch/bakewatch/rules/counting"
)

// OwnRate says how often a service was blamed for deployments that were only pretended.
type OwnRate struct {
	Service     string   `json:"service"`
	Judged      int      `json:"judged"` // passed or blamed
	FalseAlarms []Result `json:"false"`
	// Interval holds the share of false alarms with 95% confidence. It is zero if none was judged.
	Interval [2]float64 `json:"interval,omitzero"`
	Unclear  int        `json:"unclear"`
	Doubt    string     `json:"doubt,omitempty"` // of the last unclear one
}

func (o *OwnRate) add(r Result) {
	if r.Grade == GradeUnclear {
		o.Unclear, o.Doubt = o.Unclear+1, cmp.Or(cmp.Or(r.Doubts...), r.Reason)
		return
	}
	if o.Judged++; r.Grade == GradeFalseAlarm {
		o.FalseAlarms = append(o.FalseAlarms, r)
	}
	o.Interval[0], o.Interval[1] = counting.WilsonInterval(len(o.FalseAlarms), o.Judged)
}

func (o *OwnRate) describe() string {
	sentences := []string{o.Service + ":"}
	if blamed := len(o.FalseAlarms); o.Judged > 0 {
		sum := Report{Deployments: o.FalseAlarms}
		sum.countPagesAndRollbacks()
		sentences = append(sentences, fmt.Sprintf("%d of %d flagged, %d paged, %d rolled back. Its false-alarm rate is %.3g%% (%g%% to %g%%, with 95%% confidence).",
			blamed, o.Judged, sum.Pages, sum.Rollbacks, 100*float64(blamed)/float64(o.Judged), math.Floor(1000*o.Interval[0])/10, math.Ceil(1000*o.Interval[1])/10))
	}
	switch {
	case o.Unclear > 0:
		sentences = append(sentences, fmt.Sprintf("%d couldn't be judged.", o.Unclear), o.Doubt)
	case o.Judged == 0:
		sentences = append(sentences, "no moment was quiet. Go further back with --since.")
	}
	return strings.Join(sentences, " ")
}

func (r Report) describeOwnRates() (lines []string) {
	const maxExamples = 3
	for _, o := range r.Pretended {
		lines = append(lines, o.describe())
		for _, d := range o.FalseAlarms[:min(maxExamples, len(o.FalseAlarms))] {
			lines = append(lines, fmt.Sprintf("%s: %s. %s", d.Title(), d.DescribeResponse(), d.Reason))
		}
	}
	return lines
}
