package testreport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"

	"github.com/bakewatch/bakewatch/rules"
)

func summarizeSARIF(text []byte, o Options) (rules.TestResult, error) {
	report, err := sarif.FromBytes(text)
	if err != nil {
		return rules.TestResult{}, fmt.Errorf("not valid SARIF 2.1.0: %w", err)
	}
	var s scan
	if !hasResultsInEachRun(text) {
		s.incompleteReason = "the tool didn't get to scan"
	}
	for _, run := range report.Runs {
		s.addSARIFRun(valueOf(run))
	}
	s.toolName = cmp.Or(s.toolName, "SARIF")
	return s.toResult(o)
}

// hasResultsInEachRun tells an empty list of results from none, which the library doesn't.
func hasResultsInEachRun(text []byte) bool {
	type run struct{ Results *ignoredValue }
	var report struct{ Runs []run }
	return json.Unmarshal(text, &report) == nil && len(report.Runs) > 0 && !slices.Contains(report.Runs, run{})
}

// valueOf is needed because nearly everything in SARIF is optional.
func valueOf[T any](p *T) T { return *cmp.Or(p, new(T)) }

func (s *scan) addSARIFRun(run sarif.Run) {
	tool := valueOf(run.Tool)
	driver := valueOf(tool.Driver)
	s.toolName = firstInOrder(s.toolName, valueOf(driver.Name))
	s.addScannedOfSARIFRun(run)
	for _, invocation := range run.Invocations {
		i := valueOf(invocation)
		if s.finishedAt = max(s.finishedAt, valueOf(i.StartTimeUtc), valueOf(i.EndTimeUtc)); i.ExecutionSuccessful != nil && !*i.ExecutionSuccessful {
			s.incompleteReason = "the tool failed"
		}
	}
	rulesByID := map[string]*sarif.ReportingDescriptor{}
	for _, component := range append(tool.Extensions, tool.Driver) {
		for _, rule := range valueOf(component).Rules {
			rulesByID[valueOf(valueOf(rule).ID)] = rule
		}
	}
	for _, result := range run.Results {
		r := valueOf(result)
		id := cmp.Or(valueOf(r.RuleID), valueOf(valueOf(r.Rule).ID))
		rule := rulesByID[id]
		if id == "" && r.RuleIndex >= 0 && r.RuleIndex < len(driver.Rules) {
			rule = driver.Rules[r.RuleIndex]
		}
		if isFinding(r) {
			s.addFinding(rateSARIFResult(r, valueOf(rule)), cmp.Or(id, valueOf(valueOf(rule).ID)), findPlaceInMessage(valueOf(valueOf(r.Message).Text)))
		}
	}
}

// addScannedOfSARIFRun knows the properties in which Trivy names the image.
func (s *scan) addScannedOfSARIFRun(run sarif.Run) {
	properties := valueOf(run.Properties).Properties
	tags, _ := properties["repoTags"].([]any)
	digests, _ := properties["repoDigests"].([]any)
	for _, value := range slices.Concat([]any{properties["imageName"]}, tags, digests) {
		if image, isText := value.(string); isText {
			s.images = append(s.images, image)
		}
	}
	for _, source := range run.VersionControlProvenance {
		if commit := valueOf(valueOf(source).RevisionID); commit != "" {
			s.commits = append(s.commits, commit)
		}
	}
}

// trivyMessage is the only place where SARIF names a package.
var trivyMessage = regexp.MustCompile(`^Package: (.+)\nInstalled Version: (.+)\n`)

func findPlaceInMessage(text string) place {
	match := trivyMessage.FindStringSubmatch(text)
	if match == nil {
		return place{}
	}
	return place{name: match[1], version: match[2]}
}

func isFinding(r sarif.Result) bool {
	isSuppressed := len(r.Suppressions) > 0 && !slices.ContainsFunc(r.Suppressions, func(s *sarif.Suppression) bool {
		return cmp.Or(valueOf(valueOf(s).Status), "accepted") != "accepted"
	})
	return !isSuppressed && valueOf(r.BaselineState) != "absent" && !slices.Contains([]string{"pass", "notApplicable", "informational"}, r.Kind)
}

var severitiesBySARIFLevel = map[string]Severity{"error": SeverityHigh, "warning": SeverityMedium}

// rateSARIFResult prefers security-severity, a CVSS score, as GitHub does.
func rateSARIFResult(r sarif.Result, rule sarif.ReportingDescriptor) Severity {
	for _, bag := range []*sarif.PropertyBag{r.Properties, rule.Properties} {
		switch score, _ := strconv.ParseFloat(fmt.Sprint(valueOf(bag).Properties["security-severity"]), 64); {
		case score >= 9:
			return SeverityCritical
		case score >= 7:
			return SeverityHigh
		case score >= 4:
			return SeverityMedium
		case score > 0:
			return SeverityLow
		}
	}
	return severitiesBySARIFLevel[cmp.Or(r.Level, valueOf(rule.DefaultConfiguration).Level, "warning")]
}
