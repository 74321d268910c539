package log

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
)

// NewChannelKind returns the kind of channel "log".
func NewChannelKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "log", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Options are the options of a [channel.NAME] with use = "log". There are none.
type Options struct{}

// Check implements rules.ComponentOptions.
func (*Options) Check() error { return nil }

// NewNotifier implements actions.ChannelOptions.
func (*Options) NewNotifier(name string, log *slog.Logger) (actions.Notifier, error) {
	return &channel{handler: log.With("channel", name).Handler()}, nil
}

// channel uses the handler, because a slog.Logger ignores errors and drops messages below its level.
type channel struct{ handler slog.Handler }

// Describe says in one line where messages go.
func (*channel) Describe() string { return "writes to the daemon's log" }

var slogLevels = map[actions.MessageLevel]slog.Level{
	actions.LevelGood: slog.LevelInfo, actions.LevelInfo: slog.LevelInfo, actions.LevelWarning: slog.LevelWarn, actions.LevelUrgent: slog.LevelError,
}

// Notify writes the title with the rest as attributes. There is no receipt, because a log reaches no one for sure.
func (c *channel) Notify(ctx context.Context, key string, m actions.Message) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", actions.MarkErrorSafeToRetry(fmt.Errorf("not logged: %w", err))
	}
	record := slog.NewRecord(time.Now(), slogLevels[m.Level], printable.Line(m.Title), 0)
	record.AddAttrs(messageAttrs(key, m)...)
	if err := c.handler.Handle(ctx, record); err != nil {
		return "", actions.MarkErrorSafeToRetry(fmt.Errorf("write the log: %w", err))
	}
	return "", nil
}

// messageAttrs leaves out what is empty.
func messageAttrs(key string, m actions.Message) []slog.Attr {
	if m.Question != nil && len(m.Question.Details) > 0 { // a log has room
		m.Lines = m.Question.Details
	}
	attrs := []slog.Attr{
		slog.String("key", key), slog.String("topic", m.Topic), slog.String("audience", string(m.Audience)),
		slog.String("service", m.Service), slog.String("environment", m.Environment), slog.String("version", m.Version),
		slog.String("target", m.Target), slog.String("watch", m.Watch), slog.String("reasons", strings.Join(m.Lines, " ")),
	}
	if m.Question != nil {
		attrs = append(attrs, slog.String("answer_with", strings.Join(m.Question.DescribeAnswers(), "; ")), slog.String("silence", m.Question.Silence))
	}
	attrs = append(attrs, slog.String("links", formatLinks(m)))
	for i, a := range attrs {
		attrs[i] = slog.String(a.Key, printable.Line(a.Value.String()))
	}
	return slices.DeleteFunc(attrs, func(a slog.Attr) bool { return a.Value.String() == "" })
}

// formatLinks leaves out those to Bakewatch, because they may be personal.
func formatLinks(m actions.Message) string {
	var links []string
	for _, link := range m.WebLinks() {
		if link.Label != actions.AnswerLinkLabel && link.Label != actions.WatchLinkLabel {
			links = append(links, link.Label+": "+link.Address)
		}
	}
	return strings.Join(links, " ")
}
