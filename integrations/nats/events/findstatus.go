package events

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Where events say how a deployment went, if no expression says where.
var (
	statusFieldNames = []string{"status", "state", "result", "outcome", "conclusion", "success", "Status", "State", "Result"}
	typeFieldNames   = []string{"type", "event", "event_type", "eventType", "phase"}
)

// findStatus returns the worst that the usual fields say. "completed" with an unknown result is no success.
func (t *translation) findStatus(readsTypes bool) status {
	found := t.listStatuses("body.", t.body, readsTypes)
	if t.reading.Step != "" { // the reading knows the body, but not what the sender has added
		found = t.listStatuses("the field ", t.fields, false)
	}
	if readsTypes {
		found = t.appendEventType(found, "ce.type", t.cloudEvent["type"])
	}
	for _, outcome := range []eventsource.Outcome{eventsource.OutcomeFailed, eventsource.OutcomeIgnored, eventsource.OutcomeUnknown, eventsource.OutcomeFinished} {
		for _, s := range found {
			if s.outcome == outcome && (outcome == eventsource.OutcomeFailed || !t.isReadBySource(s.origin)) {
				return s
			}
		}
	}
	return status{}
}

func (t *translation) listStatuses(path string, object map[string]json.RawMessage, readsTypes bool) (found []status) {
	for _, name := range statusFieldNames {
		var inner map[string]json.RawMessage
		switch text := textOf(object[name]); {
		case text == "":
		case text[0] == '[' && json.Unmarshal(object[name], new([]map[string]any)) == nil: // details, whose keys aren't outcomes
		case text == "true":
			found = append(found, status{text, path + name, eventsource.OutcomeFinished})
		case text == "false":
			found = append(found, status{name + ": false", path + name, eventsource.OutcomeFailed})
		case json.Unmarshal(object[name], &inner) == nil:
			found = append(found, t.listStatuses(path+name+".", inner, true)...)
		default:
			found = append(found, status{text, path + name, t.statuses.Classify(text)})
		}
	}
	for _, name := range typeFieldNames {
		if raw := object[name]; readsTypes && raw != nil && raw[0] == '"' {
			found = t.appendEventType(found, path+name, textOf(raw))
		}
	}
	return found
}

// appendEventType skips a type that names no outcome, as most don't.
func (t *translation) appendEventType(found []status, origin, eventType string) []status {
	if outcome := t.statuses.ClassifyEventType(eventType); outcome != eventsource.OutcomeUnknown {
		return append(found, status{eventType, origin, outcome})
	}
	return found
}

var (
	fieldReference = regexp.MustCompile(`\b(body|ce)(\.\w+)+`)
	toDotNotation  = strings.NewReplacer(".?", ".", `["`, ".", `"]`, "")
)

// isReadBySource reports whether the source's when or step looks at the field, and so decides what
// it means. "running" may be a success there, but a failure never is.
func (t *translation) isReadBySource(field string) bool {
	references := fieldReference.FindAllString(toDotNotation.Replace(t.source.When+" "+t.source.Step), -1)
	return slices.ContainsFunc(references, func(reference string) bool { return strings.HasPrefix(reference+".", field+".") })
}
