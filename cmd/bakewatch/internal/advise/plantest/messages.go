package plantest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// messageFilter matches every message if it is zero.
type messageFilter struct{ text, channel, topic string }

func parseMessageExpectation(args []string, isWanted bool) (run stepFunc, err error) {
	var f messageFilter
	for i, arg := range args {
		key, value, _ := strings.Cut(arg, "=")
		switch field := map[string]*string{"to": &f.channel, "topic": &f.topic}[key]; {
		case i == 0 && arg[0] == '"':
			f.text, err = unquoteWord(arg)
		case field == nil || *field != "":
			err = errors.New(`write it like: expect message "TEXT" to=CHANNEL topic=TOPIC`)
		case value == "" || value == `""`:
			err = errWrongArguments
		default:
			*field, err = unquoteWord(value)
		}
		if err != nil {
			return nil, err
		}
	}
	if f.topic != "" {
		err = checkWordIsOneOf(f.topic, messages.ListTopics())
	}
	return func(r *testRun) error { return r.checkMessage(f, isWanted) }, err
}

// hasDetail searches what a question leaves to its details.
func (m sentMessage) hasDetail(text string) bool {
	return m.Question != nil && phrase.Quotes(m.Title+"\n"+strings.Join(m.Question.Details, "\n"), text)
}

func (r *testRun) checkMessage(f messageFilter, isWanted bool) error {
	if err := checkWordIsOneOf(f.channel, r.channelNames); f.channel != "" && err != nil {
		return fmt.Errorf("channel %w", err)
	}
	i := slices.IndexFunc(r.messages, func(m sentMessage) bool {
		hasText := strings.Contains(m.text(), f.text) || isWanted && m.hasDetail(f.text)
		return (f.channel == "" || m.channel == f.channel) && (f.topic == "" || m.Topic == f.topic) && hasText
	})
	switch {
	case isWanted && i < 0:
		return unmetExpectationError("there is no such message")
	case !isWanted && i >= 0:
		return unmetExpectationError(fmt.Sprintf("%s got one: %s", r.messages[i].channel, r.messages[i].Title))
	}
	return nil
}

func parsePagesExpectation(word string) (stepFunc, error) {
	want, err := strconv.Atoi(word)
	if err != nil || want < 0 {
		return nil, errors.New("write it like: expect pages 1")
	}
	return func(r *testRun) error {
		if topics := r.listTopicsOfPages(); len(topics) != want {
			return unmetExpectationError(fmt.Sprintf("the pages are %d, with the topics %v", len(topics), topics))
		}
		return nil
	}, nil
}

// listTopicsOfPages counts a page once, however many channels get it. An all-clear is none.
func (r *testRun) listTopicsOfPages() (topics []string) {
	var last sentMessage
	for _, m := range r.messages {
		isSame := m.Title == last.Title && m.At.Equal(last.At) && m.Topic == last.Topic
		if m.Audience == actions.AudiencePage && m.Level != actions.LevelGood && !isSame {
			topics, last = append(topics, m.Topic), m
		}
	}
	return topics
}
