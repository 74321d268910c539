package cli

import (
	"bytes"
	"context"
	"io"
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
	pagerDuty, config := startTestPager(t)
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

func TestNotifyTestHoldsAnAlertAndResolvesItAfterCtrlC(t *testing.T) {
	pagerDuty, config := startTestPager(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	exited := make(chan int, 1)
	go func() {
		exited <- Run(ctx, []string{"notify", "test", "pager", "--config", config, "--hold", "1h"}, strings.NewReader(""), io.Discard, io.Discard)
	}()
	testkit.ExpectWithin(t, testkit.Patience, "an alert fires", func() bool { return len(pagerDuty.State().Incidents) > 0 })
	interrupt()
	code := <-exited
	if got := pagerDuty.State().Incidents; code == 0 || len(got) != 1 || !got[0].IsResolved {
		t.Errorf("exit %d, with %+v", code, got)
	}
}

func startTestPager(t *testing.T) (_ *pagertest.PagerDuty, configFile string) {
	pagerDuty := &pagertest.PagerDuty{}
	server := httptest.NewServer(pagerDuty)
	t.Cleanup(server.Close)
	t.Setenv("KEY", pagerdutytest.RoutingKey)
	config := filepath.Join(t.TempDir(), "bakewatch.toml")
	testkit.WriteFile(t, config, "plans = ['*.plan']\nprometheus.main.url = 'http://127.0.0.1:9'\nchannel.pager = { use = 'pagerduty', routing_key_env = 'KEY', url = '"+server.URL+"/v2/enqueue' }\n")
	return pagerDuty, config
}
