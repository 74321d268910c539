package slack

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
)

// button is a Block Kit button.
type button struct {
	Type     string    `json:"type"`
	ActionID string    `json:"action_id"`
	Text     plainText `json:"text"`
	Style    string    `json:"style,omitempty"`
	Value    string    `json:"value"`
}

type plainText struct {
	Type string `json:"type"`
	Text string `json:"text"`
}

// buttonValue binds a button to one question.
type buttonValue struct {
	WatchID     string               `json:"watch"`
	QuestionSeq uint64               `json:"question"`
	Choice      authority.VoteChoice `json:"choice"`
	Cluster     string               `json:"cluster,omitempty"` // each numbers its own watches
}

const (
	buttonActionIDPrefix = "bakewatch-"
	maxButtonLabelLength = 75
)

func buildButtons(q actions.MessageQuestion, cluster string) (all []button) {
	for _, a := range q.Answers {
		choice := authority.VoteChoice(a.Choice)
		value, _ := json.Marshal(buttonValue{q.WatchID, q.QuestionSeq, choice, cluster}) //nolint:errcheck // text and a number always marshal
		label, style := buttonLabelAndStyle(q, choice)
		all = append(all, button{
			Type: "button", ActionID: buttonActionIDPrefix + a.Choice, Text: plainText{"plain_text", truncateRunes(label, maxButtonLabelLength)}, Style: style, Value: string(value),
		})
	}
	return all
}

func buttonLabelAndStyle(q actions.MessageQuestion, choice authority.VoteChoice) (label, style string) {
	switch {
	case choice == authority.ChoiceRollBack:
		return "Roll back", "danger"
	case choice == authority.ChoiceKeepVersion && q.IsVetoCountdown:
		return "Don't roll back", "primary"
	case choice == authority.ChoiceKeepVersion && q.SnoozeDuration > 0:
		return "Keep (asks again after " + q.SnoozeDuration.String() + ")", ""
	case choice == authority.ChoiceKeepVersion:
		return "Keep", ""
	case choice == authority.ChoiceAccept:
		return "Accept the change", ""
	case choice == authority.ChoiceApprove:
		return "Approve", "primary"
	case choice == authority.ChoiceReject:
		return "Reject", "danger"
	case choice == authority.ChoiceMoreVotingTime:
		return "I'm looking (+10m)", ""
	}
	return string(choice), ""
}

// buttonPress says who pressed which button.
type buttonPress struct {
	buttonValue
	userID      string
	channelID   string
	threadTS    string // empty outside of a thread
	responseURL string // takes a reply that only this user sees
}

// blockActionsPayload has the fields that we use of a block_actions payload.
type blockActionsPayload struct {
	Type string `json:"type"`
	User struct {
		UserID string `json:"id"`
	} `json:"user"`
	Container struct {
		ChannelID string `json:"channel_id"`
		ThreadTS  string `json:"thread_ts"`
	} `json:"container"`
	Message struct {
		ThreadTS string `json:"thread_ts"`
	} `json:"message"`
	ResponseURL string `json:"response_url"`
	Actions     []struct {
		ActionID string `json:"action_id"`
		Value    string `json:"value"`
	} `json:"actions"`
}

// errNotQuestionButton is returned for other interactions, such as shortcuts. They are ignored.
var errNotQuestionButton = errors.New("not a button of a question")

func parseButtonPress(payload []byte) (buttonPress, error) {
	var p blockActionsPayload
	if err := json.Unmarshal(payload, &p); err != nil {
		return buttonPress{}, errors.New("the payload is not JSON")
	}
	if p.Type != "block_actions" || len(p.Actions) != 1 || !strings.HasPrefix(p.Actions[0].ActionID, buttonActionIDPrefix) {
		return buttonPress{}, errNotQuestionButton
	}
	var a buttonValue
	if err := json.Unmarshal([]byte(p.Actions[0].Value), &a); err != nil || a.WatchID == "" || a.QuestionSeq == 0 || a.Choice == "" {
		return buttonPress{}, errors.New("the button's value lacks a watch, question or choice")
	}
	if p.User.UserID == "" {
		return buttonPress{}, errors.New("the payload has no user")
	}
	return buttonPress{
		buttonValue: a, userID: p.User.UserID, channelID: p.Container.ChannelID, threadTS: cmp.Or(p.Container.ThreadTS, p.Message.ThreadTS), responseURL: p.ResponseURL,
	}, nil
}
