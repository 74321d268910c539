package events

import (
	"encoding/json"
	"time"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// ReadRequest reads a native event about a version that isn't deployed yet. It needs no ID, and its time and step are
// dropped. The subject is that of the lane's events, or empty. The error is an *InvalidEventError.
func (r Reader) ReadRequest(subject string, data []byte) (rules.Deployment, error) {
	p, err := parsePayload(Message{Subject: subject, Data: data})
	if err != nil {
		return rules.Deployment{}, err
	}
	cleanRequestFields(p.body)
	d, err := parseNativeEvent(newFieldReader(p.body), nameConstraint)
	if err != nil {
		return d, err
	}
	if err := completeAndCheckFromSubject(&d, subject); err != nil {
		return d, err
	}
	if err := CheckReleaseFields(d); err != nil {
		return d, err
	}
	if d.Environment == "" {
		d.Environment = defaultEnvironment
	}
	d.EventID, d.Step, d.OccurredAt, d.FailureStatus = "unused", "", time.Time{}, ""
	if err := checkRequiredFields(d, false); err != nil {
		return d, err
	}
	d.EventID, d.UnknownFieldsByName = "", nil
	e := Event{Deployment: d, OriginsByField: map[string]string{}}
	err = r.resolveNames(&e)
	return e.Deployment, err
}

// Request is the body of a `ready` or an `evidence` request.
type Request struct {
	rules.Deployment
	FailsOpen bool `json:"fail_open,omitempty"` // the caller would go ahead without an answer
}

// DoesRequestFailOpen reads Request.FailsOpen.
func DoesRequestFailOpen(data []byte) bool {
	var r struct {
		FailsOpen bool `json:"fail_open"`
	}
	return json.Unmarshal(userfile.Decode(data), &r) == nil && r.FailsOpen
}

// EncodeRequest returns the body that ReadRequest reads, or the error that it would return.
func EncodeRequest(r Request) ([]byte, error) {
	r.EventID, r.Step, r.OccurredAt = "unused", "", time.Time{}
	data, err := json.Marshal(r)
	if err == nil {
		_, err = Reader{}.ReadRequest("", data)
	}
	return data, err
}
