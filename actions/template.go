package actions

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// MessageTemplate has a channel's own Go templates for a Message. An empty one keeps Bakewatch's text.
type MessageTemplate struct {
	TitleTemplate string `toml:"title" json:"title,omitempty" doc:"Go template of the first line, with the message's fields, such as {{.Service}}."`
	TextTemplate  string `toml:"text" json:"text,omitempty" doc:"Go template of the other lines."`
}

// CommonChannelOptions are the options that every [channel.NAME] has besides its own.
type CommonChannelOptions struct {
	Template      MessageTemplate `toml:"template" json:"template,omitzero" doc:"Your own texts instead of Bakewatch's."`
	RecipientName string          `toml:"person" json:"person,omitempty" doc:"The only recipient, a [person.NAME] with link = true. Questions then contain a link to answer."`
	Messages      paging.Filter   `toml:"messages" json:"messages,omitempty" doc:"What it gets where it is listed under chat. results leaves out progress, such as that a watch began. problems also leaves out passes. Default: results for a chat without threads, otherwise all."`
}

// Check checks the options.
func (o *CommonChannelOptions) Check() error { return o.Template.Check() }

// OnlyRecipient returns the only person whom the channel reaches; empty if that is unknown.
func (o *CommonChannelOptions) OnlyRecipient() string { return o.RecipientName }

// Check parses the templates and tries them on two messages.
func (t MessageTemplate) Check() error {
	return errors.Join(checkTemplate("title", t.TitleTemplate), checkTemplate("text", t.TextTemplate))
}

func checkTemplate(key, source string) error {
	parsed, err := parseTemplate(key, source)
	if err != nil || parsed == nil {
		return err
	}
	for _, sample := range []Message{minimalSampleMessage, fullSampleMessage} {
		if _, err := executeTemplate(parsed, sample); err != nil {
			return err
		}
	}
	return nil
}

var (
	minimalSampleMessage = Message{Topic: "blind", Level: LevelUrgent, Audience: AudiencePage, Title: "checkout", Service: "checkout", Environment: "production"}
	fullSampleMessage    = Message{
		Topic: "ruled", Level: LevelUrgent, Audience: AudienceChat, Title: "Roll checkout 2.4.0 back to 2.3.9?", Lines: []string{"4.1% of requests fail.", "Nothing else was deployed."},
		Service: "checkout", Environment: "production", Version: "2.4.0", Target: "2.3.9", Owner: "team-checkout", Cluster: "main", Watch: "12",
		At: time.Date(2026, 11, 23, 1, 2, 3, 0, time.UTC), Links: map[string]string{"runbook": "https://wiki.example/checkout"},
		Question: &MessageQuestion{
			WatchID: "12", QuestionSeq: 42, Needs: map[string]int{"oncall": 1}, Within: rules.Duration(10 * time.Minute), Silence: "keep",
			Answers: []AnswerOption{{Choice: "keep", Command: "bakewatch answer 12 keep"}},
		},
	}
)

// NewTemplatedNotifier returns the notifier with the channel's own text. If a template fails, the message has
// Bakewatch's text and says so.
func NewTemplatedNotifier(n Notifier, t MessageTemplate, log *slog.Logger) (Notifier, error) {
	if t == (MessageTemplate{}) {
		return n, nil
	}
	title, titleErr := parseTemplate("title", t.TitleTemplate)
	text, textErr := parseTemplate("text", t.TextTemplate)
	if err := errors.Join(titleErr, textErr); err != nil {
		return nil, err
	}
	templated := &templatedNotifier{Notifier: n, titleTemplate: title, textTemplate: text, logger: log}
	if threadNotifier, ok := n.(ThreadNotifier); ok {
		return &templatedThreadNotifier{templatedNotifier: templated, threadNotifier: threadNotifier}, nil
	}
	return templated, nil
}

// UnwrapTemplatedNotifier undoes NewTemplatedNotifier.
func UnwrapTemplatedNotifier(n Notifier) Notifier {
	switch templated := n.(type) {
	case *templatedNotifier:
		return templated.Notifier
	case *templatedThreadNotifier:
		return templated.Notifier
	}
	return n
}

type templatedNotifier struct {
	Notifier
	titleTemplate, textTemplate *template.Template // nil keeps Bakewatch's text
	logger                      *slog.Logger
}

// Notify sends the message with the channel's text.
func (n *templatedNotifier) Notify(ctx context.Context, key string, m Message) (string, error) {
	return n.Notifier.Notify(ctx, key, n.applyTemplates(m))
}

// applyTemplates returns the message with the channel's text. If that fails, it adds the error to the message.
func (n *templatedNotifier) applyTemplates(m Message) Message {
	rendered, err := n.renderMessage(m)
	if err != nil {
		n.logger.Warn("a channel's template failed, so its message has the usual text", "watch", m.Watch, "service", m.Service, "err", err)
		m.Lines = append(slices.Clone(m.Lines), "(This channel's template failed: "+err.Error()+")")
		return m
	}
	return rendered
}

func (n *templatedNotifier) renderMessage(m Message) (Message, error) {
	rendered := m
	if n.titleTemplate != nil {
		title, err := executeTemplate(n.titleTemplate, m)
		if err != nil {
			return m, err
		}
		if title = strings.Join(strings.Fields(title), " "); title != "" {
			rendered.Title = title
		}
	}
	if n.textTemplate != nil {
		text, err := executeTemplate(n.textTemplate, m)
		if err != nil {
			return m, err
		}
		rendered.Lines = strings.Split(strings.Trim(text, "\n"), "\n")
	}
	return rendered, nil
}

// WantsMessageForOtherAudience implements IncidentNotifier for channels that do.
func (n *templatedNotifier) WantsMessageForOtherAudience(m Message) bool {
	incidentNotifier, ok := n.Notifier.(IncidentNotifier)
	return ok && incidentNotifier.WantsMessageForOtherAudience(m)
}

// Describe returns the channel's description.
func (n *templatedNotifier) Describe() string {
	if described, ok := n.Notifier.(interface{ Describe() string }); ok {
		return described.Describe() + ", with its own template"
	}
	return "uses its own template"
}

type templatedThreadNotifier struct {
	*templatedNotifier
	threadNotifier ThreadNotifier
}

// NotifyInNewOrExistingThread sends the message with the channel's text.
func (n *templatedThreadNotifier) NotifyInNewOrExistingThread(ctx context.Context, key string, m Message, thread MessageThread) (string, error) {
	return n.threadNotifier.NotifyInNewOrExistingThread(ctx, key, n.applyTemplates(m), n.applyTemplatesToDeliveredMessages(thread))
}

// EditMessagesToShowWatchState edits the messages with the channel's text.
func (n *templatedThreadNotifier) EditMessagesToShowWatchState(ctx context.Context, thread MessageThread) error {
	return n.threadNotifier.EditMessagesToShowWatchState(ctx, n.applyTemplatesToDeliveredMessages(thread))
}

func (n *templatedThreadNotifier) applyTemplatesToDeliveredMessages(thread MessageThread) MessageThread {
	thread.DeliveredMessages = slices.Clone(thread.DeliveredMessages)
	for i := range thread.DeliveredMessages {
		thread.DeliveredMessages[i].Message = n.applyTemplates(thread.DeliveredMessages[i].Message)
	}
	return thread
}

// parseTemplate returns nil for an empty source.
func parseTemplate(key, source string) (*template.Template, error) {
	fail := func(err error) error { return &rules.ConfigKeyError{Key: "template." + key, Err: err} }
	switch {
	case source == "":
		return nil, nil
	case len(source) > maxTemplateBytes:
		return nil, fail(fmt.Errorf("must be at most %d KiB long", maxTemplateBytes>>10))
	}
	parsed, err := template.New(key).Option("missingkey=zero").Funcs(templateFunctions(&templateStepLimiter{})).Parse(source)
	if err != nil {
		return nil, fail(trimTemplateErrorPrefix(err))
	}
	for _, part := range parsed.Templates() {
		if err := limitTemplateStepsAndFuncs(part.Tree); err != nil {
			return nil, fail(err)
		}
	}
	return parsed, nil
}

// trimTemplateErrorPrefix removes the prefix of package text/template, which the key already says.
func trimTemplateErrorPrefix(err error) error {
	return errors.New(strings.TrimPrefix(err.Error(), "template: "))
}

// executeTemplate runs a template with a new step budget.
func executeTemplate(t *template.Template, m Message) (string, error) {
	clone, err := t.Clone()
	if err == nil {
		var text strings.Builder
		if err = clone.Funcs(templateFunctions(&templateStepLimiter{stepsLeft: maxTemplateSteps})).Execute(sizeLimitedWriter{&text}, templateData{m, templateTime{m.At}}); err == nil {
			return text.String(), nil
		}
	}
	failed := &rules.ConfigKeyError{Key: "template." + t.Name(), Err: trimTemplateErrorPrefix(err)}
	if strings.Contains(err.Error(), "nil pointer") {
		failed.Hint = "most messages have no Question: write {{with .Question}}…{{end}}"
	}
	return "", failed
}
