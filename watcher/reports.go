package watcher

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// VersionReports are the test results of a version that was live.
type VersionReports struct {
	Version string         `json:"version"`
	Reports []rules.Report `json:"reports"`
}

// maxReportedVersions leaves room for a rollback's target behind two bad versions.
const maxReportedVersions = 3

// Reports returns the test results for the plan's rules. The watch keeps its own, because a lane drops candidates, and
// a report about another commit empties one.
func (w *Watch) Reports() rules.Reports {
	if w.reports == nil {
		return rules.Reports{}
	}
	return *w.reports
}

func readsReports(p *rules.Plan) bool {
	return slices.ContainsFunc(p.Rules, rules.RuleSpec.ReadsReports)
}

// applyReportsOfEntry is called after the entry's own applier.
func (l *Lane) applyReportsOfEntry(e Entry) {
	hasNews := e.Candidate != nil || e.Kind == EntryWatchOpened || e.Predecessor != ""
	if l.OpenWatch == nil || !hasNews || !readsReports(l.OpenWatch.Plan) {
		return
	}
	w, reports := *l.OpenWatch, l.OpenWatch.Reports()
	if e.Kind == EntryWatchOpened {
		reports.Previous = l.Ledger.reportsOf(w.Deployment.PreviousVersion)
	}
	if e.Predecessor != "" {
		reports.Previous = l.collectReports(l.Ledger, w.Deployment.PreviousVersion)
	}
	if c := e.Candidate; c != nil && w.isAbout(*c) {
		reports.Own = mergeReports(reports.Own, c.listReports(func(at time.Time) bool {
			if at.Equal(e.At) {
				return e.Kind != EntryWatchOpened
			}
			return at.After(w.Deployment.OccurredAt) // it may overtake the event
		}))
	} else if c != nil {
		reports = w.withReportsOfOther(reports, *c, e.At)
	}
	w.reports, l.OpenWatch = &reports, &w
}

func (w *Watch) withReportsOfOther(reports rules.Reports, c Candidate, now time.Time) rules.Reports {
	if rules.IsSameVersion(c.exactDeployment().Version, w.Deployment.PreviousVersion) {
		reports.Previous = mergeReports(reports.Previous, c.listReports(nil))
	}
	if slices.ContainsFunc(c.TestResults, func(r RecordedTestResult) bool { return r.ReportedAt.Equal(now) }) {
		reports.Ignored = fmt.Sprintf("A report came for %s, and doesn't count for %s.", describeBuild(c.exactDeployment()), describeBuild(w.Deployment))
	}
	return reports
}

func describeBuild(d rules.Deployment) string {
	if build := buildOf(d).String(); build != "" {
		return d.Version + " (" + build + ")"
	}
	return d.Version
}

func (w *Watch) isAbout(c Candidate) bool {
	return rules.IsSameVersion(c.Deployment.Version, w.Deployment.Version) && c.IsSameBuild(w.Deployment) &&
		(w.Candidate == nil || c.IsSameBuild(w.Candidate.exactDeployment()))
}

// listReports accepts nil if the deployment doesn't matter.
func (c Candidate) listReports(isAfterDeployment func(time.Time) bool) (reports []rules.Report) {
	for _, r := range c.TestResults {
		reports = append(reports, rules.Report{TestResult: r.TestResult, At: r.ReportedAt, IsAfterDeployment: isAfterDeployment != nil && isAfterDeployment(r.ReportedAt)})
	}
	return reports
}

// mergeReports keeps the latest of each test. Beyond twice a candidate's size, the oldest are dropped.
func mergeReports(known, added []rules.Report) []rules.Report {
	merged := slices.Clone(known)
	for _, r := range added {
		switch i := slices.IndexFunc(merged, func(old rules.Report) bool { return isSameTest(old.TestResult, r.TestResult) }); {
		case i < 0:
			merged = append(merged, r)
		case r.At.After(merged[i].At), r.At.Equal(merged[i].At) && !isSameJSON(r.TestResult, merged[i].TestResult):
			merged[i] = r
		}
	}
	for size := JSONSize(merged); size > 2*maxCandidateDescriptionBytes; merged = merged[1:] {
		size -= JSONSize(merged[0]) + len(",")
	}
	return merged
}

// withRenewedResults takes a stated result that repeats one from before the deployment for a new run. A file with the
// same digest is still the old run.
func (w *Watch) withRenewedResults(c Candidate, sent []rules.TestResult, now time.Time) Candidate {
	if w == nil || w.reports == nil || !w.isAbout(c) {
		return c
	}
	c.TestResults = slices.Clone(c.TestResults)
	for i, r := range c.TestResults {
		isEarly := func(old rules.Report) bool { return !old.IsAfterDeployment && isSameTest(old.TestResult, r.TestResult) }
		isSent := func(again rules.TestResult) bool { return isSameJSON(again, r.TestResult) }
		if r.Digest == "" && r.TestedAt.IsZero() && slices.ContainsFunc(w.reports.Own, isEarly) && slices.ContainsFunc(sent, isSent) {
			c.TestResults[i].ReportedAt = now
		}
	}
	return c
}

func (c Candidate) withoutFindingIDsIfTooLarge() Candidate {
	hasScan := slices.ContainsFunc(c.TestResults, func(r RecordedTestResult) bool { return r.Findings != nil })
	for _, shorten := range []func(rules.TestResult) rules.TestResult{withoutPackages, withoutFindingIDs} {
		if !hasScan || !c.isTooLarge() {
			break
		}
		c.TestResults = slices.Clone(c.TestResults)
		for i, r := range c.TestResults {
			c.TestResults[i].TestResult = shorten(r.TestResult)
		}
	}
	return c
}

func withoutPackages(r rules.TestResult) rules.TestResult {
	r.Contents = ""
	if r.Findings != nil {
		named := rules.ScanFindings{}
		for severity, findings := range *r.Findings {
			named[severity] = rules.Findings{Count: findings.Count, IDs: findings.IDs}
		}
		r.Findings = &named
	}
	return r
}

func withoutFindingIDs(r rules.TestResult) rules.TestResult {
	r.Contents = ""
	if r.Findings != nil {
		counts := rules.ScanFindings{}
		for severity, findings := range *r.Findings {
			counts[severity] = rules.Findings{Count: findings.Count}
		}
		r.Findings = &counts
	}
	return r
}

// withReportsInLedger remembers, in an entry that opens or closes a watch, what later versions are compared with.
func (l Lane) withReportsInLedger(e Entry) Entry {
	if e.Kind != EntryWatchOpened && e.Kind != EntryWatchClosed {
		return e
	}
	if w := l.OpenWatch; w != nil && w.reports != nil {
		e.Ledger = new(e.Ledger.withReports(w.Deployment.PreviousVersion, w.reports.Previous).withReports(w.Deployment.Version, w.reports.Own))
	}
	if e.Kind == EntryWatchOpened && readsReports(e.Plan) {
		previous := e.Deployment.PreviousVersion
		e.Ledger = new(e.Ledger.withReports(previous, l.collectReports(*e.Ledger, previous)))
	}
	return e
}

func (l Lane) collectReports(ledger Ledger, version string) []rules.Report {
	c, _ := l.FindCandidate(l.CandidateName(version))
	return mergeReports(ledger.reportsOf(version), c.listReports(nil))
}

func (l Ledger) reportsOf(version string) []rules.Report {
	found, _ := findFirst(l.Reports, func(v VersionReports) bool { return rules.IsSameVersion(v.Version, version) })
	return found.Reports
}

func (l Ledger) withReports(version string, reports []rules.Report) Ledger {
	if len(reports) > 0 {
		others := slices.DeleteFunc(slices.Clone(l.Reports), func(v VersionReports) bool { return rules.IsSameVersion(v.Version, version) })
		l.Reports = append(others[max(0, len(others)-maxReportedVersions+1):], VersionReports{version, reports})
	}
	return l
}

// DescribeUseOfEvidence says, in sentences, whether the candidate's results count for the watch. It is empty if that is
// of no interest.
func (w *Watch) DescribeUseOfEvidence(c Candidate) string {
	switch isAbout := w.isAbout(c); {
	case w.reports == nil && !isAbout:
		return ""
	case w.Deployment.Environment != c.Deployment.Environment:
		return fmt.Sprintf("It doesn't count for watch %d, which is in %s.", w.Seq, w.Deployment.Environment)
	case w.reports == nil:
		return fmt.Sprintf("No rule of watch %d reads evidence. To act on it, add a rule of kind check or security-scan to the plan.", w.Seq)
	case w.RollbackDecision != nil:
		return fmt.Sprintf("Watch %d has decided already, so this changes nothing there.", w.Seq)
	case isAbout:
		return fmt.Sprintf("Watch %d has it. To see its verdicts: bakewatch show %[1]d", w.Seq)
	case rules.IsSameVersion(c.exactDeployment().Version, w.Deployment.PreviousVersion):
		return fmt.Sprintf("Watch %d is about %s, and uses this only for comparison.", w.Seq, w.Deployment.Version)
	}
	return fmt.Sprintf("It is about %s, so it doesn't count for watch %d of %s.", describeBuild(c.exactDeployment()), w.Seq, describeBuild(w.Deployment))
}
