//go:build long

package pagers

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
)

func TestAlertsOutlastARestartOfEitherSide(t *testing.T) {
	server, err := pagertest.StartAlertmanager(t.Context(), t.TempDir())
	if errors.Is(err, pagertest.ErrNoAlertmanager) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	o := alertmanager.NewChannelKind().NewDefaultOptions().(*alertmanager.Options)
	o.URL, o.ExtraLabels = server.URL, map[string]string{"namespace": "$namespace"}
	s := newSender(t, o)
	expectFiring := func(want string) {
		t.Helper()
		alerts, err := server.ListAlerts(t.Context())
		var got []string
		for _, a := range alerts {
			got = append(got, fmt.Sprint(a.Annotations["summary"], "=", a.Labels["namespace"], "/", a.Labels["alertname"], a.Status.InhibitedBy))
		}
		if slices.Sort(got); err != nil || strings.Join(got, " ") != want {
			t.Fatalf("got %q, %v, want %q", got, err, want)
		}
	}
	s.tell(1, "rescue", "failure")
	s.tell(2, "rollback")
	const all = "failure=shop/BakewatchRollback[] rescue=shop/BakewatchRollback[] rollback=shop/BakewatchRollbackWarning[]"
	expectFiring(all)

	server.Stop()
	o.ExtraLabels = nil // an alert keeps its labels
	s.pager = newSender(t, o).pager
	s.restart()
	if err := errors.Join(server.Start(t.Context()), s.repeat()); err != nil {
		t.Fatal(err)
	}
	expectFiring(all)
	s.tell(1, "recovery")
	s.tell(2, "recovery")
	expectFiring("")
}
