package alertmanager

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/paging"
)

// Lengths in runes. Alertmanager has no limits, but the services that it notifies do.
const (
	maxLabelLength       = 200
	maxSummaryLength     = 1024
	maxDescriptionLength = 16 << 10
)

var labelNamePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// reservedLabels are set by Bakewatch.
var reservedLabels = map[string]bool{
	"alertname": true, "bakewatch": true, "service": true, "environment": true, "version": true, "watch": true, "topic": true, "severity": true,
}

// alert is a postableAlert of Alertmanager's API v2. It fires until EndsAt.
type alert struct {
	Labels       model.LabelSet    `json:"labels"`
	Annotations  map[string]string `json:"annotations,omitempty"`
	StartsAt     time.Time         `json:"startsAt,omitzero"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`

	isResolved bool
}

// allSeverities are the values of the label "severity".
var allSeverities = []string{"critical", "warning", "info"}

func alertSeverity(m actions.Message) string {
	switch {
	case m.IncidentState == actions.AttentionNotNeeded:
		return "warning" // a rollback is already running
	case m.Level == actions.LevelUrgent:
		return "critical"
	case m.Level == actions.LevelGood, m.Level == actions.LevelInfo:
		return "info"
	}
	return "warning"
}

// onlyEndsQuestion is true for a decision that was meant for chat, and that a pager only gets because of its question.
func onlyEndsQuestion(m actions.Message) bool {
	return m.IncidentState == actions.AttentionNotNeeded && m.Audience == actions.AudiencePage && m.Level != actions.LevelUrgent
}

// buildStep returns the one alert that the message is about.
func (c *channel) buildStep(key string, m actions.Message, at time.Time) alert {
	a := alert{Labels: model.LabelSet{}, Annotations: buildAnnotations(key, m), StartsAt: m.Alert.Since, EndsAt: at.Add(c.autoResolveAfter), GeneratorURL: firstNonRunbookURL(m)}
	for name, value := range m.Alert.Labels {
		a.Labels[model.LabelName(name)] = model.LabelValue(value)
	}
	if m.Alert.Step == paging.Resolve {
		a.EndsAt, a.isResolved = at, true
	}
	if a.StartsAt.After(at) { // the clock was set back
		a.StartsAt = at
	}
	return a
}

// buildAlerts goes by the message's alert. A caller that keeps no book of alerts gets one that fires, or resolves those of all
// severities.
func (c *channel) buildAlerts(key string, m actions.Message, now time.Time) []alert {
	at := m.At
	if at.IsZero() {
		at = now
	}
	over := m
	switch {
	case m.Alert.Step != "":
		return []alert{c.buildStep(key, m, at)}
	case m.SupersededWatch != nil:
		over.Watch, over.Version, over.Owner = m.SupersededWatch.WatchID, m.SupersededWatch.Version, cmp.Or(m.SupersededWatch.Owner, m.Owner)
	case m.IncidentState != actions.AttentionResolved:
		var alerts []alert
		if !onlyEndsQuestion(m) {
			alerts = append(alerts, alert{
				Labels: c.buildLabels(m, alertSeverity(m)), Annotations: buildAnnotations(key, m),
				StartsAt: at, EndsAt: at.Add(c.autoResolveAfter), GeneratorURL: firstNonRunbookURL(m),
			})
		}
		if m.IncidentState == actions.AttentionNotNeeded { // the question is decided
			alerts = append(alerts, alert{Labels: c.buildLabels(m, "critical"), Annotations: buildAnnotations(key, m), EndsAt: at, isResolved: true})
		}
		return alerts
	}
	var alerts []alert
	for _, over.WatchesAlerts = range []bool{false, true} { // the watch that ended may have had another plan
		for _, severity := range allSeverities {
			alerts = append(alerts, alert{Labels: c.buildLabels(over, severity), Annotations: buildAnnotations(key, m), EndsAt: at, isResolved: true})
		}
	}
	return alerts
}

// nameEndings give each severity a name. Stock inhibit rules mute the lower severities of a name, whatever their service.
var nameEndings = map[string]model.LabelValue{"warning": "Warning", "info": "Info"}

// buildLabels returns the labels that identify an alert. Without a watch, the topic is one of them.
func (c *channel) buildLabels(m actions.Message, severity string) model.LabelSet {
	labels := model.LabelSet{model.AlertNameLabel: "BakewatchRollback" + nameEndings[severity], "severity": model.LabelValue(severity)}
	for name, value := range c.extraLabels {
		if filled := fillPlaceholders(value, m); filled != "" {
			labels[model.LabelName(name)] = model.LabelValue(filled)
		}
	}
	own := map[model.LabelName]string{
		"bakewatch": m.Cluster, "service": m.Service, "environment": m.Environment, "version": m.Version, "watch": m.Watch,
	}
	if m.WatchesAlerts {
		own["watches_alerts"] = "true"
	}
	if m.Alert.HasTwin { // with the same labels, it would notify no one
		own["bakewatch_alert"] = cmp.Or(m.Alert.Key, "1")
	}
	if m.Watch == "" {
		own["topic"] = cmp.Or(m.ProblemTopic, m.Topic)
	}
	for name, value := range own {
		if value = actions.TruncateText(actions.ToPrintableSingleLine(value), maxLabelLength); value != "" {
			labels[name] = model.LabelValue(value)
		}
	}
	return labels
}

var placeholderPattern = regexp.MustCompile(`\$(owner|service|environment|namespace)\b`)

// fillPlaceholders returns "" if the message lacks one of their values, so that Alertmanager takes its default route.
func fillPlaceholders(text string, m actions.Message) string {
	values := map[string]string{"$owner": m.Owner, "$service": m.Service, "$environment": m.Environment, "$namespace": m.Alert.Namespace}
	isComplete := true
	text = placeholderPattern.ReplaceAllStringFunc(text, func(placeholder string) string {
		isComplete = isComplete && values[placeholder] != ""
		return actions.TruncateText(actions.ToPrintableSingleLine(values[placeholder]), maxLabelLength)
	})
	if !isComplete {
		return ""
	}
	return text
}

// toUnderscores makes the label of a plan's link the name of an annotation.
var toUnderscores = strings.NewReplacer(" ", "_", "-", "_")

func buildAnnotations(key string, m actions.Message) map[string]string {
	var text []string
	for _, line := range slices.Concat(m.Lines, describeHowToAnswer(m)) {
		if line = actions.ToPrintableSingleLine(line); line != "" {
			text = append(text, line)
		}
	}
	annotations := map[string]string{
		"summary": actions.TruncateText(actions.ToPrintableSingleLine(m.Title), maxSummaryLength), "description": truncateDescriptionKeepingAnswers(text, m.Question.DescribeAnswers()),
		"target": m.Target, "owner": m.Owner, "topic": m.Topic, "message": key,
	}
	for _, link := range m.WebLinks() {
		if link.Label == actions.RunbookLinkLabel || m.IsPlanLink(link.Label) {
			annotations[strings.ToLower(toUnderscores.Replace(link.Label))+"_url"] = link.Address
		}
	}
	for name, value := range annotations {
		annotations[name] = strings.ToValidUTF8(value, "")
	}
	maps.DeleteFunc(annotations, func(_, value string) bool { return value == "" })
	return annotations
}

// describeHowToAnswer has the link as text, because few receivers show an alert's source.
func describeHowToAnswer(m actions.Message) (lines []string) {
	for _, link := range m.WebLinks() {
		if link.Label == actions.AnswerLinkLabel {
			lines = append(lines, link.Label+": "+link.Address)
		}
	}
	if m.Question == nil {
		return lines
	}
	return slices.Concat(lines, m.Question.Notes, m.Question.DescribeAnswers())
}

// truncateDescriptionKeepingAnswers joins the lines. If they are too long, it keeps the last ones,
// which say how to answer.
func truncateDescriptionKeepingAnswers(lines, last []string) string {
	whole := strings.Join(lines, "\n")
	if len([]rune(whole)) <= maxDescriptionLength {
		return whole
	}
	end := strings.Join(last, "\n")
	return actions.TruncateText(whole, max(1, maxDescriptionLength-len([]rune(end))-1)) + "\n" + end
}

// firstNonRunbookURL is the alert's source link. The runbook is an annotation.
func firstNonRunbookURL(m actions.Message) string {
	for _, link := range m.WebLinks() {
		if link.Label != "runbook" {
			return link.Address
		}
	}
	return ""
}
