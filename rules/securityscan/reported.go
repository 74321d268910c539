package securityscan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/check"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// maxTimeBetweenScans is how much older the previous version's scan may be. Scanners learn of new vulnerabilities every day.
const maxTimeBetweenScans = 24 * time.Hour

func (o *Options) checkReportedOptions() error {
	if o.ScanTimeSelector != "" {
		return &rules.ConfigKeyError{Key: "findings", Hint: "set it, or remove scanned to judge what bakewatch evidence reports", Err: errors.New("is required with scanned")}
	}
	for _, severity := range o.CountedSeverities {
		if !slices.Contains(rules.ScanSeverities(), strings.ToLower(severity)) {
			return &rules.ConfigKeyError{Key: "severities", Hint: "use " + rules.JoinOr(rules.ScanSeverities()), Err: fmt.Errorf("reported scans have no severity %.40q", severity)}
		}
	}
	return nil
}

// newReportedRule also reads scans from before the deployment, because they are about the same image.
func (o *Options) newReportedRule(settings rules.RuleSettings) rules.Rule {
	judge := o.judgeReport
	if o.CountNewFindingsOnly {
		judge = o.judgeReportOrAllFindings
	}
	return check.Rule{
		Settings: settings, Judge: judge, Missing: "No scan of this version was reported.",
		Reads: func(r rules.Report) bool { return r.Kind == rules.TestSecurity },
	}
}

// judgeReportOrAllFindings counts them all if it can't tell which are new.
func (o *Options) judgeReportOrAllFindings(r rules.Report, previous []rules.Report, at time.Time) rules.Evaluation {
	e := o.judgeReport(r, previous, at)
	if e.Verdict != rules.VerdictNoData {
		return e
	}
	all := *o
	all.CountNewFindingsOnly = false
	e = all.judgeReport(r, previous, at)
	if e.Verdict == rules.VerdictBreached && e.MaxPowerReason == "" {
		askWithoutOldScan(&e)
	}
	return e
}

func (o *Options) judgeReport(r rules.Report, previous []rules.Report, at time.Time) rules.Evaluation {
	e := o.judgeFindings(r, previous, at)
	for _, old := range previous {
		if old.Name == r.Name && old.Findings != nil {
			o.objectToControl(&e, *cmp.Or(r.Findings, &rules.ScanFindings{}), *old.Findings)
		}
	}
	return e
}

func (o *Options) judgeFindings(r rules.Report, previous []rules.Report, at time.Time) rules.Evaluation {
	switch {
	case o.isOutdated(r, at):
		return describeScan(r, rules.VerdictNoData, "is older than "+o.MaxScanAge.String())
	case r.IsIncomplete:
		return describeScan(r, rules.VerdictNoData, "is incomplete: "+r.Summary)
	case r.Findings == nil:
		return o.judgeStatedResult(r)
	}
	total, ids := o.countNew(*r.Findings, nil)
	e := o.compareWithLimit(r, total, ids, "findings")
	if e.Verdict == rules.VerdictHealthy {
		return e
	}
	// An old scan can't tell what is new, but what it has found is still there.
	i := slices.IndexFunc(previous, func(old rules.Report) bool { return old.Name == r.Name && old.Findings != nil })
	if o.CountNewFindingsOnly {
		e = o.judgeNewFindings(r, previous, at)
	}
	if e.Verdict != rules.VerdictBreached {
		return e
	}
	e.Reason += o.describeSeverities(*r.Findings)
	if i >= 0 {
		o.describeNew(&e, *r.Findings, *previous[i].Findings)
		o.weighPackages(&e, r, previous[i])
		o.askIfNoBetter(&e, *r.Findings, *previous[i].Findings)
	}
	return e
}

func (o *Options) judgeNewFindings(r rules.Report, previous []rules.Report, at time.Time) rules.Evaluation {
	total, _ := o.countNew(*r.Findings, nil)
	i := slices.IndexFunc(previous, func(old rules.Report) bool {
		return old.Name == r.Name && old.Findings != nil && !old.IsIncomplete && !o.isOutdated(old, at)
	})
	if i < 0 {
		return describeScan(r, rules.VerdictNoData, "has "+quantity.FormatCountWithNoun(total, "findings")+". To tell which are new, report the same scan for the previous version")
	}
	added, ids := o.countNew(*r.Findings, *previous[i].Findings)
	before, _ := o.countNew(*previous[i].Findings, nil)
	e := o.compareWithLimit(r, added, ids, "new findings")
	e.Reason += fmt.Sprintf(" In total: %s. Previous version: %s.", quantity.FormatNumber(total), quantity.FormatNumber(before))
	if e.Verdict == rules.VerdictBreached && scannedAt(r).Sub(scannedAt(previous[i])) > maxTimeBetweenScans {
		e.MaxPowerReason = "The previous version was scanned more than a day earlier, so it may have these findings too."
	}
	return e
}

// judgeStatedResult takes the sender's word where no numbers are needed. A summarized file has passed or failed by
// --fail-on, which needn't be what the rule counts.
func (o *Options) judgeStatedResult(r rules.Report) rules.Evaluation {
	switch {
	case r.Digest != "":
	case r.HasPassed:
		return describeScan(r, rules.VerdictHealthy, "passed")
	case !o.CountNewFindingsOnly && o.MaxFindings.Value() == 0:
		return describeScan(r, rules.VerdictBreached, strings.TrimSuffix("failed: "+r.Summary, ": "))
	}
	return describeScan(r, rules.VerdictNoData, "came without its findings. Report the scanner's file with this version of bakewatch evidence")
}

func describeScan(r rules.Report, verdict rules.Verdict, text string) rules.Evaluation {
	if r.Name != "" {
		text = fmt.Sprintf("%q %s", r.Name, text)
	}
	return rules.Evaluation{Verdict: verdict, Reason: "The scan " + strings.TrimSuffix(text, ".") + "."}
}

func (o *Options) compareWithLimit(r rules.Report, count float64, ids []string, noun string) rules.Evaluation {
	limit, verdict, text := o.MaxFindings.Value(), rules.VerdictHealthy, "has "+quantity.FormatCountWithNoun(count, noun)
	if count > limit {
		verdict = rules.VerdictBreached
	}
	switch ids = slices.Compact(ids); {
	case len(ids) > maxNamedFindings:
		text += ", such as " + rules.JoinAnd(ids[:maxNamedFindings])
	case len(ids) > 0:
		text += ": " + rules.JoinAnd(ids)
	}
	e := describeScan(r, verdict, text+". Limit: "+quantity.FormatNumber(limit))
	e.MeasuredValue, e.Limit, e.BadEvents = &count, &limit, count
	return e
}

// countNew compares IDs where both scans have them, and otherwise numbers. A finding whose severity has changed is not new.
func (o *Options) countNew(now, before rules.ScanFindings) (count float64, ids []string) {
	known := map[string]int{}
	for _, findings := range before {
		for _, id := range findings.IDs {
			known[id]++
		}
	}
	for _, severity := range o.listSeverities(now) {
		own, old := now[severity], before[severity]
		if len(own.IDs) != own.Count || len(old.IDs) != old.Count {
			count += float64(max(0, own.Count-old.Count))
			continue
		}
		for _, id := range own.IDs {
			if known[id] == 0 {
				count, ids = count+1, append(ids, id)
			} else if o.FindingIDLabel == "" { // one more of the same is new as well
				known[id]--
			}
		}
	}
	return count, ids
}

func (o *Options) ignoresSeverity(severity string) bool {
	return len(o.CountedSeverities) > 0 && !slices.ContainsFunc(o.CountedSeverities, func(s string) bool { return strings.EqualFold(s, severity) })
}

func (o *Options) isOutdated(r rules.Report, at time.Time) bool {
	return o.MaxScanAge > 0 && at.Sub(scannedAt(r)) > time.Duration(o.MaxScanAge)
}

func scannedAt(r rules.Report) time.Time {
	if r.TestedAt.IsZero() || r.TestedAt.After(r.At) {
		return r.At
	}
	return r.TestedAt
}
