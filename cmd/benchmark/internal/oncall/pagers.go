package oncall

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/pagers"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
)

// sender tells a channel of a notice, as a daemon does.
type sender func(ctx context.Context, channel string, to actions.Notifier, n notice) error

func sendByBook() sender {
	var book pagers.Book
	return func(ctx context.Context, channel string, to actions.Notifier, n notice) error {
		pager, _ := pagers.AsPager(channel, to)
		news := pagers.ReadNews(n.History, n.message)
		news.Key, news.IsAddressed, news.IsListed = n.key(), n.IsPage(), true
		_, err := book.Deliver(ctx, pager, news, nil)
		return err
	}
}

func (n notice) key() string { return fmt.Sprint(n.shift, "-", n.Entry().Seq) }

// runningPagers are one Alertmanager for all teams, and a service in PagerDuty for each.
type runningPagers struct {
	alertmanager *pagertest.Alertmanager
	pagerDuty    *pagertest.PagerDuty
	server       *httptest.Server

	toAlertmanager actions.Notifier
	toPagerDuty    map[string]actions.Notifier // by team
	firing         []pagertest.Alert
}

func startPagers(ctx context.Context, folder string) (*runningPagers, error) {
	real, err := pagertest.StartAlertmanager(ctx, folder, teams...)
	if err != nil {
		return nil, err
	}
	p := &runningPagers{alertmanager: real, pagerDuty: &pagertest.PagerDuty{}, toPagerDuty: map[string]actions.Notifier{}}
	p.server = httptest.NewServer(p.pagerDuty)
	if err := p.connect(folder); err != nil {
		p.stop()
		return nil, err
	}
	return p, nil
}

func (p *runningPagers) connect(folder string) (err error) {
	log := slog.New(slog.DiscardHandler)
	alerts, _ := alertmanager.NewChannelKind().NewDefaultOptions().(*alertmanager.Options)
	alerts.URL, alerts.ExtraLabels = p.alertmanager.URL, map[string]string{"team": "$owner"}
	p.toAlertmanager, err = alerts.NewNotifier("alerts", log)
	for _, team := range teams {
		o, _ := pagerduty.NewChannelKind().NewDefaultOptions().(*pagerduty.Options)
		o.EventsURL, o.RoutingKeyFile = p.server.URL+"/v2/enqueue", filepath.Join(folder, team)
		writeErr := os.WriteFile(o.RoutingKeyFile, []byte(routingKeyOf(team)), 0o600)
		channel, channelErr := o.NewNotifier(team, log)
		p.toPagerDuty[team], err = channel, errors.Join(err, writeErr, channelErr)
	}
	return err
}

func routingKeyOf(team string) string { return fmt.Sprintf("%032x", team) }

func (p *runningPagers) stop() {
	p.alertmanager.Stop()
	p.server.Close()
}

// delivery is what a notice has done in the pagers.
type delivery struct {
	notice
	incidents []pagertest.Incident // those that it opened
	changes   int
	alerts    []pagertest.Alert // those that began to fire
	// mutedByOthers are all that another service's alert mutes now.
	mutedByOthers []pagertest.Alert
}

func (p *runningPagers) deliver(ctx context.Context, n notice, send sender) (delivery, error) {
	before, team := p.pagerDuty.State(), n.message.Owner
	if err := errors.Join(send(ctx, team, p.toPagerDuty[team], n), send(ctx, "alerts", p.toAlertmanager, n)); err != nil {
		return delivery{}, err
	}
	firing, err := p.alertmanager.ListAlerts(ctx)
	after := p.pagerDuty.State()
	d := delivery{notice: n, incidents: after.Incidents[len(before.Incidents):], changes: len(after.Changes) - len(before.Changes)}
	for _, a := range firing {
		if !slices.ContainsFunc(p.firing, func(old pagertest.Alert) bool { return old.Fingerprint == a.Fingerprint }) {
			d.alerts = append(d.alerts, a)
		}
		if isMutedByOther(a, firing) {
			d.mutedByOthers = append(d.mutedByOthers, a)
		}
	}
	p.firing = firing
	return d, err
}

func isMutedByOther(a pagertest.Alert, firing []pagertest.Alert) bool {
	return slices.ContainsFunc(firing, func(other pagertest.Alert) bool {
		return slices.Contains(a.Status.InhibitedBy, other.Fingerprint) && other.Labels["service"] != a.Labels["service"]
	})
}
