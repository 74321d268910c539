package events

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

var (
	noSource      = &eventsource.Source{}
	noReading     = &eventsource.Reading{}
	nativeReading = &eventsource.Reading{Name: "native", NamesMustMatchSubject: true}
)

// translation turns one payload into the fields of a native event, so that the same checks apply to all tools.
type translation struct {
	payload
	source   *eventsource.Source
	reading  *eventsource.Reading
	statuses eventsource.StatusWords
	fields   map[string]json.RawMessage
	origins  map[string]string

	isStrict   bool
	repairs    rules.Repairs
	droppedDay time.Time
}

func newTranslation(c eventsource.Catalog, source *eventsource.Source, in Message, origins map[string]string) (*translation, error) {
	p, err := parsePayload(in)
	if err != nil {
		return nil, err
	}
	t := &translation{payload: p, source: source, reading: chooseReading(c, source, p), statuses: c.Statuses, fields: map[string]json.RawMessage{}, origins: origins}
	if t.reading == nativeReading {
		t.fields = maps.Clone(p.body)
	}
	return t, nil
}

func chooseReading(c eventsource.Catalog, source *eventsource.Source, p payload) *eventsource.Reading {
	used := cmp.Or(c.ReadingByName(source.Use), noReading)
	isNative := p.looksNative() && p.cloudEvent == nil && !strings.HasPrefix(p.subject, cdEventSubjectPrefix)
	switch {
	case source.Version != "" || source.Fields != "":
		return used
	case isNative && !p.isDetectedBy(used): // also with use, because a tool's template can write native events
		return nativeReading
	case source.Use != "":
		return used
	}
	for _, reading := range c.Readings {
		if p.isDetectedBy(reading) {
			return reading
		}
	}
	return nativeReading
}

func (t *translation) readDeployment() (rules.Deployment, error) {
	if err := t.checkWhen(); err != nil {
		return rules.Deployment{}, err
	}
	if err := t.copyStatedFields(); err != nil {
		return rules.Deployment{}, err
	}
	failure, err := t.decideStep()
	if err != nil {
		return rules.Deployment{}, err
	}
	d, err := t.readFields()
	if failure != "" && t.fields["version"] == nil {
		return d, newNothingToWatchError("the status is %s, and the event names no version", quoteValue(failure))
	}
	d.IsJob = d.IsJob || t.reading.IsForge && t.source.When == ""
	d.FailureStatus = cmp.Or(sanitizeAndTruncateText(failure, 60), d.FailureStatus)
	return d, err
}

func (t *translation) checkWhen() error {
	if t.source.When == "" && t.reading.When == "" {
		return nil
	}
	counts, err := t.evaluate("when", t.source.When, t.reading.When)
	if err == nil && counts != true {
		return newNothingToWatchError("the event doesn't meet %s", t.origins["when"])
	}
	return err
}

// copyStatedFields copies the native fields that the payload has in an object of their own.
func (t *translation) copyStatedFields() error {
	stated, err := t.evaluate("fields", t.source.Fields, t.reading.Fields)
	object, _ := stated.(map[string]any)
	for key, value := range object {
		t.setField(key, value, t.origins["fields"])
	}
	return err
}

// evaluateFields sets the remaining fields. The source's expressions win over stated fields, and
// those over the reading's expressions about the deployment.
func (t *translation) evaluateFields() error {
	var firstError error
	done := map[string]bool{"when": true, "fields": true, "status": true, "step": true}
	if strings.HasPrefix(t.subject, nativeSubjectPrefix) && !t.reading.NamesMustMatchSubject {
		done["service"], done["environment"], firstError = true, true, t.dropNamesOfTool()
	}
	for _, e := range t.source.List() {
		if !done[e.Key] {
			done[e.Key], firstError = true, cmp.Or(firstError, t.evaluateField(e.Key, e.Text, ""))
		}
	}
	for _, e := range t.reading.List() {
		isAboutEvent := e.Key == "id" || e.Key == "source" || e.Key == "at"
		if !done[e.Key] && (isAboutEvent || t.fields[e.Key] == nil) {
			firstError = cmp.Or(firstError, t.evaluateField(e.Key, "", e.Text))
		}
	}
	return firstError
}

func (t *translation) evaluateField(key, own, shipped string) error {
	value, err := t.evaluate(key, own, shipped)
	if invalid, ok := errors.AsType[*InvalidEventError](err); ok && key != "strategy" && t.isOptional(key) && !strings.Contains(own+shipped, "refuse(") {
		t.dropField(key)
		t.origins[key] += ": " + invalid.Problem
		return nil
	}
	if links, ok := value.(map[string]any); ok && key == "links" && own == "" {
		// People can't mend a tool's odd link, so it gets no note.
		links = maps.Clone(links)
		maps.DeleteFunc(links, func(_ string, link any) bool { text, _ := link.(string); return !webLinkConstraint.matches(text) })
		value = links
	}
	t.setField(key, value, t.origins[key])
	return err
}

// evaluate returns the value of the source's own expression, or else of the shipped one, or else nil.
func (t *translation) evaluate(key, own, shipped string) (any, error) {
	e := eventsource.Expression{Key: key, Text: cmp.Or(own, shipped)}
	if e.Text == "" {
		return nil, nil
	}
	if t.origins[key] = e.String(); own == "" {
		t.origins[key] = t.reading.Name + "." + t.origins[key]
	}
	value, err := e.Evaluate(t.input())
	switch {
	case err == nil:
		return value, nil
	case own != "" && t.cloudEvent != nil:
		return nil, newInvalidEventError(key, "in a CloudEvent, body is the data and ce has the attributes", "%v", err)
	}
	return nil, newInvalidEventError(key, "", "%v", err)
}

func (t *translation) setField(key string, value any, origin string) {
	if raw, err := json.Marshal(value); err == nil && value != nil && value != "" {
		t.fields[key], t.origins[key] = raw, origin
	}
}
