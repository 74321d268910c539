package securityscan_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

// report is one VulnerabilityReport. Its series have the labels of pkg/metrics/collector.go in trivy-operator.
type report struct {
	repository, tag             string
	findings                    string // such as "Critical:CVE-1:openssl High:CVE-2:zlib"
	registry, digest, container string
}

func (r report) export(t *testing.T, s *promtest.InProcessServer, workload int) {
	// A ServiceMonitor renames the report's namespace, and reportResourceLabels copies labels of the workload.
	labels := fmt.Sprintf(`job="trivy-operator",namespace="trivy-system",exported_namespace="n%[1]d",k8s_label_team="t%[1]d",name="replicaset-w%[1]d-app",`+
		`resource_kind="ReplicaSet",resource_name="w%[1]d",container_name=%[5]q,image_registry=%[2]q,image_repository=%[3]q,image_digest="sha256:%[4]s"`,
		workload, cmp.Or(r.registry, "index.docker.io"), r.repository, cmp.Or(r.digest, r.tag), cmp.Or(r.container, "app"))
	if r.tag != "" {
		labels += fmt.Sprintf(",image_tag=%q", r.tag)
	}
	for _, severity := range []string{"Critical", "High", "Medium", "Low", "Unknown"} {
		s.AddGauge(t, fmt.Sprintf("trivy_image_vulnerabilities{%s,severity=%q}", labels, severity), 1, float64(strings.Count(r.findings, severity)))
	}
	for finding := range strings.FieldsSeq(r.findings) {
		parts := strings.Split(finding, ":")
		s.AddGauge(t, fmt.Sprintf(`trivy_vulnerability_id{%s,severity=%q,vuln_id=%q,resource=%q,installed_version="1",class="os-pkgs",last_modified_date="%d"}`,
			labels, parts[0], parts[1], parts[2], workload), 1, 1)
	}
}

const byTag = `trivy_image_vulnerabilities{image_tag="$version"}`

func judgeReports(t *testing.T, selector string, isNewOnly bool, d rules.Deployment, reports []report) rules.Evaluation {
	t.Helper()
	server, o := promtest.NewInProcessServer(t), newOptions(t)
	o.FindingsSelector, o.CountNewFindingsOnly = selector, isNewOnly
	for i, r := range reports {
		r.export(t, server, i)
	}
	d.Service, d.Version, d.PreviousVersion, d.OccurredAt = cmp.Or(d.Service, "shop"), "2", "1", promtest.DeploymentTime
	rule, at := promtest.BuildRule(t, o, promtest.NewRuleSettings("scan")), promtest.TimeAfterDeployment(15)
	return rule.NewEvidence(d).AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))
}

func TestMoreReportsAndOtherImagesChangeNothing(t *testing.T) {
	old := report{repository: "acme/shop", tag: "1", findings: "High:CVE-1:a High:CVE-1:b"}
	now := report{repository: "acme/shop", tag: "2", findings: old.findings + " Critical:CVE-2:c Low:CVE-3:a"}
	for seed, workloads := range []int{0, 1, 2, 3, 5, 8, 500} {
		random, reports := rand.New(rand.NewPCG(uint64(seed), 0)), []report{old, now}
		for range workloads {
			more := reports[random.IntN(2)]
			more.registry = fmt.Sprint("mirror", random.IntN(2))
			if random.IntN(3) == 0 {
				more.repository, more.findings = fmt.Sprint("acme/shop-", random.IntN(50)), "Critical:CVE-9:a"
			}
			reports = append(reports, more)
		}
		for selector, ids := range map[string]string{byTag: "New IDs: CVE-2.", `trivy_vulnerability_id{image_tag="$version"}`: "such as CVE-2."} {
			got := judgeReports(t, selector, true, rules.Deployment{}, reports)
			for _, want := range []string{"1 new finding. Limit: 0. In total: 3. Previous version: 2.", "New by severity: 1 critical.", ids, "Image: acme/shop."} {
				if got.Verdict != rules.VerdictBreached || got.MaxPower != rules.PowerAuto || !strings.Contains(got.Reason, want) {
					t.Errorf("%d workloads: %s, at most %s: %q lacks %q", workloads, got.Verdict, got.MaxPower, got.Reason, want)
				}
			}
		}
	}
}

func TestOnlyTheDeployedImageIsJudged(t *testing.T) {
	clean := func(repository, tag string) report { return report{repository: repository, tag: tag} }
	bad := func(repository string) report {
		return report{repository: repository, tag: "2", findings: "Critical:CVE-1:a"}
	}
	web := rules.Deployment{Service: "web"}
	for name, c := range map[string]struct {
		matcher string
		d       rules.Deployment
		reports []report
		want    string
	}{
		"by the service's name":             {reports: []report{clean("acme/shop", "2"), bad("acme/workshop")}, want: "healthy"},
		"by the workload's image":           {d: rules.Deployment{Image: "r.example:5000/acme/store:2"}, reports: []report{clean("acme/store", "2"), bad("acme/shop"), bad("other/store")}, want: "healthy"},
		"by the event's artifact":           {d: rules.Deployment{Artifact: "pkg:oci/store?tag=2"}, reports: []report{clean("acme/store", "2"), bad("acme/shop")}, want: "healthy"},
		"an artifact that is no image":      {d: rules.Deployment{Artifact: "pkg:maven/acme/core@2"}, reports: []report{bad("acme/shop")}, want: "breached auto"},
		"the only one, without an old scan": {d: web, reports: []report{bad("acme/webapp")}, want: "IDs: CVE-1."},
		"the only one, with an old scan":    {d: web, reports: []report{clean("acme/store", "1"), bad("acme/store")}, want: "breached auto"},
		"the only one is a stranger":        {reports: []report{clean("library/redis", "2")}, want: "no-data"},
		"by the container's name":           {d: web, reports: []report{{repository: "acme/store", tag: "2", container: "web"}, bad("acme/mail")}, want: "don't count: acme/mail."},
		"a workload's images add up":        {matcher: `,resource_name=~"w0|w1"`, reports: []report{clean("acme/shop", "2"), bad("acme/proxy")}, want: "breached auto"},
		"not scanned yet":                   {reports: []report{clean("acme/shop", "1"), bad("acme/mail")}, want: "Only other images have its tag: acme/mail"},
		"never scanned":                     {d: rules.Deployment{Image: "acme/shop:2"}, reports: []report{clean("acme/mail", "2")}, want: "no-data"},
		"two with the service's name":       {reports: []report{clean("acme/shop", "2"), bad("other/shop")}, want: "was deployed: acme/shop and other/shop"},
		"none with the service's name":      {d: web, reports: []report{clean("acme/store", "1"), bad("acme/mail")}, want: "no-data"},
		"the only one with both tags":       {d: web, reports: []report{clean("acme/store", "1"), clean("acme/mail", "1"), bad("acme/mail")}, want: "breached ask"},
		"a list of repositories adds up":    {matcher: `,image_repository=~"acme/a|acme/b"`, reports: []report{bad("acme/a"), bad("acme/b")}, want: "2 findings"},
		"a wide pattern names none":         {matcher: `,image_repository=~"acme/.*"`, reports: []report{clean("acme/shop", "2"), bad("acme/mail")}, want: "healthy"},
		"a moved tag with a digest":         {d: rules.Deployment{Image: "acme/shop:2@sha256:ab"}, reports: []report{{repository: "acme/shop", tag: "2", digest: "ab"}, bad("acme/shop")}, want: "healthy"},
		"a moved tag without one":           {reports: []report{{repository: "acme/shop", tag: "2", digest: "ab"}, bad("acme/shop")}, want: "1 finding."},
		"a report without a tag":            {d: rules.Deployment{Image: "acme/shop@sha256:ab"}, reports: []report{{repository: "acme/shop", digest: "ab"}}, want: "It runs by its digest"},
	} {
		e := judgeReports(t, strings.Replace(byTag, "}", c.matcher+"}", 1), false, c.d, c.reports)
		if got := fmt.Sprint(e.Verdict, e.MaxPower, " ", e.Reason); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestEachOfSeveralImagesIsComparedWithItself(t *testing.T) {
	scan := func(repository, tag, findings string) report {
		return report{repository: repository, tag: tag, findings: findings}
	}
	const old, fresh = "Critical:CVE-1:a", "Critical:CVE-2:a"
	for name, c := range map[string]struct {
		reports []report
		want    []string
	}{
		"one is fixed, and the other gets worse": {
			[]report{scan("a", "1", old), scan("a", "2", ""), scan("b", "1", ""), scan("b", "2", fresh)},
			[]string{"breached ask 1 new finding.", "New by severity: 1 critical. New IDs: CVE-2."},
		},
		"one gets worse": {
			[]report{scan("a", "1", old), scan("a", "2", old), scan("b", "1", ""), scan("b", "2", fresh)},
			[]string{"breached auto 1 new finding."},
		},
		"one is split off":           {[]report{scan("a", "1", old), scan("a", "2", ""), scan("b", "2", old)}, []string{"healthy"}},
		"one isn't scanned yet":      {[]report{scan("a", "1", ""), scan("b", "1", ""), scan("a", "2", "")}, []string{"no-data", "no scan of b"}},
		"the other is bad meanwhile": {[]report{scan("a", "1", ""), scan("b", "1", ""), scan("a", "2", fresh)}, []string{"breached auto"}},
		"one has no earlier scan":    {[]report{scan("a", "1", ""), scan("a", "2", ""), scan("b", "2", old)}, []string{"breached ask"}},
		"one is renamed":             {[]report{scan("a", "1", old), scan("b", "2", old)}, []string{"healthy"}},
	} {
		e := judgeReports(t, `trivy_image_vulnerabilities{image_tag="$version",image_repository=~"a|b"}`, true, rules.Deployment{}, c.reports)
		for _, want := range c.want {
			if got := fmt.Sprintf("%s %s %s", e.Verdict, e.MaxPower, e.Reason); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}

func TestAnotherExportersPackagesAddUpAndItsWorkloadsDoNot(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	for _, namespace := range []string{"staging", "production"} {
		for _, name := range []string{`name="openssl"`, `name="zlib"`, `name="zlib",container_name="jobs"`} {
			server.AddGauge(t, fmt.Sprintf(`findings{tag="2",severity="high",namespace=%q,%s}`, namespace, name), 1, 3)
		}
	}
	if got := evaluateVersion2(t, server, newOptions(t), "1", 15); !strings.HasPrefix(got.Reason, "9 findings.") {
		t.Error(got.Reason)
	}
}

func TestAnExportedFindingInAnOldPackageOnlyAsks(t *testing.T) {
	old := report{repository: "acme/shop", tag: "1", findings: "Low:CVE-1:openssl"}
	for added, want := range map[string]rules.Power{
		"Critical:CVE-2:openssl":                 rules.PowerAsk,
		"Critical:CVE-2:openssl Low:CVE-3:zlib":  rules.PowerAsk,
		"Critical:CVE-2:openssl High:CVE-3:zlib": rules.PowerAuto,
	} {
		now := report{repository: "acme/shop", tag: "2", findings: old.findings + " " + added}
		for _, selector := range []string{byTag, `trivy_vulnerability_id{image_tag="$version"}`} {
			got := judgeReports(t, selector, true, rules.Deployment{}, []report{old, now})
			if got.Verdict != rules.VerdictBreached || got.MaxPower != want || strings.Contains(got.Reason, "Only numbers") {
				t.Errorf("%s, %s: %s, at most %s: %s", selector, added, got.Verdict, got.MaxPower, got.Reason)
			}
		}
	}
}
