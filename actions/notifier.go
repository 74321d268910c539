package actions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// MaxNotifyTimeout is how long one Notify may take.
const MaxNotifyTimeout = 30 * time.Second

// CheckNotifyTimeout checks a channel's timeout option.
func CheckNotifyTimeout(timeout rules.Duration) error {
	switch {
	case timeout <= 0:
		return &rules.ConfigKeyError{Key: "timeout", Err: errors.New("must be more than 0s")}
	case timeout > rules.Duration(MaxNotifyTimeout):
		return &rules.ConfigKeyError{Key: "timeout", Err: fmt.Errorf("must be at most %s", rules.Duration(MaxNotifyTimeout)), Hint: "Bakewatch sends a message again if it isn't confirmed by then"}
	}
	return nil
}

// Notifier is one channel. A message may arrive more than once, always with the same key, so that the
// receiver can drop duplicates.
type Notifier interface {
	// Notify sends the message and returns the receipt of the other side (an ID or a status), or an error
	// that is marked as retryable or permanent. An empty receipt doesn't confirm the delivery, so no
	// countdown starts.
	Notify(ctx context.Context, key string, m Message) (receipt string, err error)
}

// Audience is who a message is for.
type Audience string

// The audiences of [notify].
const (
	AudiencePage         Audience = "page"
	AudienceChat         Audience = "chat"
	AudienceStakeholders Audience = "stakeholders"
)

// AllAudiences lists every audience, the most urgent first.
func AllAudiences() []Audience { return []Audience{AudiencePage, AudienceChat, AudienceStakeholders} }

// MessageLevel is how urgent a message is.
type MessageLevel string

// The levels of a message.
const (
	LevelGood    MessageLevel = "good"
	LevelInfo    MessageLevel = "info"
	LevelWarning MessageLevel = "warning"
	LevelUrgent  MessageLevel = "urgent" // someone must act
)

// Message is a notification in plain text. Channels escape it for their medium.
type Message struct {
	Topic    string       `json:"topic"` // the kind of journal entry or note: "opened", "ruled", "blind" …
	Level    MessageLevel `json:"level"`
	Audience Audience     `json:"audience"`
	Title    string       `json:"title"` // one line: what happened, and what is asked
	Lines    []string     `json:"lines,omitempty"`

	Service     string `json:"service"`
	Environment string `json:"environment"`
	Flag        string `json:"flag,omitempty"`
	Version     string `json:"version,omitempty"`
	Target      string `json:"target,omitempty"`
	Owner       string `json:"owner,omitempty"`
	Cluster     string `json:"cluster,omitempty"` // the Bakewatch cluster; watches are numbered within it
	Watch       string `json:"watch,omitempty"`   // messages with the same watch belong to one thread or incident
	// ProblemID is the same in the messages about the start and the end of a problem that belongs to no watch.
	ProblemID string `json:"problem,omitempty"`
	// ProblemTopic is the topic of the start of that problem, if this message has another.
	ProblemTopic string `json:"-"`
	// SupersededWatch ended when this message's watch was opened, together with its open question.
	SupersededWatch *SupersededWatch  `json:"supersedes,omitempty"`
	IncidentState   AttentionState    `json:"attention,omitempty"`
	At              time.Time         `json:"at"`
	Links           map[string]string `json:"links,omitempty"`
	Question        *MessageQuestion  `json:"question,omitempty"`
	// PlanLinkLabels name those of Links that the plan sets. Unlike an event's, they are trusted.
	PlanLinkLabels []string `json:"-"`
	// WatchesAlerts means that one of the team's own alerts may be the reason, so the message must not mute any.
	WatchesAlerts bool `json:"-"`
	// Rank is for chats that take less than all.
	Rank paging.Rank `json:"-"`
	// Alert tells a pager what to do with the message. If it is zero, the pager goes by IncidentState.
	Alert paging.Alert `json:"-"`
	// Plot shows the breached rule; nil: there is none.
	Plot *Image `json:"-"`

	// EssentialLines are those of Lines that even a page keeps whole.
	EssentialLines []string `json:"-"`
	// PageLines are those of Lines that a page keeps too, but may shorten. Without any, it keeps the first two.
	PageLines []string `json:"-"`
}

// SupersededWatch is a watch that ended because another was opened.
type SupersededWatch struct {
	WatchID string `json:"watch"`
	Version string `json:"version"`
	Owner   string `json:"-"` // empty: the message's
}

// MessageQuestion is the question in a message.
type MessageQuestion struct {
	WatchID          string           `json:"watch"`
	QuestionSeq      uint64           `json:"question"`       // the journal entry that asked; answers name it
	IsVetoCountdown  bool             `json:"veto,omitempty"` // rolls back at the deadline unless one person answers keep
	Needs            map[string]int   `json:"needs"`          // how many people of each group must agree
	AlternativeVotes []map[string]int `json:"else,omitempty"` // each is enough as well, after an escalation
	Within           rules.Duration   `json:"within"`
	Deadline         time.Time        `json:"deadline,omitzero"` // zero until a delivery is confirmed
	Silence          string           `json:"silence"`           // what happens without an answer: "keep" or "roll-back"
	Answers          []AnswerOption   `json:"answers"`
	SnoozeDuration   rules.Duration   `json:"snooze,omitempty"` // how long keep prevents the same question; 0 if unknown

	// RollbackCondition continues "Bakewatch rolls back" if silence alone isn't enough: "only if …".
	RollbackCondition string `json:"silence_condition,omitempty"`
	// CanRollBackWithoutAnswer means that Bakewatch may roll back by itself, before or after the deadline.
	CanRollBackWithoutAnswer bool `json:"auto_rollback,omitempty"`
	// AutoRollbackExpectedAt is when it does if the breach goes on; zero: that isn't known.
	AutoRollbackExpectedAt time.Time `json:"rolls_back_at,omitzero"`

	// A question whether to roll back has a Summary. It becomes the lines of the message that people get,
	// and the former lines become Details. Notes follow the link.
	Summary []string `json:"-"`
	Details []string `json:"details,omitempty"`
	Notes   []string `json:"notes,omitempty"`
}

// AnswerOption is a possible answer: roll-back, keep or looking.
type AnswerOption struct {
	Choice  string `json:"choice"`
	Command string `json:"command"` // the complete shell command that gives this answer
}

// AttentionState tells channels with incidents whether someone must look at the watch. It is empty if
// the message changes nothing about that.
type AttentionState string

// The states of an incident.
const (
	AttentionNeeded       AttentionState = "needed"
	AttentionAcknowledged AttentionState = "given"  // someone is looking
	AttentionNotNeeded    AttentionState = "spared" // a rollback is running
	AttentionResolved     AttentionState = "over"
)

// IncidentNotifier is a Notifier that keeps something open for a watch, such as an incident. It must
// learn how that ends, even if the message is for another audience.
type IncidentNotifier interface {
	Notifier
	// WantsMessageForOtherAudience says whether the notifier needs a message that is for others.
	WantsMessageForOtherAudience(m Message) bool
}

// PlainText returns the message as lines: the title, the reasons and the answers.
func (m Message) PlainText() string {
	var notes []string
	if m.Question != nil && len(m.Question.Details) > 0 { // or the lines have all that
		notes = m.Question.Notes
	}
	return strings.Join(slices.Concat([]string{m.Title}, m.Lines, notes, m.Question.DescribeAnswers()), "\n")
}

// DescribeVoting says who must answer, by when, and what happens otherwise.
func (q *MessageQuestion) DescribeVoting() string {
	if q == nil {
		return ""
	}
	text := q.DescribeVoters()
	if q.Within > 0 {
		text += " within " + q.Within.String()
	}
	return strings.TrimSpace(text + ". " + q.DescribeVoteTimeout())
}

// DescribeVoters says who must agree, or who may stop the countdown: "Needs 2 of oncall".
func (q *MessageQuestion) DescribeVoters() string {
	if q.IsVetoCountdown {
		return "Anyone in " + ToPrintableSingleLine(rules.JoinOr(slices.Sorted(maps.Keys(q.Needs)))) + " may object"
	}
	var ways []string
	for _, way := range append([]map[string]int{q.Needs}, q.AlternativeVotes...) {
		ways = append(ways, ToPrintableSingleLine(rules.DescribeRequiredVotes(way)))
	}
	return "Needs " + strings.Join(ways, ", or ")
}

// DescribeVoteTimeout says what happens if no one answers, as a sentence.
func (q *MessageQuestion) DescribeVoteTimeout() string {
	switch {
	case q.RollbackCondition != "":
		return "Without an answer, Bakewatch rolls back " + q.RollbackCondition + "."
	case q.IsVetoCountdown:
		return "Without an objection, it is rolled back."
	case q.Silence == string(rules.RollBackOnVoteTimeout):
		return "Without an answer, it is rolled back."
	case q.CanRollBackWithoutAnswer:
		return "Without an answer, it may still be rolled back."
	case q.Silence != "":
		return "Without an answer, nothing is rolled back."
	}
	return ""
}

// DescribeAnswers returns one line for each answer: "keep: bakewatch answer 12 keep".
func (q *MessageQuestion) DescribeAnswers() (lines []string) {
	if q == nil {
		return nil
	}
	for _, a := range q.Answers {
		lines = append(lines, a.Choice+": "+a.Command)
	}
	return lines
}
