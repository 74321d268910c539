// Package marks shows what happens to a watch as Kubernetes Events on its workload. Nothing ever waits for them.
// Start at Writer.
package marks

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

const (
	normal, warning = "Normal", "Warning"
	maxTextLength   = 700 // characters, without the link
	maxNamePrefix   = 200 // an Event's name has at most 253 characters
)

// mark is an Event that waits to be written.
type mark struct {
	lane                    rules.LaneID
	seq                     uint64
	at                      time.Time
	eventType, reason, text string
}

// classifyEntry returns no reason for an entry that isn't shown.
func classifyEntry(e watcher.Entry) (eventType, reason string) {
	switch {
	case e.Kind == watcher.EntryWatchOpened:
		return normal, "Watching"
	case e.RollbackDecision != nil && e.RollbackDecision.IsByPeople():
		return warning, "RollbackOrdered"
	case e.Ruling != nil && e.Kind == watcher.EntryRollbackDecided:
		return warning, "Breached"
	case e.Ruling != nil && e.Kind == watcher.EntryRulingChanged:
		if e.Ruling.DecidingRuleName == "" {
			return normal, "BreachEnded"
		}
		if e.Ruling.Power == rules.PowerAsk || e.Ruling.Power == rules.PowerVeto {
			return warning, "Asking"
		}
		return warning, "Breached"
	case e.RollbackResult != nil && e.FallbackExecutorName != "":
		return warning, "FallbackEnded"
	case e.RollbackResult != nil:
		return warning, reasonsByResult[e.RollbackResult.Status]
	case e.Kind == watcher.EntryWatchClosed && e.Outcome == watcher.OutcomePassed:
		if e.Ledger != nil && e.Ledger.History().Expected().Record.IsUnhealthy() { // in shadow mode
			return warning, "Passed"
		}
		return normal, "Passed"
	case e.Kind == watcher.EntryWatchClosed:
		return normal, "WatchEnded"
	}
	return "", ""
}

var reasonsByResult = map[actions.RollbackResultStatus]string{
	actions.ResultDone: "RolledBack", actions.ResultFailed: "RollbackFailed", actions.ResultUnknown: "RollbackUnconfirmed",
}

// describeEntry may quote a pod's own words, so it returns one short, printable line.
func describeEntry(lane *watcher.Lane, e watcher.Entry) string {
	if r := e.RollbackResult; r != nil { // without its notes, whose commands must not be cut off
		e.RollbackResult = &actions.RollbackResult{Status: r.Status, LiveVersion: r.LiveVersion, FailureOrDoubtReason: r.FailureOrDoubtReason}
	}
	text := messages.DescribeEntry(e)
	if e.Ruling != nil && len(e.Ruling.Reasons) > 0 { // the text only has the first sentence
		text = strings.TrimSpace(text + " " + phrase.AfterFirstSentence(e.Ruling.Reasons[0]))
	}
	if w := lane.OpenWatch; w != nil && e.Ruling != nil {
		text = w.Deployment.Version + ": " + text
	}
	return actions.TruncateText(actions.ToPrintableSingleLine(text), maxTextLength)
}

// toEvent names the Event after its entry, so a second try can't repeat it.
func (m mark) toEvent(f rollouts.Followed) *unstructured.Unstructured {
	id, at, kind := f.Workload, m.at.UTC().Format(time.RFC3339), workload.Deployment
	if id.Kind == workload.ArgoRollout.Name {
		kind = workload.ArgoRollout
	}
	prefix := strings.TrimRight(id.Name[:min(len(id.Name), maxNamePrefix)], ".-")
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Event",
		"metadata": map[string]any{"namespace": id.Namespace, "name": fmt.Sprintf("%s.%x.%d", prefix, m.at.UnixNano(), m.seq)},
		"involvedObject": map[string]any{
			"apiVersion": kind.Resource.GroupVersion().String(), "kind": id.Kind, "namespace": id.Namespace, "name": id.Name, "uid": string(f.UID),
		},
		"type": m.eventType, "reason": m.reason, "message": m.text, "firstTimestamp": at, "lastTimestamp": at, "count": int64(1),
		"source": map[string]any{"component": workload.FieldManager}, "reportingComponent": workload.FieldManager,
	}}
}
