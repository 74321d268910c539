package securityscan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// maxNamedFindings fit into a page.
const maxNamedFindings = 3

// describeSeverities returns a sentence such as "Vulnerabilities found: 1 critical and 2 high."
func (o *Options) describeSeverities(scan rules.ScanFindings) string {
	return o.countBySeverity("Vulnerabilities found", scan, nil)
}

// countBySeverity returns a sentence about the findings that before lacks.
func (o *Options) countBySeverity(title string, scan, before rules.ScanFindings) string {
	var counts []string
	for _, severity := range o.listSeverities(scan) {
		if count, _ := o.countNew(rules.ScanFindings{severity: scan[severity]}, before); count > 0 {
			counts = append(counts, fmt.Sprintf("%.0f %.20s", count, cmp.Or(severity, "without a severity")))
		}
	}
	if counts == nil {
		return ""
	}
	return " " + title + ": " + rules.JoinAnd(counts) + "."
}

// listSeverities returns those that count, the gravest first. An exporter may have its own.
func (o *Options) listSeverities(scan rules.ScanFindings) []string {
	all := rules.ScanSeverities()
	for _, severity := range slices.Sorted(maps.Keys(scan)) {
		if !slices.Contains(all, severity) {
			all = append(all, severity)
		}
	}
	return slices.DeleteFunc(all, o.ignoresSeverity)
}

// describeNew adds to a breach which findings are new.
func (o *Options) describeNew(e *rules.Evaluation, now, before rules.ScanFindings) {
	added, ids := o.countNew(now, before)
	ids = slices.Compact(ids)
	switch {
	case len(ids) > 0 && o.CountNewFindingsOnly && o.FindingsSelector == "": // the symptom names them
	case len(ids) > 0:
		e.Reason += fmt.Sprintf(" New in this version: %s, such as %s.", quantity.FormatNumber(added), rules.JoinAnd(ids[:min(len(ids), maxNamedFindings)]))
	case !o.CountNewFindingsOnly:
		e.Reason += fmt.Sprintf(" New in this version: %s.", quantity.FormatNumber(added))
	}
	e.Reason += o.countBySeverity("New by severity", now, before)
}

// askIfNoBetter leaves it to people whether to go back to such a version.
func (o *Options) askIfNoBetter(e *rules.Evaluation, now, before rules.ScanFindings) {
	added, _ := o.countNew(now, before)
	if added == 0 || o.isWorse(before, now) {
		e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The previous version has the same findings or worse, so a rollback may not help."
	}
	if added == 0 {
		e.Sign = guard.SignOldFindings
	}
}

func askWithoutOldScan(e *rules.Evaluation) {
	e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The previous version has no scan, so all findings count, and it may have them too."
}

// isWorse reports whether a has a finding at least as severe for each of b, and a further or a graver one besides.
func (o *Options) isWorse(a, b rules.ScanFindings) bool {
	lead, hasLed := 0, false
	for _, severity := range o.listSeverities(b) {
		lead += a[severity].Count - b[severity].Count
		if lead < 0 {
			return false
		}
		hasLed = hasLed || lead > 0
	}
	return hasLed
}

// nameFindings returns a sentence with the IDs that before lacks, the gravest first.
func (o *Options) nameFindings(title string, now, before rules.ScanFindings) string {
	_, ids := o.countNew(now, before)
	if len(ids) == 0 {
		return ""
	}
	return " " + title + ": " + joinFew(ids) + "."
}

func joinFew(all []string) string {
	var names []string
	for _, name := range all[:min(len(all), maxNamedFindings)] {
		names = append(names, fmt.Sprintf("%.80s", name))
	}
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return rules.JoinAnd(names)
}

// objectToControl keeps Bakewatch from starting a version whose findings this one has fixed.
func (o *Options) objectToControl(e *rules.Evaluation, now, before rules.ScanFindings) {
	if fixed, _ := o.countNew(before, now); fixed > 0 {
		e.Control.Objection = "The previous version has scan findings that this one lacks."
	}
}
