package pagerduty

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/paging"
)

const (
	maxSummaryLength  = 1024      // limit of PagerDuty
	maxDedupKeyLength = 255       // limit of PagerDuty
	maxReasonsBytes   = 100 << 10 // PagerDuty allows 512 KB for the whole event
	maxNotesLength    = 16 << 10
	maxFieldLength    = 255
	maxLinks          = 20
)

// eventAction is what an event does to its incident.
type eventAction string

const (
	actionTrigger     eventAction = "trigger"
	actionAcknowledge eventAction = "acknowledge"
	actionResolve     eventAction = "resolve"
)

// event is the body of a request to the Events API v2. A change event has no action, key or severity.
type event struct {
	RoutingKey string        `json:"routing_key"`
	Action     eventAction   `json:"event_action,omitempty"`
	DedupKey   string        `json:"dedup_key,omitempty"`
	Payload    *eventPayload `json:"payload,omitempty"` // only to trigger
	Links      []eventLink   `json:"links,omitempty"`
	ClientName string        `json:"client,omitempty"`
}

type eventPayload struct {
	Summary   string          `json:"summary"`
	Source    string          `json:"source"`
	Severity  string          `json:"severity,omitempty"`
	Timestamp time.Time       `json:"timestamp,omitzero"`
	Component string          `json:"component,omitempty"`
	Group     string          `json:"group,omitempty"`
	Class     string          `json:"class,omitempty"`
	Details   incidentDetails `json:"custom_details"`
}

// incidentDetails are shown as a table in the incident.
type incidentDetails struct {
	Reasons               string            `json:"reasons,omitempty"`
	Notes                 string            `json:"notes,omitempty"`
	CommandsByAnswer      map[string]string `json:"answers,omitempty"`
	RequiredVotesByGroup  map[string]int    `json:"needs,omitempty"`
	OnVoteTimeout         string            `json:"silence,omitempty"`
	Service               string            `json:"service,omitempty"`
	Environment           string            `json:"environment,omitempty"`
	Version               string            `json:"version,omitempty"`
	RollbackTargetVersion string            `json:"target,omitempty"`
	Owner                 string            `json:"owner,omitempty"`
	WatchID               string            `json:"watch,omitempty"`
	IdempotencyKey        string            `json:"key"`
}

type eventLink struct {
	Href string `json:"href"`
	Text string `json:"text,omitempty"`
}

var actionsByStep = map[paging.Step]eventAction{
	paging.Open: actionTrigger, paging.Update: actionTrigger, paging.Acknowledge: actionAcknowledge, paging.Resolve: actionResolve,
}

func eventActionFor(m actions.Message) eventAction {
	if action, isStep := actionsByStep[m.Alert.Step]; isStep {
		return action
	}
	switch m.IncidentState {
	case actions.AttentionResolved, actions.AttentionNotNeeded:
		return actionResolve
	case actions.AttentionAcknowledged:
		return actionAcknowledge
	case actions.AttentionNeeded:
	}
	if m.SupersededWatch != nil {
		return actionResolve
	}
	return actionTrigger
}

var severityByLevel = map[actions.MessageLevel]string{
	actions.LevelGood: "info", actions.LevelInfo: "info", actions.LevelWarning: "warning", actions.LevelUrgent: "critical",
}

func newEvent(key string, m actions.Message) event {
	e := event{Action: eventActionFor(m), DedupKey: incidentDedupKey(key, m)}
	if e.Action != actionTrigger {
		return e
	}
	e.ClientName, e.Links, e.Payload = "Bakewatch", buildLinks(m), newPayload(key, m)
	e.Payload.Severity = cmp.Or(string(m.Alert.Severity), severityByLevel[m.Level], "warning")
	e.Payload.Component, e.Payload.Group, e.Payload.Class = toField(m.Service), toField(m.Environment), toField(m.Topic)
	return e
}

func newChangeEvent(key string, m actions.Message) event {
	return event{Links: buildLinks(m), Payload: newPayload(key, m)}
}

func newPayload(key string, m actions.Message) *eventPayload {
	return &eventPayload{
		Summary: cmp.Or(actions.TruncateText(actions.ToPrintableSingleLine(m.Title), maxSummaryLength), "(no title)"),
		Source:  cmp.Or(toField(m.Service), "bakewatch"), Timestamp: m.At, Details: newIncidentDetails(key, m),
	}
}

func toField(text string) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(text), maxFieldLength)
}

// dedupKeyPrefixOfCluster begins the incident keys of one cluster.
func dedupKeyPrefixOfCluster(cluster string) string { return "bakewatch/" + cluster + "/" }

// incidentDedupKey names the watch or problem, and then any alert but its first. Any other message gets an incident of its own.
func incidentDedupKey(key string, m actions.Message) string {
	of := cmp.Or(m.Watch, m.ProblemID, key)
	if m.SupersededWatch != nil {
		of = m.SupersededWatch.WatchID
	}
	if m.Alert.Key != "" {
		of += "/" + m.Alert.Key
	}
	if made := dedupKeyPrefixOfCluster(m.Cluster) + actions.ToPrintableSingleLine(of); len(made) <= maxDedupKeyLength {
		return made
	}
	sum := sha256.Sum256([]byte(m.Cluster + "\x00" + of))
	return dedupKeyPrefixOfCluster("") + hex.EncodeToString(sum[:])
}

func newIncidentDetails(key string, m actions.Message) incidentDetails {
	d := incidentDetails{
		Service: actions.ToPrintableSingleLine(m.Service), Environment: actions.ToPrintableSingleLine(m.Environment), Version: actions.ToPrintableSingleLine(m.Version),
		RollbackTargetVersion: actions.ToPrintableSingleLine(m.Target), Owner: actions.ToPrintableSingleLine(m.Owner), WatchID: actions.ToPrintableSingleLine(m.Watch), IdempotencyKey: key,
	}
	var reasons []string
	for _, line := range m.Lines {
		if line = actions.ToPrintableSingleLine(line); line != "" {
			reasons = append(reasons, line)
		}
	}
	d.Reasons = strings.Join(reasons, "\n")
	if len(d.Reasons) > maxReasonsBytes {
		d.Reasons = strings.ToValidUTF8(d.Reasons[:maxReasonsBytes], "") + "…"
	}
	if q := m.Question; q != nil {
		d.RequiredVotesByGroup, d.OnVoteTimeout, d.CommandsByAnswer = q.Needs, actions.ToPrintableSingleLine(q.Silence), map[string]string{}
		d.Notes = actions.TruncateText(actions.ToPrintableSingleLine(strings.Join(q.Notes, " ")), maxNotesLength)
		for _, answer := range q.Answers {
			d.CommandsByAnswer[actions.ToPrintableSingleLine(answer.Choice)] = actions.ToPrintableSingleLine(answer.Command)
		}
	}
	return d
}

func buildLinks(m actions.Message) (found []eventLink) {
	for _, l := range m.WebLinks()[:min(maxLinks, len(m.WebLinks()))] {
		found = append(found, eventLink{Href: l.Address, Text: actions.TruncateText(l.Label, maxFieldLength)})
	}
	return found
}

// marshalWithRoutingKey adds the secret only when the event is sent.
func (e event) marshalWithRoutingKey(routingKey string) ([]byte, error) {
	e.RoutingKey = routingKey
	return json.Marshal(e)
}
