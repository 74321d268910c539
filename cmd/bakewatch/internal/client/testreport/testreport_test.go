package testreport

import (
	"crypto/rand"
	"io"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
)

var testOptions = Options{Release: rules.Deployment{Service: "shop", Environment: "production", Version: "2.4.0"}, FailingSeverity: SeverityHigh, MaxErrorRatio: 0.01}

func summarize(o Options, texts ...string) ([]rules.TestResult, error) {
	var files []File
	for _, text := range texts {
		files = append(files, File{"report", func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }})
	}
	return Summarize(files, o)
}

func junit(cases string) string {
	return `<?xml version="1.0" encoding="ISO-8859-1"?><testsuites><testsuite name="unit">` + cases + `</testsuite></testsuites>`
}

func k6(failures, thresholds string) string {
	return `{"metrics": {"http_reqs": {"count": 1000}, "http_req_failed": {"passes": ` + failures + `}, "http_req_duration": {"p(95)": 90, "thresholds": {` + thresholds + `}}}}`
}

func k6Results(failures, failedChecks string) string {
	return `{"config": {}, "metadata": {}, "results": {"checks": {"metrics": [{"name": "checks_failed", "values": {"rate": ` + failedChecks + `}}]}, "metrics": [
		{"name": "http_reqs", "values": {"count": 1000}}, {"name": "http_req_failed", "values": {"matches": ` + failures + `}}, {"name": "http_req_duration", "values": {"p(95)": 90}}]}}`
}

func trivy(image, results string) string {
	return `{"SchemaVersion": 2, "ArtifactName": "` + image + `", "ArtifactType": "container_image", "Results": [` + results + `]}`
}

func sarifRun(fields string) string {
	return `{"version": "2.1.0", "runs": [{"tool": {"driver": {"name": "CodeQL", "rules": [
		{"id": "sql", "properties": {"security-severity": "9.8"}}, {"id": "strict", "defaultConfiguration": {"level": "error"}}]}}` + fields + `}]}`
}

var wantsByReport = map[string]string{
	junit(`<testcase/><testcase><skipped/></testcase>`):                           "functional (unit) passed: 2 tests, 0 failed, 1 skipped",
	"\ufeff" + junit("<testcase><system-out>\x1b[0m\xe9</system-out></testcase>"): "passed: 1 test",
	junit(`<testcase><flakyFailure/></testcase>`):                                 "passed",
	junit(`<testsuite><testcase name="a&#10;b"><error/></testcase></testsuite>`):  "failed: 1 test, 1 failed, first a b",
	junit(``):                                       "failed: 0 tests, 0 failed, none ran",
	junit(`<testcase status="notrun"/>`):            "failed: 1 test, 0 failed, 1 skipped, none ran",
	`<testsuite tests="9"/>`:                        "failed: 0 tests",
	`<testsuite errors="1"><testcase/></testsuite>`: "failed: 1 test, 0 failed, but a suite reports failures",
	`<testsuite name="pytest"><testcase classname="tests.b"/><testcase classname="tests.a"/></testsuite>`: "(tests.a) passed",
	`<html></html>`: "format is unknown",
	`<!DOCTYPE a [<!ENTITY a "aaaa"><!ENTITY b "&a;&a;">]><testsuite name="&b;"/>`: "defines XML entities",
	junit(strings.Repeat("<a>", 200)):                                              "nested deeper",

	k6("50", `"p(95)<99": false`):        "performance (k6) passed: 1,000 requests, 50 errors, p95 90ms",
	k6("0", `"p(95)<80": true`):          "failed: crossed http_req_duration p(95)<80",
	k6("0", `"p(95)<99": {"ok": true}`):  "passed",
	k6("0", `"p(95)<80": {"ok": false}`): "failed",
	k6("10", ``):                         "passed",
	k6("11", ``):                         "failed: more than 1% of requests failed",
	k6("1001", ``):                       "impossible",
	`{"metrics": {}}`:                    "has no http_reqs",
	`{"metrics": {"iterations": {"count": 5, "thresholds": {"count>1": false}}}}`: "passed: 5 iterations",
	`{"Total": {"sampleCount": 200, "errorCount": 3}}`:                            "performance (JMeter) failed",
	`{"Total": {"sampleCount": 0, "errorCount": 0}}`:                              "impossible",

	k6Results("1", "0"):                             "(k6) passed: 1,000 requests, 1 error, p95 90ms; this format has no thresholds",
	k6Results("null", "0"):                          "has no passes or matches",
	k6Results("11", "0"):                            "failed: more than 1% of requests failed",
	k6Results("0", "0.5"):                           "failed: more than 1% of checks failed",
	`{"config": {}, "metadata": {}, "results": {}}`: "has no http_reqs",

	`{"총계": {"sampleCount": 9, "errorCount": 0}, "metrics": {}, "matches": {}}`:                    "(JMeter) passed",
	`{"Total": {"sampleCount": 9, "errorCount": 3}, "total": {"sampleCount": 2, "errorCount": 0}}`: "(JMeter) failed",
	`{"Total": {"sampleCount": 9, "errorCount": 0}, "Pay": {"sampleCount": 9, "errorCount": 9}}`:   "give no sampler that name",
	`{"Total": {"sampleCount": 9, "errorCount": 0}, "Pay": {"sampleCount": 18, "errorCount": 0}}`:  "(JMeter) passed",

	`<testsuite name="a.B-20260501235959" timestamp="2026-05-02T00:10:00"/>`:     "(a.B)",
	`<testsuite name="e2e (2026-05-01T09:00:00.5Z)"/>`:                           "(e2e)",
	`<testsuite name="migrate_20240101120000" timestamp="2026-05-01T09:00:00"/>`: "(migrate_20240101120000)",
	`<testsuite name="shard-2"/>`:                                                "(shard-2)",

	trivy("r.example/shop:v2.4.0", `{"Vulnerabilities": [{"Severity": "MEDIUM"}, {"Severity": "UNKNOWN"}]}`): "security (Trivy shop) passed: findings: 1 medium, 1 low (fails from high) in r.example/shop:v2.4.0",
	trivy("shop:2.4.0", `{"Secrets": [{"Severity": "CRITICAL"}]}`):                                           "failed: findings: 1 critical",
	trivy("shop:2.4.0", `{"Misconfigurations": [{"Severity": "HIGH", "Status": "PASS"}]}`):                   "passed: no findings",
	trivy("shop:2.4.0", ``):     "failed: Trivy found nothing to scan",
	trivy("shop:2.3.9", `{}`):   "is about shop:2.3.9, not shop 2.4.0",
	trivy("shop:latest", `{}`):  "is about shop:latest",
	trivy("search:2.4.0", `{}`): "is about search:2.4.0",
	`{"matches": [{"vulnerability": {"severity": "High"}}], "source": {"target": {"userInput": "docker:shop:2.4.0"}}}`: "(Grype shop) failed: findings: 1 high",
	`{"matches": [], "source": {"target": {"userInput": "a.tar", "tags": ["shop:2.3.9"]}}}`:                            "is about shop:2.3.9",
	`{"matches": [], "source": {"target": "."}}`:                                                                       "(Grype) passed",
	`{"matches": []}`: "failed",

	sarifRun(`, "results": []`): "security (CodeQL) passed: no findings",
	sarifRun(``):                "failed",
	sarifRun(`, "results": [{"ruleId": "sql", "level": "note"}, {"ruleIndex": 1}, {"ruleId": "x"}]`):                        "failed: findings: 1 critical, 1 high, 1 medium",
	sarifRun(`, "results": [{"ruleId": "sql", "suppressions": [{"kind": "inSource"}]}, {"ruleId": "sql", "kind": "pass"}]`): "passed: no findings",
	sarifRun(`, "results": [{"ruleId": "sql", "suppressions": [{"status": "rejected"}]}]`):                                  "failed",
	sarifRun(`, "results": [], "invocations": [{"executionSuccessful": false}]`):                                            "failed",
	sarifRun(`, "results": [], "properties": {"imageName": "shop:2.3.9"}`):                                                  "is about shop:2.3.9",
	`{"version": "2.1.0", "runs": []}`:     "failed",
	`{"version": "2.1.0", "runs": [null]}`: "failed",

	trivy("shop:2.4.0", `null`): "failed",

	" \n":    "is empty",
	"{}":     "format is unknown",
	"PASSED": "format is unknown",
}

func TestReportsAreJudgedByTheirContent(t *testing.T) {
	for text, want := range wantsByReport {
		var got string
		if results, err := summarize(testOptions, text); err != nil {
			got = err.Error()
		} else {
			got = results[0].Describe()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%.300s\ngot  %s\nwant %s", text, got, want)
		}
	}
}

func TestReportThatIsCutOffIsRefused(t *testing.T) {
	for _, text := range []string{junit(`<testcase/><testcase/>`), k6("0", ""), trivy("shop:2.4.0", "{}"), sarifRun(`, "results": []`)} {
		for length := range len(text) {
			if results, err := summarize(testOptions, text[:length]); err == nil {
				t.Errorf("%s: %+v", text[:length], results)
			}
		}
	}
}

func TestJUnitFilesAreOneResultInAnyOrder(t *testing.T) {
	good, bad := junit(`<testcase/>`), `<testsuite name="api" timestamp="2026-05-01T09:00:00.5"><testcase><failure/></testcase></testsuite>`
	a, _ := summarize(testOptions, good, bad)
	b, _ := summarize(testOptions, bad, good)
	if len(a) != 1 || a[0] != b[0] || a[0].HasPassed || a[0].TestedAt.Hour() != 9 {
		t.Errorf("%+v and %+v", a, b)
	}
}

func TestScanMustBeAboutTheNamedArtifactAndCommit(t *testing.T) {
	a, b := strings.Repeat("a", 64), strings.Repeat("b", 64)
	text := `{"SchemaVersion": 2, "ArtifactName": "web:2.4.0", "Metadata": {"RepoDigests": ["web@sha256:` + a + `"], "Commit": "` + a[:40] + `"}, "Results": [{}]}`
	for _, c := range []struct {
		artifact, commit string
		isAccepted       bool
	}{
		{"web:2.4.0", a[:7], true},
		{"web@sha256:" + a, "", true},
		{"web:2.4.0@sha256:" + b, "", false},
		{"api:2.4.0", "", false},
		{"web:2.4.0", b[:7], false},
	} {
		o := testOptions
		o.Release.Artifact, o.Release.Commit = c.artifact, c.commit
		if _, err := summarize(o, text); (err == nil) != c.isAccepted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestEndlessInputIsRefused(t *testing.T) {
	_, err := Summarize([]File{{"stdin", func() (io.ReadCloser, error) { return io.NopCloser(rand.Reader), nil }}}, testOptions)
	if err == nil || !strings.Contains(err.Error(), "stdin: the report is larger than 32 MiB") {
		t.Error(err)
	}
}

// FuzzSummarize checks that the daemon accepts whatever a report says.
func FuzzSummarize(f *testing.F) {
	for text := range wantsByReport {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d := testOptions.Release
		d.Evidence, _ = summarize(testOptions, text)
		if _, err := events.EncodeRequest(events.Request{Deployment: d}); err != nil && !strings.Contains(err.Error(), "quantiles") {
			t.Error(err)
		}
	})
}

func TestScanKeepsTheIDsOfItsWorstFindings(t *testing.T) {
	minor := strings.Repeat(`{"VulnerabilityID": "CVE-2", "Severity": "LOW"},`, rules.MaxFindingIDs)
	results, err := summarize(testOptions, `{"SchemaVersion": 2, "ArtifactName": "shop:2.4.0", "Results": [{"Vulnerabilities": [`+minor+
		`{"VulnerabilityID": "CVE-1", "Severity": "HIGH"}], "Secrets": [{"RuleID": "\u001b`+strings.Repeat("x", 99)+`", "Severity": "CRITICAL"}]}]}`, junit(""))
	if err != nil {
		t.Fatal(err)
	}
	d := testOptions.Release
	d.Evidence = results
	body, _ := events.EncodeRequest(events.Request{Deployment: d})
	if d, err = (events.Reader{}).ReadRequest("", body); err != nil {
		t.Fatal(err)
	}
	if f := *d.Evidence[0].Findings; f["high"].IDs[0] != "CVE-1" || len(f["critical"].IDs) != 1 || f["low"].IDs != nil || f["low"].Count != rules.MaxFindingIDs || !d.Evidence[1].IsIncomplete {
		t.Errorf("got %s", body)
	}
}

func TestFindingsThatDoNotAddUpAreRefused(t *testing.T) {
	for _, f := range []rules.ScanFindings{
		{"grave": {}},
		{"high": {Count: -1}},
		{"high": {IDs: []string{"a"}}},
		{"high": {Count: 1, IDs: []string{"a\n"}}},
		{"high": {Count: 1, Packages: []string{"a"}}},
		{"high": {Count: 1, IDs: []string{"a"}, Packages: []string{"a\n"}}},
	} {
		d := testOptions.Release
		d.Evidence = []rules.TestResult{{Kind: rules.TestSecurity, Findings: &f}}
		if _, err := events.EncodeRequest(events.Request{Deployment: d}); err == nil || !strings.Contains(err.Error(), "evidence.0.findings") {
			t.Errorf("%v: %v", f, err)
		}
	}
}
