package securityscan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// timeOfOneRun is how far apart two scans may be that had the same list of vulnerabilities, as those of one pipeline have.
const timeOfOneRun = 15 * time.Minute

const mayBeOldFindings = "so the previous version may have these findings too."

func askForOldPackages(e *rules.Evaluation) {
	e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The package of each new finding is in the previous version too, in the same version, so a rollback may not help."
}

// weighPackages adds to a breach whether its new findings may only have been published since the previous scan.
func (o *Options) weighPackages(e *rules.Evaluation, now, before rules.Report) {
	added, ids := o.countNew(*now.Findings, *before.Findings)
	age := scannedAt(now).Sub(scannedAt(before))
	switch {
	case added == 0:
	case int(added) > len(ids):
		if age > timeOfOneRun {
			e.Reason += fmt.Sprintf(" Only numbers are compared, of scans that are %s apart, %s", rules.Duration(age.Round(time.Minute)), mayBeOldFindings)
		}
	case o.areInContents(ids, *now.Findings, before.Contents):
		askForOldPackages(e)
	}
}

func (o *Options) areInContents(ids []string, scan rules.ScanFindings, contents string) bool {
	known := strings.Fields(contents)
	isKnown := func(word string) bool { return slices.Contains(known, word) }
	for _, severity := range o.listSeverities(scan) {
		findings := scan[severity]
		for i, id := range findings.IDs {
			if !slices.Contains(ids, id) {
				continue
			}
			if i >= len(findings.Packages) || !slices.ContainsFunc(strings.Fields(findings.Packages[i]), isKnown) {
				return false
			}
		}
	}
	return true
}

// installed is a package of an image. It is zero where the metrics don't name it and its version.
type installed struct{ repository, name, version string }

// affected has the severities of the findings that the metrics name.
type affected map[vulnerablePackage]string

type vulnerablePackage struct {
	installed
	id string
}

func (o *Options) readAffected(samples []rules.Sample) affected {
	all := affected{}
	for _, s := range samples {
		found := vulnerablePackage{installed{repositoryOf(s), s.Labels[packageLabel], s.Labels[packageVersionLabel]}, firstValue(s, o.idLabels())}
		if found.name == "" || found.version == "" {
			found.installed = installed{}
		}
		if found.id != "" && s.Value > 0 {
			all[found] = s.Labels["severity"]
		}
	}
	return all
}

// weighExportedPackages is weighPackages for metrics, which name only the packages that have findings.
func (o *Options) weighExportedPackages(e *rules.Evaluation, s scans) {
	if len(s.now.affected) == 0 {
		if _, added := o.findWorsened(change{s.now.counts, s.before.counts}); added > 0 {
			e.Reason += " Only numbers are compared, of scans that may be hours apart, " + mayBeOldFindings
		}
		return
	}
	isOld := map[installed]bool{}
	for old := range s.before.affected {
		isOld[old.installed] = old.installed != installed{}
	}
	hasNew := false
	for found, severity := range s.now.affected {
		if _, isKnown := s.before.affected[found]; isKnown || o.ignoresSeverity(severity) {
			continue
		}
		if !isOld[found.installed] {
			return
		}
		hasNew = true
	}
	if hasNew {
		askForOldPackages(e)
	}
}
