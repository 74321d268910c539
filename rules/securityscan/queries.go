package securityscan

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// The metrics of trivy-operator. The second has a series for each finding, and is off by default.
const trivyCounts, trivyIDs = "trivy_image_vulnerabilities", "trivy_vulnerability_id"

var (
	// trivyMetric also finds them in the name of a recording rule.
	trivyMetric = regexp.MustCompile(trivyCounts + "|" + trivyIDs + "|trivy_image_exposedsecrets")

	usualIDLabels    = []string{"vuln_id", "vulnerability_id", "cve"}
	repositoryLabels = []string{"image_repository", "repository", "image"}
	workloadLabels   = []string{workloadLabel, containerLabel, "workload"}
	// buildLabels tell the scans of one repository apart. They are the same image, or it is unknown which of them runs.
	buildLabels = []string{"image_registry", "image_tag", digestLabel}
	// trivyPackageLabels say where in an image a finding is. The operator's other labels, and all that users add, say where the image runs.
	trivyPackageLabels = []string{packageLabel, packageVersionLabel, "package_type", "pkg_path", "target", "class"}
	// reportLabels say where an image runs, or who tells of it. Any other label of an unknown exporter may tell findings apart.
	reportLabels = []string{
		"instance", "pod", "node", "cluster", "namespace", "exported_namespace", "image_namespace",
		"resource_kind", "resource_name", "report_name", "workload", "prometheus", "prometheus_replica",
	}
)

const digestLabel, workloadLabel, containerLabel = "image_digest", "resource_name", "container_name"

const packageLabel, packageVersionLabel = "resource", "installed_version"

// idLookback is shorter than the day of the counts, because there are many more series, and they only name what the counts have found.
const idLookback = rules.Duration(time.Hour)

// question is one of the rule's queries.
type question struct {
	isOfPrevious bool
	asks         subject
}

type subject uint8

const (
	ofFindings subject = iota
	ofAge
	ofIDs       // where the findings have none
	ofWorkloads // that run each repository
)

func (r exportedRule) listQuestions(d rules.Deployment) (all []question) {
	for _, isOfPrevious := range []bool{false, true} {
		all = append(all, question{isOfPrevious, ofFindings})
		if r.scanned != nil && r.needs(question{isOfPrevious, ofAge}) {
			all = append(all, question{isOfPrevious, ofAge})
		}
		if r.findings.MetricName() == trivyCounts {
			all = append(all, question{isOfPrevious, ofIDs})
		}
		if trivyMetric.MatchString(r.findings.MetricName()) && !namesImages(r.findings, d.Service) {
			all = append(all, question{isOfPrevious, ofWorkloads})
		}
	}
	return all
}

// needs reports whether there is no verdict without the answer.
func (r exportedRule) needs(q question) bool {
	return q.asks != ofIDs && (!q.isOfPrevious || r.options.CountNewFindingsOnly)
}

// canDoWithout is also true for the scan of a previous version that may not exist.
func (r exportedRule) canDoWithout(q question) bool {
	return !r.needs(q) || q.isOfPrevious && r.options.CountNewFindingsOnly
}

// Queries implements rules.Rule.
func (r exportedRule) Queries(d rules.Deployment) (queries []rules.Query) {
	for _, q := range r.listQuestions(d) {
		query := promql.SeriesScope{}.BuildQueriesFromTemplates(r.source, d, r.writeQuery(q, d))[0]
		query.IsOptional = r.canDoWithout(q)
		queries = append(queries, query)
	}
	return queries
}

func (r exportedRule) writeQuery(q question, d rules.Deployment) string {
	selector := r.findings
	switch q.asks {
	case ofAge:
		selector = r.scanned
	case ofIDs:
		selector = selector.WithMetricName(trivyIDs)
		if !q.isOfPrevious { // a finding of any severity shows a package of the previous version
			selector = r.options.filterByCountedSeverities(selector)
		}
	case ofWorkloads:
		selector = selector.WithLabelPresent(workloadLabel)
	case ofFindings:
	}
	values := selector.String()
	if q.isOfPrevious { // scanners export only the images that run
		lookback := rules.Duration(maxTimeBetweenScans)
		if q.asks == ofIDs {
			lookback = idLookback
		}
		values = promql.SeriesScope{}.SeriesOfDeployment(selector.WithPlaceholderRenamed("version", "previous"), d).OverTimeExpr("last_over_time", lookback)
	}
	if q.asks == ofAge {
		return fmt.Sprintf("time() - min by (%s) (%s)", joinLabels(repositoryLabels), values)
	}
	if q.asks == ofWorkloads {
		return fmt.Sprintf("count by (%s) (%s)", joinLabels(slices.Concat(repositoryLabels, workloadLabels)), values)
	}
	return r.mergeReports(values)
}

// mergeReports lets the server count each finding of an image once, so that the answer doesn't grow with the workloads.
func (r exportedRule) mergeReports(values string) string {
	kept := slices.Concat([]string{"severity"}, r.options.idLabels(), repositoryLabels, buildLabels)
	if trivyMetric.MatchString(r.findings.MetricName()) {
		return fmt.Sprintf("max by (%s) (%s)", joinLabels(slices.Concat(kept, trivyPackageLabels)), values)
	}
	kept = append(kept, containerLabel)
	dropped := slices.DeleteFunc(slices.Clone(reportLabels), func(label string) bool { return slices.Contains(kept, label) })
	return fmt.Sprintf("sum by (%s) (max without (%s) (%s))", joinLabels(kept), joinLabels(dropped), values)
}

func (o *Options) idLabels() []string {
	if o.FindingIDLabel != "" {
		return []string{o.FindingIDLabel}
	}
	return usualIDLabels
}

func joinLabels(names []string) string {
	quoted := slices.Clone(names)
	for i, name := range names {
		if !model.LegacyValidation.IsValidLabelName(name) {
			quoted[i] = strconv.Quote(name)
		}
	}
	return strings.Join(quoted, ",")
}
