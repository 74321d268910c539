package slack

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
)

// Lengths in characters, somewhat below Slack's limits (Block Kit reference). There is an undocumented limit as well:
// all blocks of a message together can have about 13,000 characters (msg_blocks_too_long).
const (
	maxSectionLength            = 2900 // Slack allows 3,000
	maxFallbackTextLength       = 1300 // chat.update allows 4,000 bytes, and each may take 3
	maxTitleLength              = 1000
	maxVotingInstructionsLength = 2000
	maxLinksLength              = 2400
	maxReasonBlocks             = 2
)

// messageContent is the visible part of a message.
type messageContent struct {
	FallbackText string         `json:"text"` // for push notifications and clients without blocks
	Blocks       []messageBlock `json:"blocks"`
}

// messageBlock is a section (with Text), a context (with mrkdwn Elements) or a row of buttons (Elements).
type messageBlock struct {
	Type     string      `json:"type"`
	BlockID  string      `json:"block_id,omitempty"`
	Text     *mrkdwnText `json:"text,omitempty"`
	Elements []any       `json:"elements,omitempty"`
}

// mrkdwnText is text in Slack's markup. With Verbatim, Slack doesn't turn names and URLs into links.
type mrkdwnText struct {
	Type     string `json:"type"`
	Text     string `json:"text"`
	Verbatim bool   `json:"verbatim"`
}

// levelLabels have a word beside the color, for people who can't tell the colors apart.
var levelLabels = map[actions.MessageLevel]string{
	actions.LevelGood: "🟢 Good", actions.LevelInfo: "🔵 Info", actions.LevelWarning: "🟠 Warning", actions.LevelUrgent: "🔴 Urgent",
}

// messageToRender is a message as it is shown now.
type messageToRender struct {
	idempotencyKeyForBlockID  string // becomes the first block's id, which reveals a duplicate; can be empty
	message                   actions.Message
	buttons                   []button
	watchStateShownAboveTitle *actions.WatchState // if set, it is shown above the message's own title
	closedQuestionOutcome     string              // if set, it replaces the question and its buttons
}

func (s messageToRender) buildContent() messageContent {
	m := s.message
	title := cmp.Or(actions.ToPrintableSingleLine(m.Title), "(no title)")
	first, top := levelLabel(m.Level)+": "+title, newSectionBlock(levelLabel(m.Level)+": *"+escapeAndTruncateMrkdwn(title, maxTitleLength)+"*")
	blocks := []messageBlock{top}
	if s.watchStateShownAboveTitle != nil {
		state := actions.ToPrintableSingleLine(s.watchStateShownAboveTitle.LastChangeMessageTitle)
		first = levelLabel(s.watchStateShownAboveTitle.Level) + ": " + state
		blocks = []messageBlock{newSectionBlock(levelLabel(s.watchStateShownAboveTitle.Level) + ": *" + escapeAndTruncateMrkdwn(state, maxTitleLength) + "*"), newSectionBlock("Earlier: " + escapeAndTruncateMrkdwn(title, maxTitleLength))}
	}
	if s.idempotencyKeyForBlockID != "" {
		blocks[0].BlockID = truncateRunes("bakewatch-"+actions.ToPrintableSingleLine(s.idempotencyKeyForBlockID), 255)
	}
	blocks = append(blocks, buildReasonBlocks(m.Lines)...)
	if links := formatLinks(m.WebLinks()); links != "" {
		blocks = append(blocks, newSectionBlock(links))
	}
	blocks = append(blocks, s.questionBlocks()...)
	if about := formatContextLine(m); about != "" {
		blocks = append(blocks, messageBlock{Type: "context", Elements: []any{newMrkdwnText(about)}})
	}
	if len(m.Lines) > 0 {
		first += " — " + actions.ToPrintableSingleLine(strings.Join(m.Lines, " · "))
	}
	return messageContent{FallbackText: escapeAndTruncateMrkdwn(first, maxFallbackTextLength), Blocks: blocks}
}

// questionBlocks are the question and its buttons or, once it is closed, its outcome.
func (s messageToRender) questionBlocks() []messageBlock {
	switch {
	case s.message.Question == nil:
		return nil
	case s.closedQuestionOutcome != "":
		return []messageBlock{newSectionBlock("Question closed: " + escapeAndTruncateMrkdwn(actions.ToPrintableSingleLine(s.closedQuestionOutcome), maxTitleLength))}
	case len(s.buttons) == 0:
		return []messageBlock{newSectionBlock(formatVotingInstructions(*s.message.Question))}
	}
	row := messageBlock{Type: "actions"}
	for _, b := range s.buttons {
		row.Elements = append(row.Elements, b)
	}
	return []messageBlock{row, newSectionBlock(formatVotingInstructions(*s.message.Question))}
}

func levelLabel(level actions.MessageLevel) string { return cmp.Or(levelLabels[level], "⚪ Note") }

func newSectionBlock(markup string) messageBlock {
	t := newMrkdwnText(markup)
	return messageBlock{Type: "section", Text: &t}
}

func newMrkdwnText(markup string) mrkdwnText {
	return mrkdwnText{Type: "mrkdwn", Text: markup, Verbatim: true}
}

// buildReasonBlocks packs the lines into at most maxReasonBlocks sections, and says how many lines are left out.
func buildReasonBlocks(lines []string) []messageBlock {
	var blocks []messageBlock
	packed, length := "", 0
	for i, line := range lines {
		line = escapeAndTruncateMrkdwn(actions.ToPrintableSingleLine(line), maxSectionLength-1)
		if line == "" {
			continue
		}
		if length+utf16Length(line)+1 > maxSectionLength {
			blocks, packed, length = append(blocks, newSectionBlock(packed)), "", 0
		}
		if len(blocks) == maxReasonBlocks {
			return append(blocks, newSectionBlock(fmt.Sprintf("… and %d more lines", len(lines)-i)))
		}
		if packed != "" {
			packed += "\n"
		}
		packed, length = packed+line, length+utf16Length(line)+1
	}
	if packed != "" {
		blocks = append(blocks, newSectionBlock(packed))
	}
	return blocks
}

// formatVoters says who must answer. Without a summary that has said so, it adds by when, and what happens otherwise.
func formatVoters(q actions.MessageQuestion) string {
	if len(q.Summary) > 0 {
		return escapeAndTruncateMrkdwn(actions.ToPrintableSingleLine(strings.Join(q.Notes, " ")), maxVotingInstructionsLength/2)
	}
	text := escapeAndTruncateMrkdwn(q.DescribeVoters(), maxVotingInstructionsLength/2-150)
	if !q.Deadline.IsZero() { // Slack shows it in the reader's time zone
		text += fmt.Sprintf(" by <!date^%d^{time}|%s>", q.Deadline.Unix(), q.Deadline.UTC().Format("15:04 UTC"))
	} else if q.Within > 0 {
		text += " within " + q.Within.String()
	}
	return strings.TrimSpace(text + ". " + q.DescribeVoteTimeout())
}

// formatVotingInstructions adds the commands to type.
func formatVotingInstructions(q actions.MessageQuestion) string {
	text := formatVoters(q)
	for _, answer := range q.Answers {
		command := strings.ReplaceAll(actions.ToPrintableSingleLine(answer.Command), "`", "'")
		text += fmt.Sprintf("\n%s: `%s`", escapeAndTruncateMrkdwn(actions.ToPrintableSingleLine(answer.Choice), 50), escapeAndTruncateMrkdwn(command, maxVotingInstructionsLength/(2*len(q.Answers))-60))
	}
	return text
}

func formatLinks(of []actions.Link) string {
	written, length := "", 0
	for _, l := range of {
		address := strings.NewReplacer("|", "%7C", "<", "%3C", ">", "%3E", "&", "&amp;").Replace(l.Address)
		link := "<" + address + "|" + escapeAndTruncateMrkdwn(strings.ReplaceAll(l.Label, "|", "/"), 100) + ">"
		if length+utf16Length(link)+3 > maxLinksLength {
			continue
		}
		if written != "" {
			written += " · "
		}
		written, length = written+link, length+utf16Length(link)+3
	}
	return written
}

// formatContextLine is the small print: service, environment, versions, owner and watch.
func formatContextLine(m actions.Message) string {
	version := m.Version
	if m.Target != "" {
		version += " (rollback target " + m.Target + ")"
	}
	var parts []string
	for _, part := range []string{m.Service, m.Environment, version, m.Owner, m.Watch} {
		if part = actions.ToPrintableSingleLine(part); part != "" {
			parts = append(parts, part)
		}
	}
	return escapeAndTruncateMrkdwn(strings.Join(parts, " · "), 1000)
}
