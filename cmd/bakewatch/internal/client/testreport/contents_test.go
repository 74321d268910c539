package testreport

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/securityscan"
)

func trivyImage(layers, result string) string {
	return `{"SchemaVersion": 2, "ArtifactName": "shop:2.4.0", "Metadata": {"DiffIDs": [` + layers + `]}, "Results": [{` + result + `}]}`
}

func vulnerabilities(findings ...string) string {
	var all []string
	for _, one := range findings {
		f := strings.Fields(one)
		all = append(all, fmt.Sprintf(`{"VulnerabilityID": %q, "Severity": %q, "PkgName": %q, "InstalledVersion": %q, "Layer": {"DiffID": %q}}`, f[0], f[1], f[2], f[3], f[4]))
	}
	return `"Vulnerabilities": [` + strings.Join(all, ",") + `]`
}

// sendScan takes a scanner's file the way that bakewatch evidence does.
func sendScan(t *testing.T, text string, at time.Time) []rules.Report {
	t.Helper()
	d := testOptions.Release
	results, err := summarize(testOptions, text)
	if err != nil {
		t.Fatal(err)
	}
	d.Evidence = results
	body, err := events.EncodeRequest(events.Request{Deployment: d})
	if err != nil {
		t.Fatal(err)
	}
	got, err := events.Reader{}.ReadRequest("", body)
	if err != nil {
		t.Fatal(err)
	}
	return []rules.Report{{TestResult: got.Evidence[0], At: at}}
}

func TestAFindingInAPackageOfThePreviousVersionOnlyAsks(t *testing.T) {
	const openssl, zlib = "CVE-2 CRITICAL openssl 1:3.0-r1 base", "CVE-3 HIGH zlib 1.3 app2"
	const asks, rollsBack = "breached ask: The package of each", "breached auto: "
	withOpenSSL := trivyImage(`"base", "app2"`, vulnerabilities(openssl))
	listing := func(release string, more int) string {
		return `"Packages": [` + strings.Join(numbered(`{"Name": "p%d", "Version": "1"},`, more), "") + `{"Name": "openssl", "Epoch": 1, "Version": "3.0", "Release": "` + release + `"}]`
	}
	grype := func(layer, matches string) string {
		return `{"matches": [` + matches + `], "source": {"target": {"userInput": "shop:2.4.0", "layers": [{"digest": "` + layer + `"}]}}}`
	}
	const match = `{"vulnerability": {"id": "CVE-2", "severity": "High"}, "artifact": {"name": "openssl", "version": "3", "locations": [{"layerID": "base"}]}}`
	sarif := func(id, version string) string {
		return sarifRun(`, "results": [{"ruleId": "` + id + `", "level": "error", "message": {"text": "Package: openssl\nInstalled Version: ` + version + `\nSeverity: HIGH"}}]`)
	}
	many := trivyImage("", vulnerabilities(numbered("CVE-%d HIGH a 1 base", rules.MaxFindingIDs+1)...))
	for name, c := range map[string]struct{ before, now, want string }{
		"the same layer":            {trivyImage(`"base", "app1"`, ""), withOpenSSL, asks},
		"another layer":             {trivyImage(`"older", "app1"`, ""), withOpenSSL, rollsBack},
		"another finding in it":     {trivyImage(`"older"`, vulnerabilities("CVE-1 LOW openssl 1:3.0-r1 older")), withOpenSSL, asks},
		"another version of it":     {trivyImage(`"older"`, vulnerabilities("CVE-1 LOW openssl 1:3.0-r0 older")), withOpenSSL, rollsBack},
		"it is listed":              {trivyImage(`"older"`, listing("r1", 500)), withOpenSSL, asks},
		"a later layer upgraded it": {trivyImage(`"base", "upgrade"`, listing("r2", 0)), withOpenSSL, rollsBack},
		"too many are listed":       {trivyImage(`"base"`, listing("r1", 5*maxWords)), withOpenSSL, asks},
		"one of two is new":         {trivyImage(`"base", "app1"`, ""), trivyImage(`"base", "app2"`, vulnerabilities(openssl, zlib)), rollsBack},
		"a secret is new":           {trivyImage(`"base"`, ""), trivyImage(`"base"`, vulnerabilities(openssl)+`, "Secrets": [{"RuleID": "key", "Severity": "HIGH"}]`), rollsBack},
		"Grype, the same layer":     {grype("base", ""), grype("base", match), asks},
		"Grype, another layer":      {grype("older", ""), grype("base", match), rollsBack},
		"SARIF, the same version":   {sarif("CVE-1", "3"), sarif("CVE-2", "3"), asks},
		"SARIF, another version":    {sarif("CVE-1", "2"), sarif("CVE-2", "3"), rollsBack},
		"only numbers":              {trivyImage("", ""), many, "of scans that are 6h apart"},
	} {
		for _, isNewOnly := range []bool{true, false} {
			at := time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)
			options, _ := securityscan.NewRuleKind().NewDefaultOptions().(*securityscan.Options)
			options.CountNewFindingsOnly = isNewOnly
			rule, err := options.BuildRule(rules.RuleSettings{})
			if err != nil {
				t.Fatal(err)
			}
			evidence := rule.NewEvidence(rules.Deployment{OccurredAt: at})
			reader, _ := evidence.(interface{ FollowReports(rules.Reports) })
			reader.FollowReports(rules.Reports{Own: sendScan(t, c.now, at), Previous: sendScan(t, c.before, at.Add(-6*time.Hour))})
			e := evidence.AddQueryResultsAndEvaluate(at, nil)
			if got := fmt.Sprintf("%s %s: %s %s", e.Verdict, e.MaxPower, e.MaxPowerReason, e.Reason); !strings.Contains(got, c.want) {
				t.Errorf("%s, new_only = %v:\ngot  %s\nwant %s", name, isNewOnly, got, c.want)
			}
		}
	}
}

func numbered(format string, count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}
