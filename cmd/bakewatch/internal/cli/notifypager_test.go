package cli

import (
	"bytes"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestNotifyTestSendsEachKindToAPagerAndLeavesNothingOpen(t *testing.T) {
	pagerDuty := &pagertest.PagerDuty{}
	server := httptest.NewServer(pagerDuty)
	defer server.Close()
	t.Setenv("KEY", pagerdutytest.RoutingKey)
	config := filepath.Join(t.TempDir(), "bakewatch.toml")
	testkit.WriteFile(t, config, "plans = ['*.plan']\nprometheus.main.url = 'http://127.0.0.1:9'\nchannel.pager = { use = 'pagerduty', routing_key_env = 'KEY', url = '"+server.URL+"/v2/enqueue' }\n")
	var out bytes.Buffer
	if code := Run(t.Context(), []string{"notify", "test", "pager", "--config", config}, strings.NewReader(""), &out, &out); code != 0 {
		t.Fatalf("exit %d: %s", code, &out)
	}
	got := pagerDuty.State()
	var resolved []string
	for _, in := range got.Incidents {
		if in.IsResolved {
			resolved = append(resolved, in.Severity)
		}
	}
	if !slices.Equal(resolved, []string{"info", "warning", "critical"}) || len(got.Incidents) != len(resolved) || len(got.Changes) != 1 {
		t.Errorf("got %+v\n%s", got, &out)
	}
}
