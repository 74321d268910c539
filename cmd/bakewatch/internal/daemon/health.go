package daemon

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/notify"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/partition"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/presence"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/retention"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// How long a problem must last before people are paged.
const (
	journalProblemPageDelay = 3 * time.Second
	externalNATSPageDelay   = 30 * time.Second // longer than the restart of a server
)

// health finds what is wrong with this replica, for probes, metrics and people.
type health struct {
	settings       *settings.Current
	natsConn       *nats.Conn
	store          *presence.Monitor
	retention      *retention.Monitor
	journal        *nats.Journal
	partition      *partition.Member
	role           *role
	failingSources *sync.Map
	loadErr        atomic.Pointer[error] // nil unless reading the lanes fails
	isStopping     atomic.Bool
}

func (h *health) createRetentionMonitor(ctx context.Context) (err error) {
	h.retention, err = retention.NewMonitor(ctx, h.natsConn.JetStream(), time.Duration(h.settings.AtStart.NATS.Retention))
	return err
}

func (h *health) listLaneDamages() (damages []error) {
	if err := h.loadErr.Load(); err != nil {
		return []error{*err}
	}
	if owner := h.role.owner.Load(); owner != nil {
		for _, p := range owner.JournalProblems() {
			if p.DamageReason != "" {
				damages = append(damages, fmt.Errorf("%s: %s", p.Lane, p.DamageReason))
			}
		}
	}
	return damages
}

// findJournalProblems knows those of single lanes only while this replica is active.
func (h *health) findJournalProblems() (problems map[notify.ProblemKey]notify.Problem, knowsLanes bool) {
	config := h.settings.Load().LoadedConfig
	problems = map[notify.ProblemKey]notify.Problem{}
	if err := h.store.Check(); err != nil {
		p := h.newLostStoreProblem(err)
		problems[notify.ProblemKey{Topic: p.Message.Topic}] = p
	}
	if err := h.natsConn.CheckReady(); err != nil {
		p := notify.Problem{Channels: h.chooseOutageChannels(), Delay: externalNATSPageDelay}
		next := "It continues by itself when NATS is back."
		if h.settings.AtStart.NATS.IsEmbedded() {
			p.Delay, next = journalProblemPageDelay, "Free space on that disk, and it continues by itself. Then announce refused deployments again."
		}
		if h.natsConn.RawConn().IsClosed() {
			next = fmt.Sprintf("NATS has ended the connection (%v), so restart the daemon.", h.natsConn.RawConn().LastError())
		}
		if h.store.Check() != nil {
			next = "Its store is gone, so restore a backup."
		}
		p.Message = actions.Message{
			Topic: "journal-down", Level: actions.LevelUrgent, Service: "bakewatch", Lines: []string{fmt.Sprintf("Cause: %v.", err), next},
			Title: fmt.Sprintf("Bakewatch (%s) can't write its journal, so it rolls nothing back", h.role.replicaName),
		}
		problems[notify.ProblemKey{Topic: p.Message.Topic}] = p
	}
	if err := h.loadErr.Load(); err != nil && len(problems) == 0 {
		m := actions.Message{
			Topic: "journal-unreadable", Level: actions.LevelUrgent, Service: "bakewatch", Title: "Bakewatch can't read its journal, so it watches nothing",
			Lines: []string{fmt.Sprintf("Cause: %v.", *err), "It keeps trying. Check the log of NATS, and see \"A damaged store\" in docs/reference/daemon.md."},
		}
		problems[notify.ProblemKey{Topic: m.Topic}] = notify.Problem{Message: m, Channels: h.chooseOutageChannels(), Delay: journalProblemPageDelay}
	}
	if err := h.natsConn.CheckFlow(); err != nil && h.store.Check() == nil {
		p := h.newBlockageProblem(err)
		problems[notify.ProblemKey{Topic: p.Message.Topic}] = p
	}
	if err := h.retention.Check(); err != nil {
		p := h.newRetentionProblem(err)
		problems[notify.ProblemKey{Topic: p.Message.Topic + "-retention"}] = p // it can last for days, and must not hide a blockage
	}
	owner := h.role.owner.Load()
	if owner == nil {
		return problems, false
	}
	// This doesn't make the daemon unready, because no one may know which deployment would repair the lane.
	if seqs := h.journal.ListEntriesOfUnknownLanes(); len(seqs) > 0 {
		m := messages.BuildDamageMessageWithoutService("an unknown service", fmt.Sprintf("Journal entry %d is damaged.", seqs[0]),
			"If bakewatch list lacks a service, announce its live version again.")
		problems[notify.ProblemKey{Topic: m.Topic}] = notify.Problem{Message: m, Channels: config.DaemonConfig.ChannelsForMessagesWithoutPlan, Delay: journalProblemPageDelay}
	}
	h.addClaimConflicts(problems)
	h.addFailingClusters(problems, config.DaemonConfig)
	if p, isWorthTelling := newMissedTicksProblem(owner.CurrentMissedTicks(), config.DaemonConfig.ChannelsForMessagesWithoutPlan); isWorthTelling {
		problems[notify.ProblemKey{Topic: p.Message.Topic}] = p
	}
	for _, p := range owner.JournalProblems() {
		if p.Message.Topic == "" {
			continue
		}
		channels := config.DaemonConfig.ChannelsForMessagesWithoutPlan
		if plan, ok := config.PlanForServiceAndEnvironment(p.Lane.Service, p.Lane.Environment); ok {
			channels = plan.NotificationChannels
		}
		if isRefusedEntry(p) && len(channels.PagingChannels) == 0 {
			channels.PagingChannels = config.DaemonConfig.ChannelsForMessagesWithoutPlan.PagingChannels
		}
		problems[notify.ProblemKey{Topic: p.Message.Topic, Lane: p.Lane}] = notify.Problem{Message: p.Message, Channels: channels, Delay: journalProblemPageDelay}
	}
	return problems, true
}

// chooseOutageChannels adds those of all plans if the daemon's file pages no one.
func (h *health) chooseOutageChannels() rules.NotificationChannels {
	now := h.settings.Load()
	return messages.ChannelsForStoreDamage(nil, now.DaemonConfig.ChannelsForMessagesWithoutPlan, now.PlansInForce)
}

func (h *health) newBlockageProblem(cause error) notify.Problem {
	m := actions.Message{
		Topic: "nats-blocked", Level: actions.LevelUrgent, Service: "bakewatch",
		Title: fmt.Sprintf("NATS keeps Bakewatch (%s) from receiving events or sending messages", h.role.replicaName),
		Lines: []string{
			fmt.Sprintf("Cause: %v.", cause), "It keeps trying, and catches up on what NATS has stored. Until then, watch your deployments yourself.",
			`Check the log of NATS, and see "Limits" in docs/reference/nats.md. Afterwards, announce refused deployments again.`,
		},
	}
	return notify.Problem{Message: m, Channels: h.chooseOutageChannels(), Delay: externalNATSPageDelay}
}

// newRetentionProblem has no delay, because dropped entries don't come back.
func (h *health) newRetentionProblem(cause error) notify.Problem {
	m := actions.Message{
		Topic: "nats-blocked", Level: actions.LevelUrgent, Service: "bakewatch",
		Title: fmt.Sprintf("NATS drops entries from the journal of Bakewatch (%s)", h.role.replicaName),
		Lines: []string{
			fmt.Sprintf("Cause: %v.", cause),
			"A watch that loses entries may neither roll back nor page you, so watch your deployments yourself.",
			"Change the limit with nats stream edit " + nats.JournalStreamName + ". Then check what is live and watched: bakewatch list",
		},
	}
	return notify.Problem{Message: m, Channels: h.chooseOutageChannels()}
}

// addFailingClusters is for derived plans, where nothing else would show that a workload is missing.
func (h *health) addFailingClusters(problems map[notify.ProblemKey]notify.Problem, file *configs.DaemonConfig) {
	for _, source := range file.Events.ClusterSources {
		if isFailing, _ := h.failingSources.Load(source.Name); isFailing != true || !file.DerivesPlans(source.Name) {
			continue
		}
		m := actions.Message{
			Topic: "cluster-unread", Level: actions.LevelWarning, Service: "bakewatch", Title: fmt.Sprintf("Bakewatch can't follow all rollouts of [events.%s]", source.Name),
			Lines: []string{"It keeps the plans and open watches, and catches up when it can.", `For the cause, search its log for "can't follow rollouts".`},
		}
		chats := rules.NotificationChannels{ChatChannels: file.ChannelsForMessagesWithoutPlan.ChatChannels}
		problems[notify.ProblemKey{Topic: m.Topic + "-" + source.Name}] = notify.Problem{Message: m, Channels: chats, Delay: time.Minute}
	}
}

// addClaimConflicts adds one problem for each partition that owns services of this one's plans.
func (h *health) addClaimConflicts(problems map[notify.ProblemKey]notify.Problem) {
	conflicts := h.partition.Conflicts.Load()
	if conflicts == nil {
		return
	}
	const maxNamedServices = 5
	for owner, services := range *conflicts {
		if more := len(services) - maxNamedServices; more > 0 {
			services = append(services[:maxNamedServices:maxNamedServices], fmt.Sprintf("%d more", more))
		}
		m := actions.Message{
			Topic: "partition-conflict", Level: actions.LevelWarning, Service: "bakewatch",
			Title: fmt.Sprintf("Partitions %s and %s both have plans for %s", owner, h.partition.Name, rules.JoinAnd(services)),
			Lines: []string{
				fmt.Sprintf("Where they overlap, only %s watches and rolls back, because it was first.", owner),
				"Remove the plans from one partition, or give them different environments.",
			},
		}
		key := notify.ProblemKey{Topic: m.Topic, Lane: rules.LaneID{Service: owner}} // with a lane, a takeover doesn't resolve it
		problems[key] = notify.Problem{Message: m, Channels: h.settings.Load().DaemonConfig.ChannelsForMessagesWithoutPlan, Delay: journalProblemPageDelay}
	}
}

// People aren't told about fewer missed ticks, or a shorter series.
const (
	minMissedTicksToTell    = 3
	minMissedTicksDuration  = 2 * time.Minute
	missedTicksMessageTopic = "ticks-missed"
)

// newMissedTicksProblem returns one message for all watches. It pages no one, because rules catch up.
func newMissedTicksProblem(missed loop.MissedTicks, channels rules.NotificationChannels) (p notify.Problem, isWorthTelling bool) {
	if missed.Count < minMissedTicksToTell || missed.LastAt.Sub(missed.FirstAt) < minMissedTicksDuration {
		return p, false
	}
	p.Channels.ChatChannels = channels.ChatChannels
	p.Message = actions.Message{
		Topic: missedTicksMessageTopic, Level: actions.LevelWarning, Service: "bakewatch", Title: "Bakewatch evaluates rules late",
		Lines: []string{
			fmt.Sprintf("Rules missed %d ticks in %s. They catch up, but bad versions are found later.", missed.Count, rules.Duration(missed.LastAt.Sub(missed.FirstAt).Round(time.Second))),
			"Check the load on Prometheus and on Bakewatch, or raise the plans' interval.",
		},
	}
	return p, true
}

func (h *health) checkReady() error {
	if h.isStopping.Load() {
		return errors.New("stopping")
	}
	if err := errors.Join(append(h.listLaneDamages(), h.store.Check(), h.natsConn.CheckReady(), h.natsConn.CheckFlow(), h.retention.Check(), h.checkEntriesAreWritten())...); err != nil {
		return err
	}
	return h.role.checkAPIAnswers(h.partition.Name)
}

// checkEntriesAreWritten fails while the journal refuses an entry that a watch or a rollback waits for.
func (h *health) checkEntriesAreWritten() error {
	if owner := h.role.owner.Load(); owner != nil {
		for _, p := range owner.JournalProblems() {
			if isRefusedEntry(p) {
				return fmt.Errorf("%s: the journal refuses an entry", p.Lane)
			}
		}
	}
	return nil
}

func isRefusedEntry(p loop.JournalProblem) bool { return p.DamageReason == "" }

// registerStateGauges adds the gauges that are read from the daemon at every scrape.
func (h *health) registerStateGauges(r prometheus.Registerer) {
	gauge := func(name, help string, read func() int) {
		promauto.With(r).NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(read()) })
	}
	gauge("bakewatch_active", "1 if this replica is the leader, 0 if it is a standby or can't write to its store.", func() int {
		if h.role.isActive.Load() && h.natsConn.CheckEmbeddedStore() == nil && h.store.Check() == nil {
			return 1
		}
		return 0
	})
	gauge("bakewatch_lanes_damaged", "Lanes with a journal entry that can't be read.", func() int { return len(h.listLaneDamages()) })
	gauge("bakewatch_watches_asking", "Open watches with a question or a countdown.", func() int { return h.role.countOpenWatches().Asking })
	gauge("bakewatch_watches_blind", "Open watches with a rule that gets no usable answer from Prometheus.", func() int { return h.role.countOpenWatches().Blind })
	gauge("bakewatch_watches_behind", "Open watches with a rule that isn't evaluated yet, reads its baseline or catches up.", func() int { return h.role.countOpenWatches().Behind })
}
