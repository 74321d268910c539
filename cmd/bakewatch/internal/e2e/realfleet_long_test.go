//go:build long

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"text/template"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

const realServicesDir = "../../../../tools/services"

// realFleet is services, proxies, a Prometheus and a daemon, each a process. testdata/programs has their configuration.
type realFleet struct {
	realSite
	Services []*realService
	Jobs     map[string]int // the ports to scrape
}

func newRealFleet(t *testing.T) *realFleet {
	t.Helper()
	_, err := os.Stat(realServicesDir + "/node_modules")
	skipIfMissing(t, err)
	skipWithoutPrograms(t, "prometheus", "caddy", "haproxy", "node", "curl")
	f := &realFleet{realSite: newRealSite(t), Jobs: map[string]int{}}
	if out, err := exec.Command("go", "build", "-C", realServicesDir, "-buildvcs=false", "-o", f.Dir, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f.Jobs["caddy"], f.Jobs["haproxy"] = f.reservePort(), f.reservePort()
	return f
}

// addService starts version 1.0.0. Behind a proxy, the service itself isn't scraped.
func (f *realFleet) addService(program, behavior string, want realResult) {
	s := &realService{Name: program + "-" + behavior, Program: program, Port: f.reservePort(), behavior: behavior, want: want, stopProcess: func() {}}
	s.command = []string{filepath.Join(f.Dir, "services"), "client_golang"}
	switch program {
	case "otel", "grpc":
		s.command[1] = program
	case "express":
		s.command = []string{"node", realServicesDir + "/express.js"}
	}
	if _, isProxy := f.Jobs[program]; isProxy {
		s.UsersPort = f.reservePort()
	} else {
		s.UsersPort, f.Jobs[s.Name] = s.Port, s.Port
	}
	s.deploy(f.Context(), "1.0.0", "good")
	f.Cleanup(func() { s.stopProcess() })
	f.Services = append(f.Services, s)
}

func (f *realFleet) render(name string) string {
	var text strings.Builder
	if err := template.Must(template.ParseFiles("testdata/programs/"+name)).Execute(&text, f); err != nil {
		f.Fatal(err)
	}
	return text.String()
}

func (f *realFleet) startProxies() {
	f.createOrReplaceDaemonFile("haproxy.cfg", f.render("haproxy.cfg"))
	f.createOrReplaceDaemonFile("caddy.json", f.render("caddy.json.tmpl"))
	startTestProcessAndAwaitReady(f.T, func() bool { return isPortOpen(f.Jobs["haproxy"]) }, "haproxy", "-db", "-f", filepath.Join(f.Dir, "haproxy.cfg"))
	startTestProcessAndAwaitReady(f.T, func() bool { return isPortOpen(f.Jobs["caddy"]) },
		"env", "XDG_DATA_HOME="+f.Dir, "XDG_CONFIG_HOME="+f.Dir, "caddy", "run", "--config", filepath.Join(f.Dir, "caddy.json"))
}

func (f *realFleet) startUsersAndPrometheus() {
	var users sync.WaitGroup
	f.Cleanup(users.Wait)
	start := time.Now()
	for _, s := range f.Services {
		users.Go(func() { s.sendRequests(f.Context()) })
	}
	p := startRealPrometheusInFolder(f.T, f.Dir, f.render("prometheus.yml"))
	f.waitForAll("has served users", func(s *realService) bool { return s.served.Load() >= 100 })
	p.waitForScrapes(len(f.Jobs))
	p.extendBackwards(filepath.Join(f.Dir, "data"), start)
	p.waitForScrapes(len(f.Jobs))
	f.PrometheusURL = p.serverURL
}

func (f *realFleet) waitForAll(what string, is func(*realService) bool) {
	f.Helper()
	for _, s := range f.Services {
		testkit.ExpectWithin(f.T, testkit.Patience, s.Name+" "+what, func() bool { return is(s) })
	}
}

// configureDaemon also serves what its executor and its channels call.
func (f *realFleet) configureDaemon() {
	mux := http.NewServeMux()
	for _, s := range f.Services {
		mux.HandleFunc("GET /live/"+s.Name, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintln(w, s.liveVersion())
			s.wasAsked.Store(true)
		})
		mux.HandleFunc("PUT /live/"+s.Name+"/1.0.0", func(http.ResponseWriter, *http.Request) { s.deploy(f.Context(), "1.0.0", "good") })
	}
	f.serveToolAndChannels(mux)
	f.createOrReplaceDaemonFile("bakewatch.toml", f.render("bakewatch.toml"))
}
