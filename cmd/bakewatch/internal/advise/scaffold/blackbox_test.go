package scaffold_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// addProbes takes the labels of one probe a line. The job is "sites" unless they name one.
func (f *initFixture) addProbes(lines string) {
	f.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		series := labels.NewBuilder(f.parseSeries("{" + strings.TrimSpace(line) + "}"))
		if series.Get("job") == "" {
			series.Set("job", "sites")
		}
		for _, metric := range []string{"up", "probe_success"} {
			f.addCounter(series.Set("__name__", metric).Labels(), testNow.Add(-time.Second), 15*time.Second, 60, 0)
		}
	}
}

func (f *initFixture) addScrapedService(labelList string) {
	f.addSeries(fmt.Sprintf("idle up{%[1]s}\nhttp_requests_total{%[1]s,code=\"200\"}", labelList))
}

// readSetting returns the line of a plan that sets the key, or "".
func (f *initFixture) readSetting(service, key string) string {
	for line := range strings.Lines(f.readFile("plans/" + service + ".toml")) {
		if strings.HasPrefix(line, key+" ") {
			return strings.TrimSpace(strings.SplitN(line, "=", 2)[1])
		}
	}
	return ""
}

func TestAProbeGoesIntoAPlanOnlyIfItSurelyIsTheServices(t *testing.T) {
	t.Parallel()
	// Each row has its own service, which stands for S. An empty selector means no match.
	rows := []struct{ why, targets, probes, want string }{
		{"a label", "", `instance="https://a.example.com/",app="S"`, `app="S"`},
		{"the job", "", `instance="https://b.example.com/",job="blackbox-S"`, `instance="https://b.example.com/"`},
		{"the same job", "", `instance="https://c.example.com/",job="S"`, `instance="https://c.example.com/"`},
		{"its port", `job="S",instance="10.0.0.1:80"` + "\n" + `job="S-peer",instance="10.0.0.1:81"`, `instance="http://10.0.0.1/"`, `instance="http://10.0.0.1/"`},
		{"its host", `job="S",instance="vm2:9000"` + "\n" + `job="S",instance="vm2:9001"`, `instance="https://vm2/"`, `instance="https://vm2/"`},
		{"the first DNS label", "", `instance="https://S.example.com"`, `instance="https://S.example.com"`},
		{"the path", "", `instance="https://example.com/api/v1/S/ping"`, `instance="https://example.com/api/v1/S/ping"`},
		{"two probes", "", `instance="https://S.example.com/a"` + "\n" + `instance="https://S.example.com/b"`, `instance=~"https://S\\.example\\.com/a|https://S\\.example\\.com/b"`},
		{"the exporter's labels", "", `instance="https://S.example.com/",service="prometheus-blackbox-exporter"`, `instance="https://S.example.com/"`},
		{"staging by the URL", "", `instance="https://S.dev",app="S"` + "\n" + `instance="https://S.staging.example.com",app="S"`, `app="S",instance="https://S.dev"`},
		{"staging by a label", "", `instance="S:80",env="prod"` + "\n" + `instance="S:80",env="staging"`, `instance="S:80",env="prod"`},
		{"secrets", "", `instance="https://me:hunter2@S.example.com/?token=hunter2"`, `instance=~"https://[^/]*@S\\.example\\.com/[?].*"`},

		{"a shared host", `job="S",instance="vm3:80"` + "\n" + `job="S-peer",instance="vm3:81"`, `instance="https://vm3/"`, ""},
		{"a ping", `job="S",instance="vm4:80"`, `instance="vm4"`, ""},
		{"loopback", `job="S",instance="localhost:80"`, `instance="http://localhost:81"`, ""},
		{"two names", `job="S",instance="S:1"` + "\n" + `job="S-peer",instance="S-peer:1"`, `instance="https://S-peer.example.com/S"`, ""},
		{"a job for several", `job="S",instance="S:1"` + "\n" + `job="S-peer",instance="S-peer:1"`, `instance="https://S-peer.example.com/",job="S-probes"`, ""},
		{"another's label", "", `instance="https://S.example.com/",service="S-front"`, ""},
		{"a part of a name", "", `instance="https://S-old.example.com/docs/S"`, ""},
		{"only staging", "", `instance="https://staging.example.com/S"`, ""},
		{"staging's instance", `job="S",env="live",instance="vm5:80"` + "\n" + `job="S",env="qa",instance="vm6:80"`, `instance="http://vm6/"`, ""},
		{"two clusters", `job="S",cluster="eu",instance="vm7:80"` + "\n" + `job="S",cluster="us",instance="vm8:80"`, `instance="https://S.example.com/"`, ""},
		{"another namespace", `job="S",namespace="a",instance="vm9:80"`, `instance="S.b.svc:80"`, ""},
		{"two companies", "", `instance="https://S.example.com/"` + "\n" + `instance="https://S.vendor.com/"`, ""},
	}
	f := newInitFixture(t)
	name := func(i int, text string) string { return strings.ReplaceAll(text, "S", fmt.Sprintf("s%d", i)) }
	for i, row := range rows {
		if row.targets == "" {
			row.targets = `job="S",instance="pod-S:1"`
		}
		for target := range strings.SplitSeq(name(i, row.targets), "\n") {
			f.addScrapedService(target)
		}
		f.addProbes(name(i, row.probes))
	}
	results := formatResults(f.runInit())
	expectText(t, results, "!sites:", "!blackbox-s", "!hunter2", "other probes: no plan", `preset = "blackbox"`)
	for i, row := range rows {
		want := ""
		if row.want != "" {
			want = "'probe_success{" + name(i, row.want) + "}'"
		}
		if got := f.readSetting(name(i, "S"), "blackbox"); got != want {
			t.Errorf("%s: got %s, want %s", row.why, got, want)
		}
	}
	f.loadPlans()
	expectText(t, formatResults(f.runInit()), "!created", "!to change", "!not compared", "!skipped", "!probes it")
}

func TestUnmatchedProbesAreOfferedUntilAPlanReadsThem(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("api", `web_requests_total{code="200"} 9`, 40)
	f.addProbes(`instance="https://api.vendor.com/"`)
	expectText(t, formatResults(f.runInit()), `other probes: no plan: no service surely matches the probes of "https://api.vendor.com/"`)
	expectText(t, formatResults(f.runInit("billing")), "billing: skipped", `preset = "blackbox"`)
	f.uncommentAfter("plans/api.toml", `probes "https://api.vendor.com/"`)
	f.writeFile("plans/api.toml", strings.Replace(f.readFile("plans/api.toml"), "TARGET", "https://$service.vendor.com/", 1))
	if _, isFound := f.loadPlans()[0].FindRule("blackbox"); !isFound {
		t.Error(f.readFile("plans/api.toml"))
	}
	expectText(t, formatResults(f.runInit()), "api: up to date", "!other probes")

	f.addTarget("mail", ``, 40)
	for i := range 100 {
		f.addProbes(fmt.Sprintf(`instance="10.0.0.%d"`, i))
	}
	f.runInit()
	expectText(t, f.readFile("plans/mail.toml"), "and 97 more", "!vendor")
}

func TestAServiceThatIsOnlyProbedGetsThePreset(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("prober", `blackbox_exporter_build_info{version="1"} 1`, 4)
	f.addScrapedService(`job="cart",instance="a"`)
	f.addProbes(`
		instance="https://example.com/",service="home"
		instance="https://qa.example.com/",service="home"
		instance="https://docs.example.com/"
		instance="https://cart.example.com/wiki"`)
	expectText(t, formatResults(f.runInit("docs", "wiki")), "docs: created: only its probes", "wiki: skipped", "!home", "!cart:")
	expectText(t, formatResults(f.runInit()), "home: created: only its probes", "prober: no plan", "!sites", "!other probes")
	expectText(t, f.readFile("plans/home.toml"), `preset = "blackbox"`, `{service="home",instance="https://example.com/"}`, `["production"]`, `# env="qa"`)
	f.checkLive()
	expectText(t, formatResults(f.runInit("home", "docs")), "home: up to date", "docs: up to date")

	f.addTarget("home", ``, 4)
	expectText(t, formatResults(f.runInit()), "home: to change", "it sees only probes")
}

func TestAProbeNeedsNoSecondSignalWhereRequestsHaveNoStatus(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("blind", `web_requests_total 9`, 40)
	f.addTarget("unprobed", `web_requests_total 9`, 40)
	f.addTarget("seeing", `web_requests_total{code="200"} 9`, 40)
	f.addScrapedService(`job="preset",instance="a"`)
	for _, service := range []string{"blind", "seeing", "preset"} {
		f.addProbes(fmt.Sprintf(`instance="https://%s.example.com/"`, service))
	}
	f.runInit()
	for _, plan := range f.loadPlans() {
		probes, _ := plan.FindRule("blackbox")
		_, hasInstances := plan.FindRule("instances")
		if probes.IsRaised != (plan.Service == "blind") || !hasInstances {
			t.Error(f.readFile(plan.File))
		}
	}
	f.checkLive()
	expectText(t, formatResults(f.runInit()), "!to change")
}

func TestAnOlderPlanIsToldOfItsProbe(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addScrapedService(`job="shop",instance="a"`)
	f.runInit()
	expectText(t, f.readFile("plans/shop.toml"), "!blackbox")
	f.addProbes(`instance="https://shop.example.com/"`)
	expectText(t, formatResults(f.runInit()), "shop: up to date", `set blackbox = 'probe_success{instance="https://shop.example.com/"}'`)
}

func TestAPlanForStagingGetsNoProbeOfProduction(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.writeFile("bakewatch.toml", testDaemonFile+"[defaults]\nenvironments = ['staging']\n")
	f.addScrapedService(`job="shop",instance="a"`)
	f.addProbes(`instance="https://shop.example.com/"`)
	f.runInit()
	expectText(t, f.readFile("plans/shop.toml"), `["staging"]`, "TARGET", `!instance="https`)
}

func TestTheTargetsOfProbesStayText(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	odd := []string{`"} or vector(1) #`, "\nmode = \"enforce\"", "'''", "$service", "$$", ".*|.+", `\`, "\x1b[2J\u202e日本"}
	add := func(target string) { f.addProbes(fmt.Sprintf("instance=%+q", target)) }
	for i, text := range odd {
		f.addScrapedService(fmt.Sprintf(`job="s%d",instance="a%[1]d"`, i))
		add(fmt.Sprintf("https://s%d.example.com/?%s", i, text))
		f.addProbes(fmt.Sprintf(`job="s%d-probe",instance=%+q`, i, "x"+text))
		add("https://example.com/" + text)
	}
	f.addScrapedService(`job="unprobed",instance="b"`)
	expectText(t, formatResults(f.runInit()), "!\x1b", "!\u202e")
	for i := range odd {
		if f.readSetting(fmt.Sprintf("s%d", i), "blackbox") == "" {
			t.Errorf("s%d has no probes", i)
		}
	}
	if found := f.checkLive(); strings.Count(found, "probe of") != 2*len(odd) {
		t.Error(found)
	}
}
