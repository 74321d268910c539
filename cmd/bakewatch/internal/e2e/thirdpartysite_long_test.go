//go:build long

package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

const (
	proberProgram = "prometheus-blackbox-exporter"
	// neighborProgram is the lightest. Its probe shows that the prober works.
	neighborProgram = "nginx"
	neighborService = "neighbor"
)

// observerLauncher starts a site's Prometheus and its daemon at the lowest priority. All daemons query at the same instants, and only
// during a watch. On shared cores, that would make each service slower from its release on, and a healthy one would rightly page.
var observerLauncher = []string{"nice", "-n", "19"}

// thirdPartySite is the services of one trial, with their prober, their Prometheus and their daemon.
type thirdPartySite struct {
	realSite
	Services   []*thirdPartyService
	ProberPort int
	// ProxyMetricsPort is 0 unless a program is always behind the proxy.
	ProxyMetricsPort int

	released      []*thirdPartyService
	prober, proxy *testProcess
	prometheus    *realPrometheus
	database      *testPostgreSQL // nil: no program needs one
}

// startThirdPartySite returns when all services serve and are probed. Prometheus and the daemon don't run yet.
func startThirdPartySite(t *testing.T, programs map[string]thirdPartyProgram, trial thirdPartyTrial) *thirdPartySite {
	t.Helper()
	f := &thirdPartySite{realSite: newRealSite(t)}
	for _, name := range slices.Concat(trial.Released, trial.Unreleased) {
		f.addService(name, programs[name], trial.Fault.needsProxy())
	}
	f.released = f.Services[:len(trial.Released)]
	f.addService(neighborService, programs[neighborProgram], false)
	if trial.Fault.needsProxy() || f.ProxyMetricsPort != 0 {
		f.startProxy(f.render("haproxy.cfg"))
	}
	for _, s := range f.Services {
		s.waitUntilItServes()
	}
	f.ProberPort = f.reservePort()
	f.startProber(f.render("blackbox.yml"))
	return f
}

func (f *thirdPartySite) addService(name string, p thirdPartyProgram, isBehindProxy bool) {
	ports := map[string]int{}
	for _, name := range []string{"port", "front", "metrics", "spare", "unused"} {
		ports[name] = f.reservePort()
	}
	switch {
	case p.Proxied:
		f.ProxyMetricsPort = f.reservePort()
	case !isBehindProxy:
		ports["front"] = ports["port"]
	}
	database := ""
	if p.Database {
		database = f.shareDatabase()
	}
	f.Services = append(f.Services, startThirdPartyService(f.T, name, p, ports, database))
}

// shareDatabase starts the site's PostgreSQL for the first program that needs it, and returns the folder of its socket.
func (f *thirdPartySite) shareDatabase() string {
	if f.database == nil {
		f.database = startPostgreSQLOrSkip(f.T)
	}
	return f.database.socketFolder
}

func (f *thirdPartySite) render(name string) string {
	return fillTestTemplate(f.T, strings.Join(readTestFileLines(f.T, thirdPartyDir, name), "\n")+"\n", f)
}

func (f *thirdPartySite) startProxy(config string) {
	f.createOrReplaceDaemonFile("haproxy.cfg", config)
	isReady := func() bool { return isPortOpen(cmp.Or(f.ProxyMetricsPort, f.Services[0].Ports["front"])) }
	f.proxy = startTestProcessAndAwaitReady(f.T, isReady, "haproxy", "-db", "-f", filepath.Join(f.Dir, "haproxy.cfg"))
}

func (f *thirdPartySite) startProber(config string) {
	f.createOrReplaceDaemonFile("blackbox.yml", config)
	f.prober = startTestProcessAndAwaitReady(f.T, func() bool { return isPortOpen(f.ProberPort) }, proberProgram,
		"--config.file="+filepath.Join(f.Dir, "blackbox.yml"), fmt.Sprint("--web.listen-address=127.0.0.1:", f.ProberPort))
}

func (f *thirdPartySite) startUsersAndPrometheus() {
	for _, s := range f.Services {
		if s.Name != neighborService {
			s.startUsers()
		}
	}
	f.prometheus = startRealPrometheusInFolder(f.T, f.Dir, f.render("prometheus.yml"), observerLauncher...)
	f.PrometheusURL = f.prometheus.serverURL
}

func (f *thirdPartySite) startDaemonAsObserver() {
	self, err := os.Executable()
	if err != nil {
		f.Fatal(err)
	}
	command := slices.Concat(observerLauncher, []string{self, "run", "--config", "bakewatch.toml"})
	startTestProgram(f.T, command[0], f.Dir, f.daemonOutput, nil, command[1:]...)
}

// listFailingProbes asks the prober, and returns the names of their modules.
func (f *thirdPartySite) listFailingProbes(s *thirdPartyService) (modules []string) {
	for i, probe := range s.Probes {
		module := fmt.Sprint(s.Name, "_", i)
		metrics := s.runScript(fmt.Sprintf("curl -fsS -H 'X-Prometheus-Scrape-Timeout-Seconds: 5' -G -d module=%s --data-urlencode target=%s http://127.0.0.1:%d/probe", module, probe.Target, f.ProberPort))
		if !strings.Contains(metrics, "\nprobe_success 1") {
			modules = append(modules, module)
		}
	}
	return modules
}

var proxiedServerPattern = regexp.MustCompile(`server only \S+`)

func (f *thirdPartySite) causeFault(fault outageFault) {
	// A port is reserved only for a minute, so on 127.0.0.1 another trial's server may have it by now.
	nowhere := fmt.Sprint("127.0.0.2:", f.Services[0].Ports["unused"])
	switch fault {
	case "":
	case proberStops:
		f.prober.kill()
	case proberReachesNothing: // its way out is a proxy that has gone
		f.prober.kill()
		f.startProber(strings.ReplaceAll(f.render("blackbox.yml"), "http: {", fmt.Sprintf("http: { proxy_url: 'http://%s', ", nowhere)))
	case proxyStops:
		f.proxy.kill()
	case proxyReachesNothing:
		f.proxy.kill()
		f.startProxy(proxiedServerPattern.ReplaceAllString(f.render("haproxy.cfg"), "server only "+nowhere))
	case databaseStops:
		f.database.stop()
	default:
		f.Fatalf("there is no fault %q", fault)
	}
}

func (f *thirdPartySite) configureDaemon() {
	tool := http.NewServeMux()
	for _, s := range f.released {
		tool.HandleFunc("GET /live/"+s.Name, func(w http.ResponseWriter, _ *http.Request) {
			live, _ := s.readState()
			fmt.Fprintln(w, live)
			s.wasAsked.Store(true)
		})
		tool.HandleFunc("PUT /live/"+s.Name+"/{version}", func(w http.ResponseWriter, r *http.Request) {
			if r.PathValue("version") != s.oldVersion() {
				f.Errorf("%s is to go back to %s, want %s", s.Name, r.PathValue("version"), s.oldVersion())
				w.WriteHeader(http.StatusNotFound)
				return
			}
			s.rollBack()
		})
	}
	f.serveToolAndChannels(tool)
	f.createOrReplaceDaemonFile("bakewatch.toml", f.render("bakewatch.toml"))
}

// writePlansWithInit adds only the template. Where init has missed a service's probes, it adds them too.
func (f *thirdPartySite) writePlansWithInit() {
	// On a busy machine a scrape times out now and then. Init then skips that service, and says to run it again.
	testkit.Poll(f.T, time.Second, testkit.Patience, "init finds every service up", func() bool {
		out, _ := f.runCommand("init")
		f.Log(out)
		return !strings.Contains(out, "all its targets are down")
	})
	os.MkdirAll(filepath.Join(f.Dir, "plans"), 0o700)
	for _, s := range f.released {
		file := "plans/" + s.Name + ".toml"
		plan := strings.Join(readTestFileLines(f.T, f.Dir, file), "\n")
		switch {
		case plan == "":
			s.addedToPlan = "the plan"
			plan = fmt.Sprintf("service = %q\nowner = 'oncall'\npreset = 'blackbox'", s.Name)
		case !probesOfPlanPattern.MatchString(plan):
			s.addedToPlan = "the line blackbox"
			plan = fmt.Sprintf("blackbox = 'probe_success{service=%q}'\n%s", s.Name, plan)
		}
		plan = "extends = 'enforced'\n" + plan + "\n"
		f.createOrReplaceDaemonFile(file, plan)
		f.Logf("%s:\n%s", file, plan)
	}
	out, code := f.runCommand("check")
	if code != 0 {
		f.Fatalf("check: exit %d\n%s", code, out)
	}
}

var probesOfPlanPattern = regexp.MustCompile(`(?m)^(blackbox *=|preset *= *.blackbox)`)

func (f *thirdPartySite) announce(s *thirdPartyService) {
	out, code := f.runCommand("announce", "--service", s.Name, "--version", s.newVersion(), "--by", "ana")
	if code != 0 {
		f.Fatalf("announce: exit %d\n%s", code, out)
	}
}
