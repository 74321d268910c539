package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// UsedReport remembers whose evidence a passing report was.
type UsedReport struct {
	DigestPrefix string `json:"digest"`
	Version      string `json:"version"`
}

// These keep entries small.
const (
	maxUsedReports     = 32
	digestPrefixLength = 16
)

func digestPrefixOf(r rules.TestResult) string {
	return r.Digest[:min(len(r.Digest), digestPrefixLength)]
}

// checkResultIsNew refuses a pass whose report belongs to another version, or is older than what the candidate has.
// A failure always counts.
func (l Lane) checkResultIsNew(c Candidate, d rules.Deployment, r rules.TestResult) error {
	if !r.HasPassed {
		return nil
	}
	refuse := func(problem string) error {
		return fmt.Errorf("%s: %s; test %s again and send the new report", rules.TestResult{Kind: r.Kind, Name: r.Name, HasPassed: true}.Describe(), problem, d.Version)
	}
	isSameReport := func(known RecordedTestResult) bool { return r.Digest != "" && known.Digest == r.Digest }
	isNewer := func(known RecordedTestResult) bool {
		return isSameTest(known.TestResult, r) && !r.TestedAt.IsZero() && r.TestedAt.Before(known.earliestTime())
	}
	switch other := l.findOtherVersionWithReport(r, d.Version); {
	case other != "":
		return refuse("its report is already evidence for " + other)
	case !c.IsSameBuild(d) && !r.IsRepeatable && slices.ContainsFunc(c.TestResults, isSameReport):
		return refuse("its report is about another commit or artifact")
	case slices.Contains(c.ReplacedDigestPrefixes, digestPrefixOf(r)) && (!r.IsRepeatable || c.IsSameBuild(d)):
		return refuse("its report was sent before, and a later result has replaced it")
	case slices.ContainsFunc(c.TestResults, isNewer):
		return refuse("its report is older than the known result")
	}
	return nil
}

// earliestTime is zero if the report has no time. A tool's clock that is ahead must not make later reports look old.
func (r RecordedTestResult) earliestTime() time.Time {
	if r.ReportedAt.Before(r.TestedAt) {
		return r.ReportedAt
	}
	return r.TestedAt
}

func (l Lane) findOtherVersionWithReport(r rules.TestResult, version string) string {
	used := slices.Clone(l.Ledger.UsedReports)
	for _, c := range l.Candidates {
		used = append(used, c.listUsedReports()...)
	}
	found, _ := findFirst(used, func(u UsedReport) bool {
		return !r.IsRepeatable && u.DigestPrefix == digestPrefixOf(r) && !rules.IsSameVersion(u.Version, version)
	})
	return found.Version
}

func (c Candidate) listUsedReports() (used []UsedReport) {
	for _, prefix := range c.ReplacedDigestPrefixes {
		used = append(used, UsedReport{prefix, c.Deployment.Version})
	}
	for _, r := range c.TestResults {
		if r.HasPassed && r.Digest != "" {
			used = append(used, UsedReport{digestPrefixOf(r.TestResult), c.Deployment.Version})
		}
	}
	return used
}

// withReplacedReportsOf remembers the passing reports that the candidate had before and has no longer.
func (c Candidate) withReplacedReportsOf(before Candidate) Candidate {
	isSameBuild := before.IsSameBuild(c.exactDeployment())
	if !isSameBuild {
		c.ReplacedDigestPrefixes = nil // some may be repeatable
	}
	for _, old := range before.TestResults {
		isKept := slices.ContainsFunc(c.TestResults, func(r RecordedTestResult) bool { return r.Digest == old.Digest })
		if old.HasPassed && old.Digest != "" && !isKept && (isSameBuild || !old.IsRepeatable) {
			c.ReplacedDigestPrefixes = appendUsedReport(c.ReplacedDigestPrefixes, digestPrefixOf(old.TestResult))
		}
	}
	return c
}

// withReportsOf remembers the reports of a candidate that is deployed, because the lane drops the candidate later.
func (l Ledger) withReportsOf(c Candidate) Ledger {
	for _, used := range c.listUsedReports() {
		l.UsedReports = appendUsedReport(l.UsedReports, used)
	}
	return l
}

func appendUsedReport[T comparable](list []T, report T) []T {
	if slices.Contains(list, report) {
		return list
	}
	return append(slices.Clip(list[max(0, len(list)-maxUsedReports+1):]), report)
}
