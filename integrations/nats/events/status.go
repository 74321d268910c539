package events

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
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
	s, err := t.readStatus(step == "")
	switch {
	case err != nil:
		return "", err
	case s.outcome == eventsource.OutcomeFailed:
		t.setField("step", rules.DeploymentCancelled, quoteValue(s.text)+" in "+s.origin)
		return s.text, nil
	case s.outcome == eventsource.OutcomeIgnored && t.isStart():
		t.setField("step", rules.DeploymentStarted, quoteValue(s.text)+" in "+s.origin)
	case s.outcome == eventsource.OutcomeIgnored:
		return "", newNothingToWatchError("%s in %s is not a finished deployment", quoteValue(s.text), s.origin)
	case step != "":
	case s.outcome == eventsource.OutcomeFinished:
		t.origins["step"] = quoteValue(s.text) + " in " + s.origin
	case t.source.When != "" && t.source.Status+t.source.Step == "", t.reading.When != "" && t.origins["status"]+t.origins["step"] == "":
		t.origins["step"] = t.origins["when"]
	case s.text != "":
		return "", newInvalidEventError("status", undecidedHint, "%s says neither that the deployment finished nor that it failed", quoteValue(s.text))
	case t.reading == nativeReading, t.looksNative() && t.reading.NamesMustMatchSubject:
		t.origins["step"] = "the default"
	default:
		return "", newInvalidEventError("status", undecidedHint, "the event says neither that the deployment finished nor that it failed")
	}
	return "", nil
}

// isStart reports whether the tool has begun to deploy. A source's own status decides alone.
func (t *translation) isStart() bool {
	if t.reading.Started == "" || t.source.Status != "" {
		return false
	}
	isStart, err := eventsource.Expression{Key: "when", Text: t.reading.Started}.Evaluate(t.input())
	return err == nil && isStart == true
}

const undecidedHint = `send "step": "finished" or a status such as "success", or set when or status in [events.NAME]`

func (t *translation) readStatus(readsTypes bool) (status, error) {
	if t.source.Status != "" || t.reading.Status != "" {
		value, err := t.evaluate("status", t.source.Status, t.reading.Status)
		text, _ := value.(string)
		return status{text, t.origins["status"], t.statuses.Classify(text)}, err
	}
	return t.findStatus(readsTypes), nil
}
