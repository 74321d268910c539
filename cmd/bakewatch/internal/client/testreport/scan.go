package testreport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Severity says how bad a scan's finding is. It is a flag's value.
type Severity int

// The severities. Findings without one count as low.
const (
	SeverityLow Severity = iota
	SeverityMedium
	SeverityHigh
	SeverityCritical
)

var severityNames = []string{"low", "medium", "high", "critical"}

func (s Severity) String() string { return severityNames[s] }

// Type implements pflag.Value.
func (Severity) Type() string { return "severity" }

// Set implements pflag.Value.
func (s *Severity) Set(name string) error {
	i := slices.Index(severityNames, strings.ToLower(name))
	if i < 0 {
		return fmt.Errorf("use %s", rules.JoinOr(severityNames))
	}
	*s = Severity(i)
	return nil
}

func parseSeverity(name string) Severity {
	return Severity(max(0, slices.Index(severityNames, strings.ToLower(name))))
}

// scan is what the reports of all scanners have in common.
type scan struct {
	toolName, finishedAt string
	images, commits      []string // what was scanned
	idsBySeverity        [SeverityCritical + 1][]string
	incompleteReason     string // why finding nothing proves nothing
}

func (s scan) toResult(o Options) (rules.TestResult, error) {
	image, err := findImageOfRelease(s.images, o.Release)
	if err != nil {
		return rules.TestResult{}, err
	}
	r := rules.TestResult{Kind: rules.TestSecurity, Name: s.toolName, TestedAt: parseTime(s.finishedAt), HasPassed: s.incompleteReason == ""}
	r.IsRepeatable = s.finishedAt == "" && image == "" && len(s.commits) == 0
	r.Findings, r.IsIncomplete = s.listFindings(), s.incompleteReason != ""
	var counts []string
	for severity, ids := range slices.Backward(s.idsBySeverity[:]) {
		if count := len(ids); count > 0 {
			counts = append(counts, quantity.FormatNumber(float64(count))+" "+Severity(severity).String())
			r.HasPassed = r.HasPassed && Severity(severity) < o.FailingSeverity
		}
	}
	if r.Summary = "no findings"; len(counts) > 0 {
		r.Summary = fmt.Sprintf("findings: %s (fails from %s)", strings.Join(counts, ", "), o.FailingSeverity)
	}
	if image != "" { // scans of several images don't replace each other
		r.Name, r.Summary = r.Name+" "+rules.ParseVersionName(image).Image, r.Summary+" in "+image
	}
	if s.incompleteReason != "" {
		r.Summary = s.incompleteReason + "; " + r.Summary
	}
	return r, checkCommits(s.commits, o.Release)
}

type trivyFinding struct{ Severity, Status, VulnerabilityID, ID, RuleID, Name string }

// summarizeTrivy declares the few fields that it needs, because the module with Trivy's types is the whole scanner.
// The same goes for Grype.
func summarizeTrivy(text []byte, o Options) (rules.TestResult, error) {
	var report struct {
		CreatedAt, ArtifactName, ArtifactType string
		Metadata                              struct {
			RepoTags, RepoDigests []string
			Commit                string
		}
		Results []*struct{ Vulnerabilities, Misconfigurations, Secrets, Licenses []trivyFinding }
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return rules.TestResult{}, fmt.Errorf("not a report of Trivy: %w", err)
	}
	s := scan{toolName: "Trivy", finishedAt: report.CreatedAt, images: slices.Concat(report.Metadata.RepoTags, report.Metadata.RepoDigests)}
	if report.ArtifactType == "" || report.ArtifactType == "container_image" {
		s.images = slices.Insert(s.images, 0, report.ArtifactName)
	}
	if report.Metadata.Commit != "" {
		s.commits = []string{report.Metadata.Commit}
	}
	if len(report.Results) == 0 || slices.Contains(report.Results, nil) {
		s.incompleteReason = "Trivy found nothing to scan"
		return s.toResult(o)
	}
	for _, r := range report.Results {
		for _, finding := range slices.Concat(r.Vulnerabilities, r.Misconfigurations, r.Secrets, r.Licenses) {
			if finding.Status != "PASS" && finding.Status != "EXCEPTION" {
				s.addFinding(parseSeverity(finding.Severity), cmp.Or(finding.VulnerabilityID, finding.ID, finding.RuleID, finding.Name))
			}
		}
	}
	return s.toResult(o)
}

func summarizeGrype(text []byte, o Options) (rules.TestResult, error) {
	var report struct {
		Matches    []struct{ Vulnerability struct{ ID, Severity string } }
		Source     struct{ Target json.RawMessage }
		Descriptor struct{ Timestamp string }
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return rules.TestResult{}, fmt.Errorf("not a report of Grype: %w", err)
	}
	var image struct {
		UserInput         string
		Tags, RepoDigests []string
	}
	_ = json.Unmarshal(report.Source.Target, &image) // for a folder, it is a string
	s := scan{toolName: "Grype", finishedAt: report.Descriptor.Timestamp, images: slices.Concat(image.Tags, image.RepoDigests)}
	if !strings.HasSuffix(image.UserInput, ".tar") {
		s.images = slices.Insert(s.images, 0, strings.TrimPrefix(strings.TrimPrefix(image.UserInput, "docker:"), "registry:"))
	}
	if report.Matches == nil || report.Source.Target == nil {
		s.incompleteReason = "the report doesn't show what Grype scanned"
	}
	for _, match := range report.Matches {
		s.addFinding(parseSeverity(match.Vulnerability.Severity), match.Vulnerability.ID)
	}
	return s.toResult(o)
}
