package rules

import "time"

// TestKind is what was tested before a release.
type TestKind string

// The kinds of tests.
const (
	TestFunctional     TestKind = "functional"
	TestPerformance    TestKind = "performance"
	TestSecurity       TestKind = "security"
	TestUserExperience TestKind = "user-experience"
)

// ValidValues lists the kinds as they are written in a plan.
func (TestKind) ValidValues() []string {
	return []string{string(TestFunctional), string(TestPerformance), string(TestSecurity), string(TestUserExperience)}
}

// TestResult is evidence about a version: the summary of one report. Every value comes from outside.
type TestResult struct {
	Kind TestKind `json:"kind"`
	// Name tells results of one kind apart. A later result of the same kind and name replaces the earlier.
	Name      string `json:"name,omitempty"`
	HasPassed bool   `json:"passed"`
	Summary   string `json:"summary,omitempty"` // such as "212 tests, 0 failed"
	Link      string `json:"link,omitempty"`
	Digest    string `json:"digest,omitempty"` // SHA-256 of the report
	// IsRepeatable means that the tool writes the same bytes for every version with the same findings.
	IsRepeatable bool             `json:"repeatable,omitempty"`
	TestedAt     time.Time        `json:"tested_at,omitzero"` // as the report says
	LoadTest     *LoadTestSummary `json:"load_test,omitempty"`
	Findings     *ScanFindings    `json:"findings,omitempty"` // nil: no scanner has counted them
	// Contents has words for the packages and layers that a scan has seen. A finding with one of them is in the scanned version too.
	Contents string `json:"contents,omitempty"`
	// IsIncomplete means that nothing was tested, so the result says nothing about the version.
	IsIncomplete bool `json:"incomplete,omitempty"`
}

// Describe returns text such as "functional (unit) passed: 212 tests, 0 failed".
func (r TestResult) Describe() string {
	text := string(r.Kind)
	if r.Name != "" {
		text += " (" + r.Name + ")"
	}
	text += map[bool]string{true: " passed", false: " failed"}[r.HasPassed]
	if r.Summary != "" {
		text += ": " + r.Summary
	}
	return text
}

// MaxTestResultsPerEvent also limits a request.
const MaxTestResultsPerEvent = 32

// The keys of Deployment.InstructionsByAudience.
const (
	AudienceInternal = "internal"
	AudienceUsers    = "users"
)
