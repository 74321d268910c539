package chat

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/bakewatch/bakewatch/actions"
)

const (
	maxDetails, minDetails         = 40, 2 // in a shared outage, the second line is the question
	maxWidth, shortWidth, minWidth = 1000, 300, 80
	// A page has up to pageDetails lines, with its commands last. So they get narrower before one is dropped.
	pageDetails, narrowWidth = 14, 120
	maxRunbookLength         = 500
)

var icons = map[actions.MessageLevel]string{actions.LevelGood: "🟢", actions.LevelWarning: "🟠", actions.LevelUrgent: "🔴"}

// unsafeInURL could end a link in Markdown or HTML, or be a mention.
var unsafeInURL = regexp.MustCompile(`[^\w.~:/?#&=%+,;\[\]-]`)

// view is all that templates see, so they can't reach text that isn't escaped.
type view struct {
	Icon, Title, Text, ChatID string
	// Lines are Lead and then Rest, for a recipe that has its links last. Rest has the votes and the commands of a question.
	Lines, Lead, Rest []string
	Links             []actions.Link
}

// render returns the request's body. It cuts what matters least until the message fits, but never the link to answer.
func (r recipe) render(m actions.Message, chatID string) ([]byte, error) {
	links, linksAsText := splitLinks(m)
	title := cmp.Or(actions.ToPrintableSingleLine(m.Title), "(no title)")
	details := toPrintableLines(slices.Concat(m.Lines, linksAsText))
	question := toPrintableLines(slices.Concat(listNotes(m.Question), m.Question.DescribeAnswers())) // it is never dropped
	leadCount := maxDetails + 1
	if m.Question != nil && len(m.Question.Summary) > 0 {
		leadCount = len(toPrintableLines(m.Lines))
		details = toPrintableLines(slices.Concat(m.Lines, m.Question.Notes, linksAsText))
		question = toPrintableLines(m.Question.DescribeAnswers())
	}
	for width, kept := maxWidth, min(len(details), maxDetails); ; {
		lines := slices.Clone(details[:kept])
		if kept < len(details) {
			lines = append(lines, fmt.Sprintf("… and %d more", len(details)-kept))
		}
		v := view{Icon: cmp.Or(icons[m.Level], "🔵"), Title: r.escape(cutMiddle(title, width)), Links: links, ChatID: chatID}
		for _, line := range append(lines, question...) {
			v.Lines = append(v.Lines, r.escape(cutMiddle(line, width)))
		}
		lead := min(leadCount, len(lines))
		v.Lead, v.Rest = v.Lines[:lead], v.Lines[lead:]
		switch body, size, err := r.fill(v); {
		case err != nil || size <= r.Limit:
			return body, err
		case width > shortWidth:
			width = shortWidth
		case len(links) > 1 && m.IsPlanLink(links[len(links)-1].Label): // the watch's page has it too
			links = links[:len(links)-1]
		case kept <= pageDetails && width > narrowWidth:
			width = max(narrowWidth, width*3/4)
		case kept > minDetails:
			kept = max(minDetails, kept*7/8)
		case len(links) > 1:
			links = links[:1]
		case width > minWidth:
			width = max(minWidth, width*3/4)
		default:
			return nil, fmt.Errorf("the question and its link need %d (%s), but the recipe's limit is %d", size, r.Unit, r.Limit)
		}
	}
}

// fill runs the templates, and measures the result in the service's unit.
func (r recipe) fill(v view) (body []byte, size int, err error) {
	if v.Text, err = r.Text.execute(v); err != nil {
		return nil, 0, fmt.Errorf("text: %w", err)
	}
	filled, err := r.Body.execute(v)
	if err != nil {
		return nil, 0, fmt.Errorf("body: %w", err)
	}
	if body = []byte(filled); !json.Valid(body) {
		return nil, 0, errors.New("the body is not JSON: check its commas, and write values as {{json .Title}}")
	}
	switch limited := cmp.Or(v.Text, filled); r.Unit {
	case "utf-16":
		return body, len(utf16.Encode([]rune(limited))), nil
	case "characters":
		return body, len([]rune(limited)), nil
	default:
		return body, len(limited), nil
	}
}

func (r recipe) escape(text string) string {
	for _, e := range r.Escape {
		text = e.Find.ReplaceAllString(text, e.With)
	}
	return text
}

// splitLinks keeps Bakewatch's own links, that to answer first, and then the plan's. Links from events become text.
func splitLinks(m actions.Message) (own []actions.Link, asText []string) {
	for _, link := range m.WebLinks() {
		address := unsafeInURL.ReplaceAllStringFunc(strings.ReplaceAll(link.Address, " ", "%20"), url.QueryEscape)
		isRunbook := link.Label == actions.RunbookLinkLabel && len(address) <= maxRunbookLength
		if isRunbook || m.IsPlanLink(link.Label) || link.Label == actions.AnswerLinkLabel || link.Label == actions.WatchLinkLabel {
			own = append(own, actions.Link{Label: link.Label, Address: address})
		} else {
			asText = append(asText, link.Label+": "+link.Address)
		}
	}
	return own, asText
}

func toPrintableLines(texts []string) (lines []string) {
	for _, text := range texts {
		if line := actions.ToPrintableSingleLine(text); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// cutMiddle keeps both ends, because a title begins with the service and ends with the question.
func cutMiddle(text string, width int) string {
	if runes, head := []rune(text), width/3; len(runes) > width {
		return string(runes[:head]) + "…" + string(runes[len(runes)-(width-head-1):])
	}
	return text
}

// listNotes returns what people read between the link and the commands.
func listNotes(q *actions.MessageQuestion) []string {
	switch {
	case q == nil:
		return nil
	case len(q.Notes) > 0:
		return q.Notes
	}
	return []string{q.DescribeVoting()}
}
