package logs

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/logpattern"
)

// followUpTopic is the topic of a message with nothing but errors.
const followUpTopic = "log-errors"

// channelState is what a channel was told about a watch's errors.
type channelState struct {
	// linesByEntry keep a message the same when it is sent again or edited.
	linesByEntry map[uint64]addedLines
	knowsErrors  bool
	awaiting     *actions.Message // went without errors
}

type addedLines struct {
	lines      []string
	nameErrors bool
}

// Delivery is the message about one journal entry to one channel.
type Delivery struct {
	Watch, EntrySeq uint64
	Channel         string
}

// find returns nil if the watch's logs aren't read, or if the channel may not have them.
func (j *Job) find(d Delivery) (*record, *channelState) {
	r := j.records[d.Watch]
	if r == nil || !slices.Contains(r.source.Channels, d.Channel) {
		return nil, nil
	}
	if r.channels[d.Channel] == nil {
		r.channels[d.Channel] = &channelState{linesByEntry: map[uint64]addedLines{}}
	}
	return r, r.channels[d.Channel]
}

// AddErrors adds what is known by now to a message about a breach. A page gets only the most telling error.
func (j *Job) AddErrors(d Delivery, m actions.Message) actions.Message {
	j.mu.Lock()
	defer j.mu.Unlock()
	r, channel := j.find(d)
	if r == nil || m.Audience == actions.AudienceStakeholders {
		return m
	}
	added, isRepeated := channel.linesByEntry[d.EntrySeq]
	switch {
	case isRepeated:
	case r.finding.NamesErrors() && m.Audience == actions.AudiencePage:
		added = addedLines{r.finding.Sentences()[:1], true}
	case r.finding.NamesErrors():
		added = addedLines{r.finding.Sentences(), true}
	case r.finding.Problem != "" && m.Audience == actions.AudienceChat:
		added = addedLines{r.finding.Sentences(), false}
	}
	channel.linesByEntry[d.EntrySeq] = added
	if m.Question != nil && len(m.Question.Summary) > 0 { // they would put off its link
		q := *m.Question
		q.Notes, m.Question = slices.Concat(added.lines, q.Notes), &q
		return m
	}
	return insertLines(m, added.lines)
}

// RestoreErrors is for a delivered message that was built again from the journal. A closed question shows no notes.
func (j *Job) RestoreErrors(d Delivery, m actions.Message) actions.Message {
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, channel := j.find(d); channel != nil {
		return insertLines(m, channel.linesByEntry[d.EntrySeq].lines)
	}
	return m
}

// linesBeforeErrors are about the harm. What Bakewatch does follows.
const linesBeforeErrors = 1

func insertLines(m actions.Message, lines []string) actions.Message {
	m.Lines = slices.Insert(slices.Clone(m.Lines), min(linesBeforeErrors, len(m.Lines)), lines...)
	return m
}

// RecordDelivery is for a message that went through AddErrors, to a channel where another one wakes no one. If it named
// no errors, they follow once.
func (j *Job) RecordDelivery(d Delivery, m actions.Message) {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, channel := j.find(d)
	if channel == nil || m.Audience == actions.AudienceStakeholders {
		return
	}
	channel.knowsErrors = channel.knowsErrors || channel.linesByEntry[d.EntrySeq].nameErrors
	channel.awaiting = &m
	j.wakeUp()
}

// takeFollowUps returns each follow-up once, by channel.
func (r *record) takeFollowUps(now time.Time) map[string]actions.Message {
	var due map[string]actions.Message
	for name, channel := range r.channels {
		if channel.knowsErrors || channel.awaiting == nil || !r.finding.NamesErrors() || !slices.Contains(r.source.Channels, name) {
			continue
		}
		if due == nil {
			due = map[string]actions.Message{}
		}
		m := channel.awaiting
		channel.knowsErrors = true
		due[name] = actions.Message{
			Topic: followUpTopic, Level: actions.LevelInfo, Audience: actions.AudienceChat, At: now,
			Title: fmt.Sprintf("%s %s in %s: errors in its logs", m.Service, m.Version, m.Environment), Lines: r.finding.Sentences(),
			Service: m.Service, Environment: m.Environment, Version: m.Version, Owner: m.Owner, Cluster: m.Cluster, Watch: m.Watch,
		}
	}
	return due
}

// FindErrors returns what the logs say about a watch that was breached or has crashed. It has whole lines only for a
// person who may read them. Pass "" unless the person has logged in.
func (j *Job) FindErrors(watch uint64, person string) (f logpattern.Finding, hasWholeLines bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	r := j.records[watch]
	if r == nil || !r.isBreached && !r.hasCrashed {
		return logpattern.Finding{}, false
	}
	if !j.Config().MayReadLogLines(r.source, person) {
		return r.finding.WithoutWholeLines(), r.finding.HasWholeLines()
	}
	return r.finding, r.finding.HasWholeLines()
}
