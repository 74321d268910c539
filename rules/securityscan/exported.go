package securityscan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// usualIDLabels are those of Trivy's operator and of other exporters.
var usualIDLabels = []string{"vuln_id", "vulnerability_id", "cve"}

// exportedRule is the limit on a scanner's metrics. It also lists the findings of both versions, to describe and compare a breach.
type exportedRule struct {
	*threshold.Rule
	options  *Options
	findings *promql.Selector
	source   string
}

func (o *Options) idLabels() []string {
	if o.FindingIDLabel != "" {
		return []string{o.FindingIDLabel}
	}
	return usualIDLabels
}

// Queries implements rules.Rule. The two lists come last.
func (r exportedRule) Queries(d rules.Deployment) []rules.Query {
	var scope promql.SeriesScope
	by := append([]string{"severity"}, r.options.idLabels()...)
	now := scope.SeriesOfDeployment(r.findings, d)
	before := scope.SeriesOfDeployment(r.findings.WithPlaceholderRenamed("version", "previous"), d).WithSeriesEndedInLastDay()
	lists := scope.BuildQueriesFromTemplates(r.source, d, now.DeduplicatedSumByExpr(by), before.DeduplicatedSumByExpr(by))
	for i := range lists {
		lists[i].IsOptional = true
	}
	return append(r.Rule.Queries(d), lists...)
}

// NewEvidence implements rules.Rule.
func (r exportedRule) NewEvidence(d rules.Deployment) rules.Evidence {
	return exportedEvidence{r.Rule.NewEvidence(d), r.options, len(r.Rule.Queries(d))}
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r exportedRule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	return exportedEvidence{r.Rule.NewVerificationEvidence(d), nil, len(r.Rule.Queries(d))}
}

type exportedEvidence struct {
	limit          rules.Evidence
	options        *Options // nil: it only verifies a rollback
	queriesOfLimit int
}

func (x exportedEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	ofLimit := got[:min(len(got), x.queriesOfLimit)]
	e := x.limit.AddQueryResultsAndEvaluate(at, ofLimit)
	if e.Verdict != rules.VerdictBreached || x.options == nil {
		return e
	}
	var lists [2]rules.QueryResult
	copy(lists[:], got[len(ofLimit):])
	now, before := x.options.readList(lists[0]), x.options.readList(lists[1])
	e.Reason += x.options.describeSeverities(now)
	switch err := cmp.Or(lists[0].Err, lists[1].Err); {
	case err != nil && rules.VerdictForError(err) == rules.VerdictBlind:
		e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The findings of the two versions can't be compared."
	case len(before) > 0 && x.options.describeSeverities(now) != "":
		x.options.compareScans(&e, now, before)
	}
	return e
}

func (o *Options) readList(result rules.QueryResult) rules.ScanFindings {
	scan := rules.ScanFindings{}
	for _, s := range result.Samples {
		if !(s.Value >= 0 && s.Value <= math.MaxInt32) {
			continue
		}
		severity, id, count := strings.ToLower(s.Labels["severity"]), "", int(s.Value)
		for _, label := range o.idLabels() {
			id = cmp.Or(id, s.Labels[label])
		}
		findings := scan[severity]
		if id != "" && count > 0 { // several packages may have it
			findings.IDs, count = append(findings.IDs, fmt.Sprintf("%.40s", id)), 1
		}
		findings.Count += count
		scan[severity] = findings
	}
	for _, findings := range scan {
		slices.Sort(findings.IDs)
	}
	return scan
}
