package daemon

import (
	"testing"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

func TestNATSExecutorWithoutURLUsesTheDaemonsServer(t *testing.T) {
	folder := t.TempDir()
	writeTestFiles(t, folder, map[string]string{"bakewatch.toml": `
		plans = ['plans/*.toml']
		nats = { store = 'nats', listen = '127.0.0.1:0' }
		http = { listen = '127.0.0.1:0' }
		prometheus.main = { url = 'http://127.0.0.1:9' }
		executor.deployer = { use = 'nats', live = true }`})
	catalog := configs.ComponentCatalog{ExecutorKinds: []rules.ComponentKind{nats.NewExecutorKind()}}
	d, stop := startTestDaemon(t, loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, catalog)))
	defer stop()
	tool := d.natsConn.RawConn()
	tool.Subscribe("rollback-live.production.shop", func(m *client.Msg) { m.Respond([]byte(`{"version": "1.1.0"}`)) })
	tool.Flush()

	runner := actions.RollbackRunner{FindExecutorFactoryByName: func(name string) (actions.ExecutorFactory, bool) {
		return d.settings.Load().Executors[name], true
	}}
	subject := actions.RollbackSubject{Service: "shop", Environment: "production"}
	if live, err := runner.QueryLiveVersion(t.Context(), rules.RollbackSpec{ExecutorName: "deployer"}, subject); live != "1.1.0" {
		t.Errorf("live: %q, %v", live, err)
	}
}
