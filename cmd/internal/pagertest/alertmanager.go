package pagertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"
)

// stockInhibitRules are those of kube-prometheus-stack, and then the one of Alertmanager's own image.
const stockInhibitRules = `
inhibit_rules:
- { source_matchers: [severity = critical], target_matchers: [severity =~ warning|info], equal: [namespace, alertname] }
- { source_matchers: [severity = warning], target_matchers: [severity = info], equal: [namespace, alertname] }
- { source_matchers: [alertname = InfoInhibitor], target_matchers: [severity = info], equal: [namespace] }
- { source_matchers: [severity = critical], target_matchers: [severity = warning], equal: [alertname, dev, instance] }
`

// ErrNoAlertmanager says that the program is missing.
var ErrNoAlertmanager = errors.New("needs prometheus-alertmanager or alertmanager on PATH")

// Alertmanager is the real program on 127.0.0.1, with the stock inhibit rules.
type Alertmanager struct {
	URL string

	program string
	args    []string
	process *exec.Cmd
}

// StartAlertmanager routes by the label "team" to a receiver of the same name. The caller must stop it.
func StartAlertmanager(ctx context.Context, folder string, teams ...string) (*Alertmanager, error) {
	program, err := exec.LookPath("prometheus-alertmanager")
	if err != nil {
		program, err = exec.LookPath("alertmanager")
	}
	if err != nil {
		return nil, ErrNoAlertmanager
	}
	config := filepath.Join(folder, "alertmanager.yml")
	if err := os.WriteFile(config, []byte(writeRoutes(teams)+stockInhibitRules), 0o600); err != nil {
		return nil, err
	}
	address, err := findFreeAddress(ctx)
	if err != nil {
		return nil, err
	}
	args := []string{"--config.file=" + config, "--storage.path=" + folder, "--web.listen-address=" + address, "--cluster.listen-address="}
	a := &Alertmanager{URL: "http://" + address, program: program, args: args}
	return a, a.Start(ctx)
}

func writeRoutes(teams []string) string {
	routes, receivers := []string{}, []string{"{ name: platform }"}
	for _, team := range teams {
		routes = append(routes, fmt.Sprintf("{ matchers: [team = %s], receiver: %[1]s }", team))
		receivers = append(receivers, fmt.Sprintf("{ name: %s }", team))
	}
	return fmt.Sprintf("route: { receiver: platform, group_by: [namespace], routes: [%s] }\nreceivers: [%s]\n", strings.Join(routes, ", "), strings.Join(receivers, ", "))
}

func findFreeAddress(ctx context.Context) (string, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return listener.Addr().String(), listener.Close()
}

// Start returns once it answers. It has forgotten all alerts.
func (a *Alertmanager) Start(ctx context.Context) error {
	var log strings.Builder
	a.process = exec.CommandContext(ctx, a.program, a.args...)
	a.process.Stderr = &log
	if err := a.process.Start(); err != nil {
		return err
	}
	pace := backoff.NewExponentialBackOff(backoff.WithInitialInterval(20*time.Millisecond), backoff.WithMaxElapsedTime(time.Minute))
	_, err := backoff.RetryWithData(func() ([]Alert, error) { return a.ListAlerts(ctx) }, backoff.WithContext(pace, ctx))
	if err != nil {
		a.Stop()
		return fmt.Errorf("start %s: %w\n%s", a.program, err, &log)
	}
	return nil
}

// Stop ends the process, as a crash does.
func (a *Alertmanager) Stop() {
	_ = a.process.Process.Kill() // it may have ended
	_ = a.process.Wait()         // it reports the signal
}

// Alert is one that fires.
type Alert struct {
	Fingerprint         string
	Labels, Annotations map[string]string
	StartsAt            time.Time
	Receivers           []struct{ Name string }
	Status              struct{ InhibitedBy []string }
}

// ListAlerts includes the muted ones.
func (a *Alertmanager) ListAlerts(ctx context.Context) (alerts []Alert, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, a.URL+"/api/v2/alerts", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("list the alerts: %s", response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&alerts)
	return alerts, err
}
