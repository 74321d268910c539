package pagers

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

type memoryStore map[string][]byte

func (s memoryStore) Put(_ context.Context, key string, value []byte, _ time.Duration) error {
	s[key] = value
	return nil
}

func (s memoryStore) List(context.Context) ([][]byte, error) {
	return slices.Collect(maps.Values(s)), nil
}

// sender is a daemon with one pager.
type sender struct {
	t     *testing.T
	book  *Book
	pager Pager
	seq   uint64
}

func newSender(t *testing.T, options actions.ChannelOptions) *sender {
	t.Helper()
	channel, err := options.NewNotifier("pager", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	pager, _ := AsPager("pager", channel)
	return &sender{t: t, book: &Book{Store: memoryStore{}}, pager: pager}
}

func startPagerDuty(t *testing.T, alertsOnRollback bool) (*sender, *pagertest.PagerDuty) {
	t.Helper()
	pagerDuty := &pagertest.PagerDuty{}
	server := httptest.NewServer(pagerDuty)
	t.Cleanup(server.Close)
	o := pagerduty.NewChannelKind().NewDefaultOptions().(*pagerduty.Options)
	o.EventsURL, o.RoutingKeyFile, o.AlertsOnRollback = server.URL+"/v2/enqueue", filepath.Join(t.TempDir(), "key"), alertsOnRollback
	testkit.WriteFile(t, o.RoutingKeyFile, pagerdutytest.RoutingKey)
	return newSender(t, o), pagerDuty
}

// kindsOfNews are by the words that tests use.
var kindsOfNews = map[string]News{
	"question": {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNeeded}, IsAddressed: true, problems: []string{"vote"}},
	"reminder": {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNeeded}, IsAddressed: true},
	"outage":   {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNeeded}, IsAddressed: true, problems: []string{"outage"}},
	"failure":  {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNeeded}, IsAddressed: true, problems: []string{failedRollback}},
	"looking":  {Message: actions.Message{Level: actions.LevelInfo, IncidentState: actions.AttentionAcknowledged}},
	"rollback": {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNotNeeded}, IsAddressed: true},
	"decision": {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNotNeeded}},
	"rescue":   {Message: actions.Message{Level: actions.LevelUrgent, IncidentState: actions.AttentionNotNeeded}, IsAddressed: true, isOutage: true},
	"recovery": {Message: actions.Message{Level: actions.LevelGood, IncidentState: actions.AttentionResolved}, isAllWell: true},
}

// write returns the next news of the journal. Each watch has a service of its own.
func (s *sender) write(watch int, kind string) News {
	s.seq++
	n := kindsOfNews[kind]
	n.Seq, n.Key, n.IsListed, n.namespace = s.seq, fmt.Sprint(s.seq, "-pager"), true, "shop"
	m := &n.Message
	m.Title, m.Watch, m.Service, m.Cluster, m.At = kind, fmt.Sprint(watch), fmt.Sprint("service-", watch), "main", time.Now()
	if n.IsAddressed {
		m.Audience = actions.AudiencePage
	}
	return n
}

func (s *sender) deliver(n News) error {
	_, err := s.book.Deliver(s.t.Context(), s.pager, n, nil)
	return err
}

func (s *sender) tell(watch int, kinds ...string) {
	s.t.Helper()
	for _, kind := range kinds {
		if err := s.deliver(s.write(watch, kind)); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *sender) repeat() error { return s.book.Repeat(s.t.Context(), s.pager, time.Now()) }

func (s *sender) restart() {
	s.t.Helper()
	s.book = &Book{Store: s.book.Store}
	if err := s.book.Load(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}
