package rules

import (
	"encoding/json"
	"time"
)

// ReadsReports reports whether the rule judges what `bakewatch evidence` reports, and no metrics.
func (s RuleSpec) ReadsReports() bool {
	if s.Kind != "security-scan" {
		return s.Kind == "check"
	}
	var options struct{ Findings string }
	return json.Unmarshal(s.Options, &options) == nil && options.Findings == ""
}

// Reports are the test results that a watch knows: the latest of each kind and name.
type Reports struct {
	Own, Previous []Report
	// Ignored is a sentence about the last report that came for another version or build.
	Ignored string
}

// Report is a test result, and when it came.
type Report struct {
	TestResult
	At                time.Time `json:"at"`
	IsAfterDeployment bool      `json:"after_deployment,omitempty"`
}

// Limits of the IDs in ScanFindings, which are journaled.
const (
	MaxFindingIDs     = 400
	MaxFindingIDBytes = 64
)

// ScanFindings are by severity.
type ScanFindings map[string]Findings

// MarshalJSON never writes null, which would be read as findings that no one has counted.
func (f ScanFindings) MarshalJSON() ([]byte, error) {
	if f == nil {
		return []byte("{}"), nil
	}
	return json.Marshal(map[string]Findings(f))
}

// ScanSeverities lists the keys of ScanFindings, the worst first.
func ScanSeverities() []string { return []string{"critical", "high", "medium", "low"} }

// Findings are those of one severity.
type Findings struct {
	Count int      `json:"count"`
	IDs   []string `json:"ids,omitempty"` // one for each finding, or none
	// Packages has, for each ID, words that stand for its package in its version, and for its layer. See TestResult.Contents.
	Packages []string `json:"packages,omitempty"`
}
