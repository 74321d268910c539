package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/cmd/internal/pagers"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/commitstatus"
	"github.com/bakewatch/bakewatch/rules"
)

func newNotifyCommandWithSubcommands(p *Program) *cobra.Command {
	return newCommandGroup("notify", "Test notification channels", newSendTestMessageCommand(p))
}

func newSendTestMessageCommand(p *Program) *cobra.Command {
	var file string
	var hold time.Duration
	cmd := &cobra.Command{
		Use:   "test CHANNEL",
		Short: "Send a test message over a channel",
		Long: `Send a test message over a [channel.NAME] of the config file. The daemon doesn't need to run.

A pager gets each kind of event: an alert of each severity and, in PagerDuty, a change event. The alerts
are resolved at once, but may still notify whoever is on call. Alertmanager sends nothing for an alert
that ends within its group_wait, so use --hold to test the way to a phone.

Exits 1 if the message couldn't be delivered.`,
		Example: "  bakewatch notify test slack-checkout --config /etc/bakewatch/bakewatch.toml",
		Args:    requireExactArguments("CHANNEL"),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			channel, err := p.loadNotificationChannel(file, args[0])
			if err != nil {
				return err
			}
			if channel.statusOptions != nil {
				return p.testStatusChannel(cmd.Context(), channel)
			}
			channel.hold = hold
			told, err := channel.sendTestMessageAndCloseIncident(cmd.Context(), p.now())
			if err != nil {
				return err
			}
			return p.printTestMessageDelivery(told)
		}),
	}
	cmd.Flags().StringVarP(&file, "config", "c", DefaultDaemonConfigFile, "the config file")
	cmd.Flags().DurationVar(&hold, "hold", 0, "let each of a pager's three alerts fire for this long, such as 1m")
	return cmd
}

// configuredChannel is a [channel.NAME] of the daemon's file.
type configuredChannel struct {
	channelName, channelKind, clusterName string
	notifier                              actions.Notifier
	statusOptions                         commitstatus.Options // in place of notifier
	hold                                  time.Duration        // for which each test alert fires
}

type testMessageDelivery struct {
	ChannelName          string `json:"channel"`
	ChannelKind          string `json:"kind"`
	Destination          string `json:"where,omitempty"`
	Receipt              string `json:"receipt,omitempty"`
	IncidentCloseReceipt string `json:"closed,omitempty"`
	// Kinds are all that a pager got.
	Kinds []testedKind `json:"kinds,omitempty"`
}

func (p *Program) loadNotificationChannel(file, name string) (configuredChannel, error) {
	if !fileExists(file) {
		return configuredChannel{}, withErrorHint(fmt.Errorf("%s doesn't exist", file), "name the config file with --config")
	}
	cfg, problems := configs.LoadDaemonConfig(file, NewComponentCatalog())
	if cfg == nil {
		return configuredChannel{}, withErrorHint(problems, "correct the config file")
	}
	tool, known := cfg.Channels[name]
	if !known {
		return configuredChannel{}, withErrorHint(fmt.Errorf("%s has no [channel.%s]", file, name), "use %s", rules.JoinOr(slices.Sorted(maps.Keys(cfg.Channels))))
	}
	if options, setsStatuses := tool.Options.(commitstatus.Options); setsStatuses {
		return configuredChannel{channelName: name, channelKind: tool.Kind.Name, statusOptions: options}, nil
	}
	log, err := p.newLogger("info")
	if err != nil {
		return configuredChannel{}, err
	}
	notifier, err := settings.NewChannelNotifier(name, tool, log)
	if err != nil {
		return configuredChannel{}, withErrorHint(err, "correct this channel in %s", file)
	}
	return configuredChannel{channelName: name, channelKind: tool.Kind.Name, clusterName: cfg.ClusterName, notifier: notifier}, nil
}

// sendTestMessageAndCloseIncident also closes the incident that the message opens on some channels.
func (c configuredChannel) sendTestMessageAndCloseIncident(ctx context.Context, now time.Time) (testMessageDelivery, error) {
	m := actions.Message{
		Topic: "test", Level: actions.LevelInfo, Audience: actions.AudienceChat, Service: "bakewatch", Environment: "test", Cluster: c.clusterName,
		Title: fmt.Sprintf("Test from Bakewatch (%s): this channel works", c.clusterName),
		Lines: []string{"You don't need to do anything."},
		Watch: fmt.Sprintf("test-%d", now.UnixMilli()), At: now,
	}
	result := testMessageDelivery{ChannelName: c.channelName, ChannelKind: c.channelKind}
	if described, does := c.notifier.(interface{ Describe() string }); does {
		result.Destination = described.Describe()
	}
	if pager, isPager := pagers.AsPager(c.channelName, c.notifier); isPager {
		return c.testPager(ctx, pager, m, result)
	}
	var err error
	result.Receipt, err = c.sendMessage(ctx, "first", m)
	return result, err
}

// sendMessage tries once.
func (c configuredChannel) sendMessage(ctx context.Context, key string, m actions.Message) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, actions.MaxNotifyTimeout)
	defer cancel()
	receipt, err := c.notifier.Notify(ctx, m.Watch+"-"+key, m)
	if err == nil {
		return receipt, nil
	}
	hint := "the daemon would not try again, but notify the other channels; correct the cause"
	var classed *actions.Error
	if errors.As(err, &classed) && classed.Class == actions.ErrorClassSafeToRetry {
		hint = "the daemon would try again; check that the channel's service can be reached from here"
		if classed.RetryAfter > 0 {
			hint = fmt.Sprintf("the daemon would try again, in %s at the earliest", classed.RetryAfter)
		}
	}
	return "", withErrorHint(fmt.Errorf("channel %s: %w", c.channelName, err), "%s", hint)
}

func (p *Program) printTestMessageDelivery(t testMessageDelivery) error {
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(t)
	}
	out := p.newTerminalPrinter()
	out.printLine(noStyle, "Channel %s (%s) %s.", t.ChannelName, t.ChannelKind, t.Destination)
	if t.Receipt == "" {
		out.printLine(yellowStyle, "The message was sent. This channel doesn't confirm deliveries.")
		return nil
	}
	out.printLine(greenStyle, "The message was delivered: %s", t.Receipt)
	if t.IncidentCloseReceipt != "" {
		out.printLine(noStyle, "The incident was closed again: %s", t.IncidentCloseReceipt)
	}
	for _, k := range t.Kinds[min(1, len(t.Kinds)):] {
		if k.CloseReceipt == "" {
			out.printLine(greenStyle, "A %s was delivered too.", k.Receipt)
		} else {
			out.printLine(greenStyle, "The severity %s was delivered too (%s), and closed again.", k.Kind, k.Receipt)
		}
	}
	return nil
}
