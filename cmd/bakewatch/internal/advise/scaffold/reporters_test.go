package scaffold_test

import (
	"strings"
	"testing"
)

func TestAmbientServicesAreReadFromOneReporter(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addSeries(strings.NewReplacer("REQUESTS{", `istio_requests_total{response_code="200",response_flags="-",destination_version="1",`,
		"TCP{", `istio_tcp_connections_opened_total{job="ztunnel",`, "NAME", "destination_service_name").Replace(`
		REQUESTS{job="waypoints",reporter="waypoint",NAME="cart"}
		REQUESTS{job="sidecars",reporter="source",NAME="cart"}
		REQUESTS{job="waypoints",reporter="waypoint",NAME="both"}
		REQUESTS{job="sidecars",reporter="destination",NAME="both"}
		REQUESTS{job="waypoints",reporter="waypoint",NAME="moved"}
		REQUESTS{job="waypoints",reporter="waypoint",NAME="unknown",destination_canonical_service="direct"}
		istio_requests_total{job="waypoints",reporter="waypoint",NAME="wiki",response_code="200",destination_version="unknown"}
		idle up{job="wiki",instance="a"}
		idle wiki_build_info{job="wiki",instance="a",version="4"}
		TCP{reporter="destination",NAME="cart"}
		TCP{reporter="destination",NAME="db"}
		TCP{reporter="destination",NAME="unknown",destination_canonical_service="queue"}
		TCP{reporter="source",NAME="external"}`))
	expectText(t, formatResults(f.runInit("db")), "db: no plan", "!queue")
	f.writeFile("plans/moved.toml", "service = 'moved'\nowner = 'web'\npreset = 'istio'")
	expectText(t, formatResults(f.runInit()), "!unknown", "!external",
		"cart: created: istio-waypoint, versions in the label destination_version, 0.026 requests/s", "both: created: istio,",
		`moved: to change: move the plan away and run init again: it selects reporter="destination", but the service has reporter="waypoint"`,
		"db: no plan: Istio counts only its TCP connections", "queue: no plan: Istio", "direct: no plan: its waypoint")
	expectText(t, formatResults(f.runInit()), "cart: up to date", "both: up to date", "wiki: up to date")
	expectText(t, f.readFile("plans/wiki.toml"), "proxy-error-rate", "caller_errors")
	f.writeFile("plans/both.toml", "service = 'both'\nowner = 'web'\npreset = 'istio'\nselect.match = { reporter = 'source', destination_service_name = 'both' }")
	expectText(t, formatResults(f.runInit()), "both: up to date")
}

// ztunnelSeries fills in the labels of ztunnel's opened connections.
var ztunnelSeries = strings.NewReplacer("NAME", "destination_service_name",
	"TCP{", `istio_tcp_connections_opened_total{job="ztunnel",instance="node",reporter="destination",response_flags="-",destination_version="latest",`)

func TestOnlyAServiceWithoutAnotherSourceGetsAPlanOfConnections(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addSeries(ztunnelSeries.Replace(`
		idle istio_build{job="ztunnel",instance="node",component="ztunnel"}
		TCP{NAME="db"}
		TCP{NAME="unknown",destination_canonical_service="queue"}
		TCP{NAME="cart"}
		idle istio_requests_total{job="waypoints",reporter="waypoint",NAME="cart",response_code="200"}
		TCP{NAME="worker"}
		idle up{job="worker",instance="a"}
		TCP{NAME="site"}
		idle probe_success{job="blackbox",service="site",instance="https://example.com"}
		idle probe_success{job="blackbox",instance="10.0.0.1:5432"}
		istio_tcp_connections_opened_total{job="sidecars",instance="b",reporter="destination",NAME="cache"}`))
	expectText(t, formatResults(f.runInit("cart")), "!db")
	expectText(t, formatResults(f.runInit()), "!unknown",
		"db: created: istio-ztunnel, no versions, 0.026 new connections/s", "the plan sees only TCP connections, not failed requests; give the service a waypoint",
		"cart: up to date", "worker: created: only its instances", "site: created: only its probes", "queue: no plan", "cache: no plan")
	expectText(t, f.readFile("plans/cart.toml"), "istio-waypoint")
	expectText(t, f.readFile("plans/db.toml"), `select.version = ""`, "a version that fails every request passes", `{ decide = "ask" }`, "10.0.0.1:5432")
	expectText(t, formatResults(f.runInit("db")), "db: up to date")
}

func TestAPlanOfConnectionsGivesWayToOneOfRequests(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addSeries(ztunnelSeries.Replace(`
		idle istio_build{job="ztunnel",instance="node",component="ztunnel"}
		TCP{NAME="cart"}
		TCP{NAME="quiet"}`))
	f.writeFile("plans/quiet.toml", "service = 'quiet'\nowner = 'web'\npreset = 'istio-waypoint'")
	expectText(t, formatResults(f.runInit()), "cart: created: istio-ztunnel", "quiet: not compared: only ztunnel's TCP connections")
	f.addSeries(`istio_requests_total{reporter="waypoint",destination_service_name="cart",response_code="200"}`)
	expectText(t, formatResults(f.runInit()), "cart: to change: move the plan away and run init again: it sees only connections, but the service has istio_requests_total")
}
