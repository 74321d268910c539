package securityscan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// tally is one version's scan as the metrics show it. An ID counts once for each package that has it.
type tally map[finding]float64

// finding has no id if the metrics only count.
type finding struct{ repository, severity, id string }

// readTally adds up the packages of a build, and takes the worst build of each repository.
func (o *Options) readTally(samples []rules.Sample, whose string) (tally, error) {
	type inBuild struct {
		finding
		build string
	}
	ofBuilds := map[inBuild]float64{}
	for _, s := range samples {
		container := s.Labels[containerLabel] // it stands for its image if no label names that
		f := finding{cmp.Or(repositoryOf(s), container), strings.ToLower(s.Labels["severity"]), firstValue(s, o.idLabels())}
		isCount := s.Value >= 0 && s.Value <= math.MaxInt32
		if !isCount && !o.ignoresSeverity(f.severity) {
			return nil, rules.NewQueryError(rules.QueryResultNotANumber, "got %v for findings of %s", s.Value, whose)
		}
		key := inBuild{f, container}
		for _, label := range slices.Concat(repositoryLabels, buildLabels) {
			key.build += s.Labels[label] + " "
		}
		if isCount {
			ofBuilds[key] += s.Value
		}
	}
	all := tally{}
	for key, count := range ofBuilds {
		all[key.finding] = max(all[key.finding], count)
	}
	return all, nil
}

// checkTally returns an error if the rule can't judge by it.
func (o *Options) checkTally(t tally, whose string) error {
	hasSeverity, nameless := false, 0
	for f, count := range t {
		hasSeverity = hasSeverity || f.severity != ""
		if f.id == "" && count > 0 && !o.ignoresSeverity(f.severity) {
			nameless++
		}
	}
	switch {
	case len(t) == 0:
		return rules.NewQueryError(rules.QueryResultEmpty, "there is no scan of %s", whose)
	case !hasSeverity && len(o.CountedSeverities) > 0:
		return rules.NewQueryError(rules.QueryResultWrongType, "the findings of %s have no label severity; set severities = [] to count all", whose)
	case nameless > 0 && o.FindingIDLabel != "":
		return rules.NewQueryError(rules.QueryResultWrongType, "%v series of findings have no label %s; set id to another label, or remove it", nameless, o.FindingIDLabel)
	}
	return nil
}

// countBeyond returns how many findings of the counted severities before lacks: by their IDs if the plan sets id, or else by their numbers.
func (o *Options) countBeyond(now, before tally) (added float64) {
	excess, isKnown := map[string]float64{}, map[string]bool{}
	for f, count := range before {
		switch {
		case o.FindingIDLabel == "":
			excess[f.severity] -= count
		case count > 0: // whatever its severity was
			isKnown[f.id] = true
		}
	}
	for f, count := range now {
		if !isKnown[f.id] && !o.ignoresSeverity(f.severity) {
			excess[f.severity] += count
		}
	}
	for _, count := range excess {
		added += max(0, count)
	}
	return added
}

// list counts each ID once.
func (t tally) list() rules.ScanFindings {
	merged := tally{}
	for f, count := range t {
		merged[finding{severity: f.severity, id: f.id}] += count
	}
	scan := rules.ScanFindings{}
	for f, count := range merged {
		findings := scan[f.severity]
		if f.id != "" && count > 0 {
			findings.IDs = append(findings.IDs, fmt.Sprintf("%.40s", f.id))
			findings.Count++
		} else {
			findings.Count += int(count)
		}
		scan[f.severity] = findings
	}
	for _, findings := range scan {
		slices.Sort(findings.IDs)
	}
	return scan
}
