package cli

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource/memstore"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestLiveCheckTellsAWrongSelectorFromAWrongStore(t *testing.T) {
	var store memstore.Store
	now := time.Now()
	store.Add(map[string]string{"app": "shop"}, now.Add(-time.Hour), "ready")
	server := httptest.NewServer(&store)
	defer server.Close()
	for kind, want := range map[string]string{
		"loki":         `{app="cart"} has no line in the last 1d`,
		"victorialogs": "can't tell: logs.main: VictoriaLogs: status 404 Not Found",
	} {
		d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte("plans = ['*.toml']\nprometheus.main.url = '"+server.URL+"'\n"+
			"[logs.main]\nuse = '"+kind+"'\nurl = '"+server.URL+"'\nselector = '{app=\"$service\"}'\nservices = ['shop', 'cart']\ntimeout = '1m'\n"), NewComponentCatalog())
		if d == nil {
			t.Fatal(problems)
		}
		got := checkLogStores(t.Context(), d, []rules.Plan{{Service: "shop"}, {Service: "cart"}, {Service: "pay"}}, now)
		if len(got) != 1 || !strings.Contains(got[0].String(), want) {
			t.Errorf("%s: got %v", kind, got)
		}
	}
}
