package testreport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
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
	findings             [SeverityCritical + 1][]finding
	contents             contents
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
	r.Contents = s.contents.words()
	var counts []string
	for severity, findings := range slices.Backward(s.findings[:]) {
		if count := len(findings); count > 0 {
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

type trivyFinding struct {
	Severity, Status, VulnerabilityID, ID, RuleID, Name string
	PkgName, InstalledVersion                           string
	Layer                                               struct{ DiffID string }
}

type trivyPackage struct {
	Name, Version, Release string
	Epoch                  int
}

// place has the version as a finding's InstalledVersion.
func (p trivyPackage) place() place {
	version := p.Version
	if p.Release != "" {
		version += "-" + p.Release
	}
	if p.Epoch != 0 {
		version = strconv.Itoa(p.Epoch) + ":" + version
	}
	return place{name: p.Name, version: version}
}

// summarizeTrivy declares the few fields that it needs, because the module with Trivy's types is the whole scanner.
// The same goes for Grype.
func summarizeTrivy(text []byte, o Options) (rules.TestResult, error) {
	var report struct {
		CreatedAt, ArtifactName, ArtifactType string
		Metadata                              struct {
			RepoTags, RepoDigests, DiffIDs []string
			Commit                         string
		}
		Results []*struct {
			Vulnerabilities, Misconfigurations, Secrets, Licenses []trivyFinding
			Packages                                              []trivyPackage
		}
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
	s.contents.layers = report.Metadata.DiffIDs
	for _, r := range report.Results {
		for _, p := range r.Packages {
			s.contents.addListed(p.place())
		}
		for _, f := range slices.Concat(r.Vulnerabilities, r.Misconfigurations, r.Secrets, r.Licenses) {
			if f.Status != "PASS" && f.Status != "EXCEPTION" {
				s.addFinding(parseSeverity(f.Severity), cmp.Or(f.VulnerabilityID, f.ID, f.RuleID, f.Name), place{f.PkgName, f.InstalledVersion, f.Layer.DiffID})
			}
		}
	}
	return s.toResult(o)
}

type grypeArtifact struct {
	Name, Version string
	Locations     []struct{ LayerID string }
}

// place has the layer of the first location, which is the file that names the package.
func (a grypeArtifact) place() place {
	in := place{name: a.Name, version: a.Version}
	if len(a.Locations) > 0 {
		in.layer = a.Locations[0].LayerID
	}
	return in
}

func summarizeGrype(text []byte, o Options) (rules.TestResult, error) {
	var report struct {
		Matches []struct {
			Vulnerability struct{ ID, Severity string }
			Artifact      grypeArtifact
		}
		Source     struct{ Target json.RawMessage }
		Descriptor struct{ Timestamp string }
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return rules.TestResult{}, fmt.Errorf("not a report of Grype: %w", err)
	}
	var image struct {
		UserInput         string
		Tags, RepoDigests []string
		Layers            []struct{ Digest string }
	}
	_ = json.Unmarshal(report.Source.Target, &image) // for a folder, it is a string
	s := scan{toolName: "Grype", finishedAt: report.Descriptor.Timestamp, images: slices.Concat(image.Tags, image.RepoDigests)}
	if !strings.HasSuffix(image.UserInput, ".tar") {
		s.images = slices.Insert(s.images, 0, strings.TrimPrefix(strings.TrimPrefix(image.UserInput, "docker:"), "registry:"))
	}
	if report.Matches == nil || report.Source.Target == nil {
		s.incompleteReason = "the report doesn't show what Grype scanned"
	}
	for _, layer := range image.Layers {
		s.contents.layers = append(s.contents.layers, layer.Digest)
	}
	for _, match := range report.Matches {
		s.addFinding(parseSeverity(match.Vulnerability.Severity), match.Vulnerability.ID, match.Artifact.place())
	}
	return s.toResult(o)
}
