package events

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// defaultEnvironment is also that of bakewatch announce.
const defaultEnvironment = "production"

// readFields checks the fields, and completes them from the subject and the source.
func (t *translation) readFields() (rules.Deployment, error) {
	names := nameConstraint
	if t.reading != nativeReading || t.source != noSource {
		if err := t.evaluateFields(); err != nil {
			return rules.Deployment{}, err
		}
		t.ensureValidID()
		names = longLineConstraint // until aliases are resolved
	} else if textOf(t.fields["id"]) == "" {
		t.deriveNativeID()
	}
	if !t.isStrict {
		t.repairFields()
	}
	d, err := parseNativeEvent(newFieldReader(t.fields), names)
	if err != nil {
		return d, err
	}
	d.Repairs = d.Repairs.With(t.repairs)
	noteIgnoredFields(&d)
	if err := completeAndCheckFromSubject(&d, t.subject); err != nil {
		return d, err
	}
	if strings.HasPrefix(t.subject, nativeSubjectPrefix) {
		t.origins["service"], t.origins["environment"] = "the subject", "the subject"
	}
	if t.reading == nativeReading && d.Version == "" && len(d.UnknownFieldsByName) > 0 {
		return d, newInvalidEventError("version", missingFieldHint("version", d.UnknownFieldsByName, "add it, or say how to read this payload in [events.NAME]"), "missing")
	}
	t.completeFromSource(&d)
	d.UnknownFieldsByName = dropLargestUnknownFields(d.UnknownFieldsByName)
	return d, checkRequiredFields(d, t.source != noSource)
}

// ensureValidID replaces a missing or unusable ID by a hash, which is the same each time that the event is read.
func (t *translation) ensureValidID() {
	content := t.data
	switch id := textOf(t.fields["id"]); {
	case eventIDConstraint.matches(id):
		return
	case id != "":
		content = []byte(textOf(t.fields["source"]) + "\x00" + id)
	case t.cloudEvent != nil:
		content, t.origins["id"] = []byte(t.cloudEvent["source"]+"\x00"+t.cloudEvent["id"]), "the CloudEvent's source and id"
	case t.fields["at"] == nil: // going back to a version repeats its body
		content, t.origins["id"] = fmt.Appendf(nil, "%d %s", t.storedAt.UnixMicro(), t.data), "the body and the time of arrival"
	default:
		t.origins["id"] = "the body"
	}
	t.setHashAsID(content)
}

// deriveNativeID is the same for each delivery of a stored message. A new message gets a new ID, unless it states its time.
func (t *translation) deriveNativeID() {
	content, origin := fmt.Appendf(nil, "%s %s", t.subject, t.data), "the subject and the body"
	if t.fields["at"] == nil { // going back to a version repeats its body
		content, origin = fmt.Appendf(content, " %d", t.storedAt.UnixNano()), "the subject, the body and the time of arrival"
	}
	t.origins["id"] = origin
	t.setHashAsID(content)
}

func (t *translation) setHashAsID(content []byte) {
	sum := sha256.Sum256(content)
	t.setField("id", "sha256:"+hex.EncodeToString(sum[:16]), "a hash of "+t.origins["id"])
}

func (t *translation) completeFromSource(d *rules.Deployment) {
	s := t.source
	if d.Service == "" && s.Service == "" && len(s.Services) == 1 && rules.IsValidName(s.Services[0]) {
		d.Service, t.origins["service"] = s.Services[0], "the source's services"
	}
	switch {
	case d.Environment != "" || s.Environment != "" || s == noSource:
	case len(s.Environments) == 1:
		d.Environment, t.origins["environment"] = s.Environments[0], "the source's environments"
	case len(s.Environments) == 0:
		d.Environment, t.origins["environment"] = defaultEnvironment, "the default"
	}
	if d.EventSource == "" {
		d.EventSource, t.origins["source"] = cmp.Or(s.Name, strings.ReplaceAll(sanitizeAndTruncateText(t.subject, 500), "\uFFFD", "?"), t.reading.Name), "where it arrived"
	}
}
