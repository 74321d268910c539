package securityscan_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/securityscan"
)

func newOptions(t testing.TB) *securityscan.Options {
	t.Helper()
	o, ok := securityscan.NewRuleKind().NewDefaultOptions().(*securityscan.Options)
	if !ok {
		t.Fatal("wrong type of options")
	}
	o.FindingsSelector = `findings{tag="$version"}`
	return o
}

func TestSecurityScanVerdicts(t *testing.T) {
	day := rules.Duration(24 * time.Hour)
	scanned := func(ago time.Duration) float64 { return float64(promtest.DeploymentTime.Add(-ago).Unix()) }
	for name, test := range map[string]struct {
		fill   func(*testing.T, *promtest.InProcessServer)
		change func(*securityscan.Options)
		want   rules.Verdict
		why    string
	}{
		"findings": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="Critical"}`, 1, 1)
				s.AddGauge(t, `findings{tag="2",severity="HIGH"}`, 1, 2)
				s.AddGauge(t, `findings{tag="2",severity="Low"}`, 1, 50)
				s.AddGauge(t, `findings{tag="1",severity="Critical"}`, 1, 50)
			}, nil, rules.VerdictBreached, "3 findings. Limit: 0.",
		},
		"as many findings as allowed": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="high"}`, 1, 2)
			},
			func(o *securityscan.Options) { o.MaxFindings = quantity.MustParse("2") }, rules.VerdictHealthy, "2 findings. Limit: 2.",
		},
		"no series of a counted severity": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="low"}`, 1, 9)
			},
			nil, rules.VerdictHealthy, "0 findings.",
		},
		"a severity in the selector": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="low"}`, 1, 9)
			},
			func(o *securityscan.Options) { o.FindingsSelector = `findings{tag="$version",severity="low"}` }, rules.VerdictBreached, "9 findings.",
		},
		"a severity with special characters": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="a.b$c"}`, 1, 9)
			},
			func(o *securityscan.Options) { o.CountedSeverities = []string{"A.b$c"} }, rules.VerdictBreached, "9 findings.",
		},
		"no scan of the version": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="1",severity="high"}`, 1, 9)
			},
			nil, rules.VerdictNoData, "There is no scan of this version.",
		},
		"an old scan": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="high"}`, 1, 9)
				s.AddGauge(t, `scanned_at{tag="2"}`, 1, scanned(30*time.Hour))
			},
			func(o *securityscan.Options) { o.MaxScanAge, o.ScanTimeSelector = day, `scanned_at{tag="$version"}` }, rules.VerdictNoData, "The scan of this version is 30h old, more than 1d.",
		},
		"a recent scan": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="high"}`, 1, 9)
				s.AddGauge(t, `scanned_at{tag="2"}`, 1, scanned(time.Hour))
			},
			func(o *securityscan.Options) { o.MaxScanAge, o.ScanTimeSelector = day, `scanned_at{tag="$version"}` }, rules.VerdictBreached, "9 findings.",
		},
		"a scan of unknown age": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",severity="high"}`, 1, 9)
			},
			func(o *securityscan.Options) { o.MaxScanAge, o.ScanTimeSelector = day, `scanned_at` }, rules.VerdictNoData, "The time of the scan of this version is unknown.",
		},
		"findings without severity": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",level="CRITICAL"}`, 1, 12)
			},
			nil, rules.VerdictBlind, "no label severity; set severities = []",
		},
		"findings without severity, and severities = []": {
			func(t *testing.T, s *promtest.InProcessServer) {
				s.AddGauge(t, `findings{tag="2",level="CRITICAL"}`, 1, 12)
			},
			func(o *securityscan.Options) { o.CountedSeverities = []string{} }, rules.VerdictBreached, "12 findings.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, o := promtest.NewInProcessServer(t), newOptions(t)
			test.fill(t, server)
			if test.change != nil {
				test.change(o)
			}
			setting := promtest.NewRuleSettings("scan")
			// This must not affect the metrics of the scanner.
			setting.SeriesSelection = rules.SeriesSelection{LabelMatchers: map[string]string{"job": "checkout"}, VersionLabel: "v"}
			if got := server.EvaluateRuleRepeatedly(t, promtest.BuildRule(t, o, setting), 1)[0]; got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %q; want %v, %q", got.Verdict, got.Reason, test.want, test.why)
			}
		})
	}
}

// addFindingsOfVersion stores the findings of a version since the deployment.
func addFindingsOfVersion(t *testing.T, s *promtest.InProcessServer, version string, findings map[string]float64) {
	t.Helper()
	for labels, value := range findings {
		s.AddGauge(t, `findings{tag="`+version+`",`+labels+`}`, 1, value)
	}
}

type findingCountsByLabels = map[string]float64

const (
	criticalSeverityLabelPair = `severity="CRITICAL"`
	highSeverityLabelPair     = `severity="HIGH"`
	lowSeverityLabelPair      = `severity="LOW"`
)

func formatFindingLabels(severity, id string) string { return severity + `,cve="` + id + `"` }

func TestNewFindings(t *testing.T) {
	for name, test := range map[string]struct {
		now, before findingCountsByLabels
		id          string
		want        rules.Verdict
		why         string
	}{
		"as many as before": {
			findingCountsByLabels{criticalSeverityLabelPair: 2, highSeverityLabelPair: 9},
			findingCountsByLabels{criticalSeverityLabelPair: 2, highSeverityLabelPair: 9},
			"",
			rules.VerdictHealthy, "0 new findings. Limit: 0. In total: 11. Previous version: 11.",
		},
		"more than before":                                    {findingCountsByLabels{criticalSeverityLabelPair: 4, highSeverityLabelPair: 9}, findingCountsByLabels{criticalSeverityLabelPair: 2, highSeverityLabelPair: 9}, "", rules.VerdictBreached, "2 new findings. Limit: 0. In total: 13. Previous version: 11."},
		"fewer than before":                                   {findingCountsByLabels{criticalSeverityLabelPair: 1}, findingCountsByLabels{criticalSeverityLabelPair: 2}, "", rules.VerdictHealthy, "0 new findings."},
		"more of one severity, fewer of another":              {findingCountsByLabels{criticalSeverityLabelPair: 3, highSeverityLabelPair: 0}, findingCountsByLabels{criticalSeverityLabelPair: 2, highSeverityLabelPair: 9}, "", rules.VerdictBreached, "1 new finding."},
		"a severity that was not there before":                {findingCountsByLabels{criticalSeverityLabelPair: 3, highSeverityLabelPair: 2}, findingCountsByLabels{highSeverityLabelPair: 2}, "", rules.VerdictBreached, "3 new findings."},
		"a severity that does not count":                      {findingCountsByLabels{highSeverityLabelPair: 1, lowSeverityLabelPair: 50}, findingCountsByLabels{highSeverityLabelPair: 1, lowSeverityLabelPair: 1}, "", rules.VerdictHealthy, "In total: 1."},
		"no scan of the previous version":                     {findingCountsByLabels{criticalSeverityLabelPair: 3}, nil, "", rules.VerdictBreached, "3 findings."},
		"no scan of this version":                             {nil, findingCountsByLabels{criticalSeverityLabelPair: 3}, "", rules.VerdictNoData, "There is no scan of this version."},
		"NaN in the previous scan":                            {findingCountsByLabels{criticalSeverityLabelPair: 3}, findingCountsByLabels{criticalSeverityLabelPair: math.NaN()}, "", rules.VerdictBreached, "3 findings."},
		"NaN":                                                 {findingCountsByLabels{criticalSeverityLabelPair: math.NaN()}, findingCountsByLabels{criticalSeverityLabelPair: 3}, "", rules.VerdictNoData, "Got NaN for findings of this version."},
		"a negative number":                                   {findingCountsByLabels{criticalSeverityLabelPair: -3}, findingCountsByLabels{criticalSeverityLabelPair: 3}, "", rules.VerdictNoData, "Got -3 for findings of this version."},
		"a previous scan without severities":                  {findingCountsByLabels{criticalSeverityLabelPair: 3}, findingCountsByLabels{`level="high"`: 3}, "", rules.VerdictBlind, "the findings of the previous version have no label severity"},
		"a clean previous version":                            {findingCountsByLabels{criticalSeverityLabelPair: 3}, findingCountsByLabels{criticalSeverityLabelPair: 0}, "", rules.VerdictBreached, "3 new findings."},
		"another finding, without id":                         {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "b"): 1}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, "", rules.VerdictHealthy, "0 new findings."},
		"another finding, with id":                            {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "b"): 1}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, "cve", rules.VerdictBreached, "1 new finding. Limit: 0. In total: 1. Previous version: 1."},
		"the same finding with a higher severity":             {findingCountsByLabels{formatFindingLabels(criticalSeverityLabelPair, "a"): 1}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, "cve", rules.VerdictHealthy, "0 new findings."},
		"the same finding and more":                           {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1, formatFindingLabels(highSeverityLabelPair, "b"): 2}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, "cve", rules.VerdictBreached, "2 new findings."},
		"a finding that was fixed before":                     {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 0, formatFindingLabels(highSeverityLabelPair, "b"): 1}, "cve", rules.VerdictBreached, "1 new finding."},
		"a finding without the label id":                      {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1, highSeverityLabelPair: 3}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, "cve", rules.VerdictBlind, "1 series of findings have no label cve"},
		"a previous finding without the label id":             {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, findingCountsByLabels{highSeverityLabelPair: 3}, "cve", rules.VerdictBlind, "1 series of findings have no label cve"},
		"zero findings without the label id":                  {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1, criticalSeverityLabelPair: 0}, findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, "cve", rules.VerdictHealthy, "0 new findings."},
		"the same finding with a severity that did not count": {findingCountsByLabels{formatFindingLabels(highSeverityLabelPair, "a"): 1}, findingCountsByLabels{formatFindingLabels(lowSeverityLabelPair, "a"): 1, formatFindingLabels(highSeverityLabelPair, "z"): 1}, "cve", rules.VerdictHealthy, "0 new findings. Limit: 0. In total: 1."},
	} {
		t.Run(name, func(t *testing.T) {
			server, o := promtest.NewInProcessServer(t), newOptions(t)
			o.CountNewFindingsOnly, o.FindingIDLabel = true, test.id
			addFindingsOfVersion(t, server, "2", test.now)
			addFindingsOfVersion(t, server, "1", test.before)
			if got := evaluateVersion2(t, server, o, "1", 15); got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %q; want %v, %q", got.Verdict, got.Reason, test.want, test.why)
			}
		})
	}
}

// evaluateVersion2 evaluates version 2 some seconds after its deployment.
func evaluateVersion2(t *testing.T, server *promtest.InProcessServer, o *securityscan.Options, previous string, second float64) rules.Evaluation {
	t.Helper()
	rule := promtest.BuildRule(t, o, promtest.NewRuleSettings("scan"))
	d := rules.Deployment{Version: "2", PreviousVersion: previous, OccurredAt: promtest.DeploymentTime}
	at := promtest.TimeAfterDeployment(second)
	return rule.NewEvidence(d).AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))
}

func TestWithoutAPreviousVersionAllFindingsCountAndOnlyAsk(t *testing.T) {
	server, o := promtest.NewInProcessServer(t), newOptions(t)
	o.CountNewFindingsOnly = true
	addFindingsOfVersion(t, server, "2", findingCountsByLabels{criticalSeverityLabelPair: 3})
	if got := evaluateVersion2(t, server, o, "", 15); got.Verdict != rules.VerdictBreached || got.MaxPower != rules.PowerAsk {
		t.Errorf("%v, %v, %s", got.Verdict, got.MaxPower, got.Reason)
	}
}

func TestARedeploymentHasNoNewFindings(t *testing.T) {
	server, o := promtest.NewInProcessServer(t), newOptions(t)
	o.CountNewFindingsOnly = true
	addFindingsOfVersion(t, server, "2", findingCountsByLabels{criticalSeverityLabelPair: 3})
	if got := evaluateVersion2(t, server, o, "2", 15); got.Verdict != rules.VerdictHealthy {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

// Scanners only export images that run, so the metrics of the previous version end soon.
func TestThePreviousScanCountsForADay(t *testing.T) {
	for name, test := range map[string]struct {
		hours float64
		want  string
	}{
		"3 hours ago":  {3, "1 new finding."},
		"25 hours ago": {25, "3 findings."},
		"now":          {0, "1 new finding."},
	} {
		t.Run(name, func(t *testing.T) {
			server, o := promtest.NewInProcessServer(t), newOptions(t)
			o.CountNewFindingsOnly = true
			now := test.hours * 3600
			server.AddSamples(t, `findings{tag="1",severity="high"}`, promtest.Sample{SecondsAfterDeployment: 0, Value: 2}, promtest.Sample{SecondsAfterDeployment: 10, Value: promtest.StaleMarker})
			server.AddSamples(t, `findings{tag="2",severity="high"}`, promtest.Sample{SecondsAfterDeployment: now + 10, Value: 3})
			if got := evaluateVersion2(t, server, o, "1", now+15); got.Verdict != rules.VerdictBreached || !strings.HasPrefix(got.Reason, test.want) {
				t.Errorf("%v, %s", got.Verdict, got.Reason)
			}
		})
	}
}

// An older scan would lack vulnerabilities that became known since then.
func TestThePreviousScanMustBeRecent(t *testing.T) {
	ago := func(d time.Duration) float64 { return float64(promtest.DeploymentTime.Add(-d).Unix()) }
	for name, test := range map[string]struct {
		then float64
		want rules.Verdict
		why  string
	}{
		"recent":         {ago(2 * time.Hour), rules.VerdictBreached, "1 new finding."},
		"old":            {ago(48 * time.Hour), rules.VerdictBreached, "3 findings."},
		"of unknown age": {0, rules.VerdictBreached, "3 findings."},
	} {
		t.Run(name, func(t *testing.T) {
			server, o := promtest.NewInProcessServer(t), newOptions(t)
			o.CountNewFindingsOnly, o.MaxScanAge, o.ScanTimeSelector = true, rules.Duration(24*time.Hour), `scanned_at{tag="$version"}`
			addFindingsOfVersion(t, server, "2", findingCountsByLabels{highSeverityLabelPair: 3})
			addFindingsOfVersion(t, server, "1", findingCountsByLabels{highSeverityLabelPair: 2})
			server.AddGauge(t, `scanned_at{tag="2"}`, 1, ago(time.Hour))
			if test.then > 0 {
				server.AddGauge(t, `scanned_at{tag="1"}`, 1, test.then)
			}
			if got := evaluateVersion2(t, server, o, "1", 15); got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %q; want %v, %q", got.Verdict, got.Reason, test.want, test.why)
			}
		})
	}
}

func TestFindingsOfTheTargetHoldNoRecoveryBack(t *testing.T) {
	for name, test := range map[string]struct {
		newOnly bool
		want    rules.Verdict
	}{
		"new_only":     {true, rules.VerdictLowTraffic},
		"all findings": {false, rules.VerdictLowTraffic},
	} {
		t.Run(name, func(t *testing.T) {
			server, o := promtest.NewInProcessServer(t), newOptions(t)
			o.CountNewFindingsOnly = test.newOnly
			addFindingsOfVersion(t, server, "2", findingCountsByLabels{criticalSeverityLabelPair: 0})
			// Version 2 has fixed this one.
			addFindingsOfVersion(t, server, "1", findingCountsByLabels{criticalSeverityLabelPair: 1})
			rule := promtest.BuildRule(t, o, promtest.NewRuleSettings("scan"))
			verifier, ok := rule.(rules.RuleWithOwnRollbackVerification)
			if !ok {
				t.Fatal("the rule is no RuleWithOwnRollbackVerification")
			}
			target, at := rules.Deployment{Version: "1", PreviousVersion: "2", OccurredAt: promtest.DeploymentTime}, promtest.TimeAfterDeployment(15)
			if got := verifier.NewVerificationEvidence(target).AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(target))); got.Verdict != test.want {
				t.Errorf("%v, %s", got.Verdict, got.Reason)
			}
		})
	}
}

func TestVersionsByDigest(t *testing.T) {
	server, o := promtest.NewInProcessServer(t), newOptions(t)
	o.FindingsSelector, o.CountNewFindingsOnly = `findings{digest=~"(sha256:)?$version"}`, true
	server.AddGauge(t, `findings{digest="sha256:2",severity="high"}`, 1, 3)
	server.AddGauge(t, `findings{digest="sha256:1",severity="high"}`, 1, 1)
	if got := evaluateVersion2(t, server, o, "1", 15); got.Verdict != rules.VerdictBreached || !strings.Contains(got.Reason, "2 new findings.") {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*securityscan.Options)
		key    string
	}{
		"findings of any version":  {func(o *securityscan.Options) { o.FindingsSelector = "findings" }, "findings"},
		"scanned without findings": {func(o *securityscan.Options) { o.FindingsSelector, o.ScanTimeSelector = "", "scanned" }, "findings"},
		"unreported severity":      {func(o *securityscan.Options) { o.FindingsSelector, o.CountedSeverities = "", []string{"grave"} }, "severities"},
		"half a finding":           {func(o *securityscan.Options) { o.MaxFindings = quantity.MustParse("0.5") }, "max"},
		"an empty severity":        {func(o *securityscan.Options) { o.CountedSeverities = []string{" "} }, "severities"},
		"scanned alone":            {func(o *securityscan.Options) { o.ScanTimeSelector = "scanned_at" }, "scanned"},
		"scanned as an expression": {func(o *securityscan.Options) { o.MaxScanAge, o.ScanTimeSelector = 1, "max(scanned_at)" }, "scanned"},
		"negative scanned_within":  {func(o *securityscan.Options) { o.MaxScanAge = -1 }, "scanned_within"},
		"id without new_only":      {func(o *securityscan.Options) { o.FindingIDLabel = "cve" }, "id"},
		"an id of the exporter":    {func(o *securityscan.Options) { o.CountNewFindingsOnly, o.FindingIDLabel = true, "pod" }, "id"},
		"an invalid id":            {func(o *securityscan.Options) { o.CountNewFindingsOnly, o.FindingIDLabel = true, "__name__" }, "id"},
		"scanned_within alone":     {func(o *securityscan.Options) { o.MaxScanAge = rules.Duration(time.Hour) }, "scanned_within"},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOptions(t)
			test.change(o)
			if fieldErr, ok := errors.AsType[*rules.ConfigKeyError](o.Check()); !ok || fieldErr.Key != test.key {
				t.Errorf("got %v", o.Check())
			}
		})
	}
}
