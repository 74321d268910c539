package repotest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestReleasedRoutesSubjectsAndMetricsRemain(t *testing.T) {
	d := startDaemonWithoutPlans(t)
	findServedRoutes(t, d, readReleasedList(t, "routes.txt")).expectAllOf(t, "routes.txt")
	findServedSubjects(t, d, readReleasedList(t, "subjects.txt")).expectAllOf(t, "subjects.txt")
	describeMetrics(d.MetricsRegistry()).expectAllOf(t, "metrics.txt")
}

func startDaemonWithoutPlans(t *testing.T) *daemon.Daemon {
	other := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(other.Close)
	file := filepath.Join(t.TempDir(), "bakewatch.toml")
	testkit.WriteFile(t, file, fmt.Sprintf(`plans = ["plans/*.toml"]
nats = { store = "nats", listen = "127.0.0.1:0" }
http = { listen = "127.0.0.1:0", external_url = %[1]q }
prometheus.main = { embedded = true, scrape = [%[2]q] }
prometheus.other = { url = %[1]q }
`, other.URL, other.Listener.Addr()))
	config, problems := configs.LoadDaemonConfig(file, cli.NewComponentCatalog())
	if config == nil {
		t.Fatal(problems)
	}
	d, err := daemon.OpenDaemon(t.Context(), daemon.Config{
		DaemonConfigFilePath: file, DaemonConfigAtStart: config, ComponentCatalog: cli.NewComponentCatalog(),
		ReplicaName: "test", Log: slog.New(slog.DiscardHandler),
	})
	testkit.StopOn(t, err)
	runUntilTestEnds(t, d.Run)
	testkit.ExpectWithin(t, testkit.Patience, "the daemon is active", func() bool {
		_, err := nats.FetchClientSignatureRequirements(t.Context(), d.NATSConn().RawConn())
		return err == nil
	})
	return d
}

func runUntilTestEnds(t *testing.T, run func(context.Context) error) {
	ended := make(chan error, 1)
	go func() { ended <- run(t.Context()) }()
	t.Cleanup(func() { testkit.StopOn(t, <-ended) })
}

// findServedRoutes compares answers with those to unknown paths, because an unknown watch is a 404 too.
func findServedRoutes(t *testing.T, d *daemon.Daemon, routes []string) surface {
	ask := func(route string) string {
		method, path, _ := strings.Cut(route, " ")
		request, err := http.NewRequestWithContext(t.Context(), method, "http://"+d.HTTPAddress()+path, nil)
		testkit.StopOn(t, err)
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		testkit.StopOn(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		testkit.StopOn(t, err)
		return response.Status + strings.ReplaceAll(string(body), path, "")
	}
	unknown, served := []string{ask("GET /made-up"), ask("GET /api/v1/made-up"), ask("GET /prometheus/made-up")}, surface{}
	for _, route := range routes {
		answer := ask(route)
		served[route] = !strings.HasPrefix(answer, "405") && !slices.Contains(unknown, answer)
	}
	// This daemon has neither single sign-on nor personal links.
	for _, pattern := range web.RoutePatterns() {
		served.add(pattern)
	}
	return served
}

func findServedSubjects(t *testing.T, d *daemon.Daemon, lines []string) surface {
	served := surface{}
	for _, line := range lines {
		subject, _, _ := strings.Cut(line, " ")
		if stream, err := d.NATSConn().JetStream().StreamNameBySubject(t.Context(), subject); err == nil {
			served.add(subject, "is stored in", stream)
			continue
		}
		testkit.ExpectWithin(t, testkit.Patience, "the released subject "+line, func() bool { // they are subscribed one by one
			_, err := d.NATSConn().RawConn().Request(subject, nil, 10*time.Second)
			return err == nil
		})
		served.add(subject, "is answered")
	}
	return served
}

var metricDescPattern = regexp.MustCompile(`fqName: "(bakewatch_\w+)".*constLabels: \{(.*)\}, variableLabels: \{(.*?)\}`)

// describeMetrics also finds the metrics that have no series yet.
func describeMetrics(registry *prometheus.Registry) surface {
	descs, have := make(chan *prometheus.Desc), surface{}
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	for desc := range descs {
		if m := metricDescPattern.FindStringSubmatch(desc.String()); m != nil {
			have.add(m[1])
			for label := range strings.FieldsFuncSeq(m[2]+","+m[3], func(r rune) bool { return r == ',' }) {
				name, _, _ := strings.Cut(label, "=")
				have.add(m[1], name)
			}
		}
	}
	return have
}
