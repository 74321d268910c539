package email

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"html/template"
	"regexp"
	"strings"
	"time"

	"github.com/wneessen/go-mail"

	"github.com/bakewatch/bakewatch/actions"
)

const (
	maxSubjectLength     = 200 // runes
	maxMessageLineLength = 2000
	maxMessageLines      = 60
)

var subjectPrefixes = map[actions.MessageLevel]string{actions.LevelWarning: "Warning: ", actions.LevelUrgent: "Urgent: "}

// levelLabelsAndColors are a label and a color for each level.
var levelLabelsAndColors = map[actions.MessageLevel][2]string{
	actions.LevelGood: {"Good", "#1a7f37"}, actions.LevelInfo: {"Info", "#0969da"}, actions.LevelWarning: {"Warning", "#bc4c00"}, actions.LevelUrgent: {"Urgent", "#cf222e"},
}

// composeMail returns the mail and its Message-ID.
func (c *channel) composeMail(ctx context.Context, key string, m actions.Message, now time.Time) (id string, text []byte, err error) {
	content := newMailContent(m)
	id = c.deriveMessageID(key, m.Cluster)
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	msg.FromMailAddress(c.sender)
	msg.ToMailAddress(c.recipients...)
	msg.Subject(subjectPrefixes[m.Level] + actions.TruncateText(content.Title, maxSubjectLength))
	msg.SetDateWithValue(cmp.Or(m.At, now))
	msg.SetMessageIDWithValue(id)
	if m.Watch != "" { // all messages of a watch reply to the same message, which doesn't exist
		thread := "<" + c.deriveMessageID("watch-"+m.Watch, m.Cluster) + ">"
		msg.SetGenHeaderPreformatted(mail.HeaderInReplyTo, thread)
		msg.SetGenHeaderPreformatted(mail.HeaderReferences, thread)
	}
	msg.SetGenHeaderPreformatted("Auto-Submitted", "auto-generated")
	msg.SetGenHeaderPreformatted("X-Auto-Response-Suppress", "All")
	if m.Level == actions.LevelUrgent {
		msg.SetImportance(mail.ImportanceHigh)
	}
	if c.embedPlot(ctx, msg, m) {
		content.PlotDescription = m.Plot.Description
	}
	msg.SetBodyString(mail.TypeTextPlain, content.plainText())
	if err := msg.AddAlternativeHTMLTemplate(htmlTemplate, content); err != nil {
		return "", nil, err
	}
	var written bytes.Buffer
	if _, err := msg.WriteTo(&written); err != nil {
		return "", nil, err
	}
	return "<" + id + ">", written.Bytes(), nil
}

var messageIDLocalPartPattern = regexp.MustCompile(`^[A-Za-z0-9.-]{1,100}$`)

// deriveMessageID returns the same id for every retry of a message.
func (c *channel) deriveMessageID(key, cluster string) string {
	of := key + "." + cmp.Or(cluster, "bakewatch")
	if !messageIDLocalPartPattern.MatchString(of) {
		sum := sha256.Sum256([]byte(of))
		of = hex.EncodeToString(sum[:16])
	}
	_, domain, _ := strings.Cut(c.sender.Address, "@")
	return of + "@" + domain
}

// mailContent is the data of htmlTemplate and plainText.
type mailContent struct {
	LevelLabel, LevelColor string
	Title                  string
	Lines                  []string
	PlotDescription        string // empty: there is no plot
	QuestionText           string
	AnswerCommands         []actions.AnswerOption
	Links                  []actions.Link
	ContextParts           []string
}

func newMailContent(m actions.Message) mailContent {
	look, known := levelLabelsAndColors[m.Level]
	if !known {
		look = [2]string{"Note", "#57606a"}
	}
	l := mailContent{LevelLabel: look[0], LevelColor: look[1], Title: cmp.Or(actions.ToPrintableSingleLine(m.Title), "(no title)"), Links: m.WebLinks()}
	for _, line := range m.Lines {
		if line = actions.TruncateText(actions.ToPrintableSingleLine(line), maxMessageLineLength); line != "" {
			l.Lines = append(l.Lines, line)
		}
	}
	if more := len(l.Lines) - maxMessageLines; more > 0 {
		l.Lines = append(l.Lines[:maxMessageLines], fmt.Sprintf("… and %d more lines", more))
	}
	if q := m.Question; q != nil {
		notes := cmp.Or(strings.Join(q.Notes, " "), q.DescribeVoting())
		l.QuestionText = actions.TruncateText(actions.ToPrintableSingleLine(notes), maxMessageLineLength)
		for _, answer := range q.Answers {
			l.AnswerCommands = append(l.AnswerCommands, actions.AnswerOption{Choice: actions.ToPrintableSingleLine(answer.Choice), Command: actions.ToPrintableSingleLine(answer.Command)})
		}
	}
	version := m.Version
	if m.Target != "" {
		version += " (rollback target " + m.Target + ")"
	}
	for _, part := range []string{m.Service, m.Environment, version, m.Owner, m.Watch} {
		if part = actions.ToPrintableSingleLine(part); part != "" {
			l.ContextParts = append(l.ContextParts, part)
		}
	}
	return l
}

// plainText is the alternative to the HTML part.
func (l mailContent) plainText() string {
	text := l.LevelLabel + ": " + l.Title + "\n"
	if len(l.Lines) > 0 {
		text += "\n" + strings.Join(l.Lines, "\n") + "\n"
	}
	for i, link := range l.Links {
		if i == 0 {
			text += "\n"
		}
		text += link.Label + ": " + link.Address + "\n"
	}
	if l.QuestionText != "" {
		text += "\n" + l.QuestionText + "\n"
	}
	for _, answer := range l.AnswerCommands {
		text += answer.Choice + ": " + answer.Command + "\n"
	}
	if len(l.ContextParts) > 0 {
		text += "\n-- \n" + strings.Join(l.ContextParts, " · ") + "\n"
	}
	return text
}

// htmlTemplate uses inline styles because many mail programs ignore style sheets.
var htmlTemplate = template.Must(template.New("mail").Parse(`<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="color-scheme" content="light dark"><title>{{.Title}}</title></head>
<body style="font-family:system-ui,sans-serif;font-size:16px;line-height:1.4">
<div style="max-width:42em;border-left:6px solid {{.LevelColor}};padding:0 1em">
<h1 style="font-size:18px"><span style="color:{{.LevelColor}}">{{.LevelLabel}}:</span> {{.Title}}</h1>
{{range .Lines}}<p style="margin:.3em 0">{{.}}</p>
{{end}}{{if .Links}}<p>{{range $i, $link := .Links}}{{if $i}} · {{end}}<a href="{{$link.Address}}">{{$link.Label}}</a>{{end}}</p>
{{end}}{{with .PlotDescription}}<p><img src="cid:` + plotContentID + `" alt="{{.}}" width="520" style="max-width:100%"></p>
{{end}}{{if .QuestionText}}<p><strong>{{.QuestionText}}</strong></p>
{{range .AnswerCommands}}<p style="margin:.3em 0">{{.Choice}}: <code>{{.Command}}</code></p>
{{end}}{{end}}<p style="font-size:13px;opacity:.7">{{range $i, $part := .ContextParts}}{{if $i}} · {{end}}{{$part}}{{end}}</p>
</div></body></html>
`))
