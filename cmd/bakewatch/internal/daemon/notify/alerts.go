package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/pagers"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// repeatInterval is that of Prometheus, halved, so that an Alertmanager that has restarted soon has its alerts again.
	repeatInterval = 30 * time.Second
	alertsFactKind = "alerts"
)

// AlertStore keeps the pagers' open alerts as facts.
type AlertStore struct{ Facts *nats.FactStore }

// Put implements pagers.Store.
func (s AlertStore) Put(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	return s.Facts.PutExpiring(ctx, alertsFactKind, key, value, ttl)
}

// List implements pagers.Store.
func (s AlertStore) List(ctx context.Context) (values [][]byte, err error) {
	facts, err := s.Facts.ListFactsOfKind(ctx, alertsFactKind)
	for _, fact := range facts {
		values = append(values, fact.Value)
	}
	return values, err
}

// findPager returns one whose calls are counted, and have a limit of time.
func (s *Sender) findPager(channel string, notifier actions.Notifier) (pagers.Pager, bool) {
	pager, isPager := pagers.AsPager(channel, notifier)
	pager.Notify = func(ctx context.Context, key string, m actions.Message) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, actions.MaxNotifyTimeout)
		defer cancel()
		receipt, err := notifier.Notify(ctx, key, m)
		if receipt != "" || err != nil {
			s.Metrics.CountMessage(channel, err)
		}
		if actions.ClassifyError(err) == actions.ErrorClassPermanent && m.Alert.Step != paging.Open {
			s.Log.Error("a pager has refused news that pages no one", "channel", channel, "step", m.Alert.Step, "title", m.Title, "err", err)
		}
		return receipt, s.trackOutage(channel, err)
	}
	return pager, isPager
}

// deliverToPager takes the messages for other audiences too, because they may end its alerts.
func (s *Sender) deliverToPager(ctx context.Context, n entryNotification, to pagers.Pager, history []watcher.Entry) error {
	news := pagers.ReadNews(history, n.message)
	news.Key, news.IsAddressed = n.key(), n.shouldSend
	news.IsListed = slices.Contains(n.notificationChannelsOfWatch.PagingChannels, n.channelName) || n.shouldSend
	d, err := s.Alerts.Deliver(ctx, to, news, func() ([]pagers.News, error) { return s.readEarlierNews(ctx, n, history) })
	if err != nil || d.Receipt == "" {
		return err
	}
	isAllClear := n.message.IncidentState == actions.AttentionResolved || n.message.SupersededWatch != nil
	switch {
	case isAllClear:
		n.message.Audience = actions.AudiencePage
	case !d.HasPaged: // so that no one reads that people were paged
		n.message.Audience = actions.AudienceChat
	}
	return n.recordDelivery(ctx, d.Receipt)
}

// readEarlierNews reads the journal only for the end of an earlier watch's alerts.
func (s *Sender) readEarlierNews(ctx context.Context, n entryNotification, history []watcher.Entry) ([]pagers.News, error) {
	ended := ""
	if n.entry.NotedEndedWatchSeq != 0 && n.message.IncidentState == actions.AttentionResolved {
		ended = n.message.Watch
	}
	if old := n.message.SupersededWatch; old != nil {
		ended = old.WatchID
	}
	watch, _ := strconv.ParseUint(cmp.Or(ended, "0"), 10, 64) // it was written from a number
	if watch == 0 {
		return pagers.ReadEarlierNews(history, n.channelName), nil
	}
	entries, err := s.Journal.ReadWatchByNumber(ctx, watch)
	if errors.Is(err, watcher.ErrNotFound) {
		return nil, nil
	}
	return pagers.ReadEarlierNews(entries, n.channelName), err
}

// RepeatAlerts keeps each pager up to date, also after it has failed or forgotten, until ctx ends.
func (s *Sender) RepeatAlerts(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	var busy sync.Map // of channels, so that a slow one delays no other
	for ticks := time.Tick(repeatInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		for name, notifier := range s.Settings.Load().Notifiers {
			pager, isPager := s.findPager(name, notifier)
			if !isPager {
				continue
			}
			if _, isBusy := busy.LoadOrStore(name, true); isBusy {
				continue
			}
			running.Go(func() {
				defer busy.Delete(name)
				if err := s.Alerts.Repeat(ctx, pager, s.Clock.Now()); err != nil {
					s.Log.Debug("bringing a pager up to date failed; retrying", "channel", name, "err", err) // its outage is logged
				}
			})
		}
	}
}
