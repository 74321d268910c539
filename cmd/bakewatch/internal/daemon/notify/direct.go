package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/internal/pagers"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// sendNow tries once, and leaves no trace in the journal.
func (s *Sender) sendNow(ctx context.Context, to actions.Notifier, channel, key string, m actions.Message) error {
	ctx, cancel := context.WithTimeout(ctx, actions.MaxNotifyTimeout)
	defer cancel()
	m.Cluster = s.Settings.AtStart.ClusterName
	if pager, isPager := s.findPager(channel, to); isPager {
		m.At = cmp.Or(m.At, s.Clock.Now())
		_, err := s.Alerts.Deliver(ctx, pager, pagers.News{Message: m, Key: key + "-" + channel, IsAddressed: true}, nil)
		return err
	}
	_, err := to.Notify(ctx, key+"-"+channel, m)
	s.Metrics.CountMessage(channel, err)
	return s.trackOutage(channel, err)
}

// SendToChats sends a message about a hold to the chats that don't have it yet.
func (s *Sender) SendToChats(ctx context.Context, key string, m actions.Message, skipped []string) (done []string, shouldRetry bool) {
	config := s.Settings.Load()
	chats := config.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels
	if plan := s.Partition.FindPlan(rules.Deployment{Service: m.Service, Environment: m.Environment}); plan != nil {
		m.Owner, chats = plan.Owner, plan.NotificationChannels.ChatChannels
	}
	for _, chat := range chats {
		notifier := config.Notifiers[chat]
		if notifier == nil || slices.Contains(skipped, chat) {
			continue
		}
		err := s.sendNow(ctx, notifier, chat, key, m)
		if err != nil {
			s.Log.Warn("notifying about a hold failed", "channel", chat, "service", m.Service, "err", err)
		}
		if err == nil || actions.ClassifyError(err) == actions.ErrorClassPermanent {
			done = append(done, chat)
		} else {
			shouldRetry = true
		}
	}
	return done, shouldRetry
}

// SendDigest never pages. Plans without a chat use that of the daemon's file.
func (s *Sender) SendDigest(ctx context.Context, key string, m actions.Message, plans []rules.Plan) error {
	config := s.Settings.Load()
	var chats []string
	for _, plan := range plans {
		chats = append(chats, plan.NotificationChannels.ChatChannels...)
	}
	if len(chats) == 0 {
		chats = config.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels
	}
	wasSent, firstErr := false, error(nil)
	for _, chat := range slices.Compact(slices.Sorted(slices.Values(chats))) {
		err := fmt.Errorf("the config file has no %s", chat)
		if notifier, exists := config.Notifiers[chat]; exists {
			err = s.sendNow(ctx, notifier, chat, key, m)
		}
		if err != nil {
			s.Log.Warn("sending a digest failed", "channel", chat, "owner", m.Owner, "err", err)
		}
		wasSent, firstErr = wasSent || err == nil, cmp.Or(firstErr, err)
	}
	if wasSent {
		return nil
	}
	return cmp.Or(firstErr, errors.New("there is no chat"))
}

// ReportBrokenPlans notifies the owners of plans that just became invalid. It tries once. Logs
// and metrics show the problem until it is fixed.
func (s *Sender) ReportBrokenPlans(ctx context.Context, before, now configs.LoadedConfig) {
	isInForce := map[string]bool{}
	for _, plan := range now.PlansInForce {
		isInForce[plan.File] = true
	}
	for _, plan := range before.PlansInForce {
		becameStale := slices.Contains(now.FilesOnLastGoodPlan, plan.File) && !slices.Contains(before.FilesOnLastGoodPlan, plan.File)
		wasDropped := !isInForce[plan.File] && now.ProblemsInPlanFile(plan.File).HasErrors()
		if !becameStale && !wasDropped {
			continue
		}
		message, key := newBrokenPlanMessage(plan, now.ProblemsInPlanFile(plan.File)), plan.Hash
		if wasDropped {
			message.Title = fmt.Sprintf("The plan of %s is invalid, and so is its last version. It protects no new deployment", plan.Service)
			key += "-dropped"
		}
		for name, channel := range s.Settings.Load().Notifiers {
			if !slices.Contains(plan.NotificationChannels.ChatChannels, name) && !slices.Contains(plan.NotificationChannels.PagingChannels, name) {
				continue
			}
			go s.sendBrokenPlanMessage(ctx, name, channel, key, message)
		}
	}
}

func newBrokenPlanMessage(plan rules.Plan, problems configs.Problems) actions.Message {
	m := actions.Message{
		Topic: "plan-broken", Level: actions.LevelWarning, Audience: actions.AudienceChat, At: time.Now(),
		Service: plan.Service, Owner: plan.Owner,
		Title: fmt.Sprintf("The plan of %s is invalid. Its last valid version stays active", plan.Service),
	}
	for _, p := range problems {
		if !p.IsWarning {
			m.Lines = append(m.Lines, p.String())
		}
	}
	m.Lines = m.Lines[:min(len(m.Lines), 10)]
	return m
}

func (s *Sender) sendBrokenPlanMessage(ctx context.Context, name string, channel actions.Notifier, key string, m actions.Message) {
	if err := s.sendNow(context.WithoutCancel(ctx), channel, name, "plan-"+key, m); err != nil {
		s.Log.Error("notifying about an invalid plan failed", "channel", name, "service", m.Service, "err", err)
	}
}
