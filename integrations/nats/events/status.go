package events

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Where events say how a deployment went, if no expression says where.
var (
	statusFieldNames = []string{"status", "state", "result", "outcome", "conclusion", "phase"}
	typeFieldNames   = []string{"type", "event", "event_type", "eventType"}
)

// status is what an event says about how the deployment went.
type status struct {
	text, origin string
	outcome      eventsource.Outcome
}

// decideStep sets the step. If the deployment failed, it returns the tool's word for that.
func (t *translation) decideStep() (failure string, err error) {
	stated, statedOrigin := t.fields["step"], t.origins["step"]
	if err := t.evaluateField("step", t.source.Step, t.reading.Step); err != nil {
		return "", err
	}
	if stated != nil && t.source.Step == "" {
		t.fields["step"], t.origins["step"] = stated, statedOrigin
	}
	f := newFieldReader(t.fields)
	step := readEnum(f, "step", rules.AllDeploymentSteps())
	if f.firstError() != nil || step != "" && step != rules.DeploymentFinished {
		return "", f.firstError()
	}
	s, err := t.readStatus()
	switch {
	case err != nil:
		return "", err
	case s.outcome == eventsource.OutcomeFailed:
		t.setField("step", rules.DeploymentCancelled, quoteValue(s.text)+" in "+s.origin)
		return s.text, nil
	case s.outcome == eventsource.OutcomeIgnored:
		return "", newNothingToWatchError("%s in %s is not a finished deployment", quoteValue(s.text), s.origin)
	case step != "":
	case s.outcome == eventsource.OutcomeFinished:
		t.origins["step"] = quoteValue(s.text) + " in " + s.origin
	case t.source.When != "" && t.source.Status+t.source.Step == "", t.reading.When != "" && t.origins["status"]+t.origins["step"] == "":
		t.origins["step"] = t.origins["when"]
	case s.text != "":
		return "", newInvalidEventError("status", undecidedHint, "%s says neither that the deployment finished nor that it failed", quoteValue(s.text))
	case t.reading == nativeReading:
		t.origins["step"] = "the default"
	default:
		return "", newInvalidEventError("status", undecidedHint, "the event says neither that the deployment finished nor that it failed")
	}
	return "", nil
}

const undecidedHint = `send "step": "finished" or a status such as "success", or set when or status in [events.NAME]`

func (t *translation) readStatus() (status, error) {
	if t.source.Status != "" || t.reading.Status != "" {
		value, err := t.evaluate("status", t.source.Status, t.reading.Status)
		text, _ := value.(string)
		return status{text, t.origins["status"], t.statuses.Classify(text)}, err
	}
	var worst, unknown status
	consider := func(origin, text string, isType bool) {
		if text == "" || t.isReadBySource(origin) {
			return
		}
		s := status{text, origin, t.statuses.Classify(text)}
		if isType {
			s.outcome = t.classifyEventType(text)
		} else if s.outcome == eventsource.OutcomeUnknown {
			unknown = s
		}
		if s.outcome > worst.outcome {
			worst = s
		}
	}
	for _, name := range statusFieldNames {
		consider("body."+name, textOf(t.body[name]), false)
		consider("the stated fields."+name, textOf(t.fields[name]), false)
	}
	if t.reading.Step == "" {
		for _, name := range typeFieldNames {
			consider("body."+name, textOf(t.body[name]), true)
		}
		consider("ce.type", t.cloudEvent["type"], true)
	}
	if worst.outcome > eventsource.OutcomeFinished {
		return worst, nil
	}
	return cmp.Or(unknown, worst), nil // "completed" with an unknown result is no success
}

// isReadBySource reports whether the source's when or step looks at the field, and so decides what it means.
func (t *translation) isReadBySource(field string) bool {
	return slices.Contains(fieldReference.FindAllString(strings.ReplaceAll(t.source.When+" "+t.source.Step, ".?", "."), -1), field)
}

var (
	fieldReference   = regexp.MustCompile(`\b(body|ce)\.\w+`)
	eventTypeVersion = regexp.MustCompile(`(\.v?\d\w*)+$`)
)

// classifyEventType reads the last two parts of a type such as com.acme.deployment.failed.v1. The
// others are names, which may contain any word.
func (t *translation) classifyEventType(eventType string) eventsource.Outcome {
	parts := strings.Split(eventTypeVersion.ReplaceAllString(eventType, ""), ".")
	return t.statuses.Classify(strings.Join(parts[max(0, len(parts)-2):], " "))
}
