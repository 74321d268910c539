package events

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// Encode returns the native event for a deployment and the subject to publish it to.
// It fails with an *InvalidEventError for any invalid field, also an optional one. It doesn't check the event's age.
func Encode(d rules.Deployment) (subject string, data []byte, err error) {
	if err := checkRequiredFields(d, false); err != nil {
		return "", nil, err
	}
	if data, err = marshalWithUnknownFields(d); err != nil {
		return "", nil, err
	}
	subject = SubjectFor(d)
	if _, err := (Reader{isStrict: true}).readWithoutTimeCheck(Message{Subject: subject, Data: data}); err != nil {
		return "", nil, err
	}
	var stated map[string]json.RawMessage
	_ = json.Unmarshal(data, &stated) // it was just read
	maps.DeleteFunc(stated, func(key string, _ json.RawMessage) bool { return d.UnknownFieldsByName[key] != nil })
	if err := CheckReleaseFields(rules.Deployment{Version: d.Version, UnknownFieldsByName: stated}); err != nil {
		return "", nil, err
	}
	return subject, data, nil
}

func marshalWithUnknownFields(d rules.Deployment) ([]byte, error) {
	extra := d.UnknownFieldsByName
	d.UnknownFieldsByName = nil
	data, err := json.Marshal(d)
	if err != nil || len(extra) == 0 {
		return data, err
	}
	var all map[string]json.RawMessage
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, fmt.Errorf("encode event: %w", err)
	}
	for _, key := range slices.Sorted(maps.Keys(extra)) {
		if slices.Contains(nativeFieldNames, key) || all[key] != nil {
			return nil, newInvalidEventError(key, "", "can't be an unknown field, because it is a known one")
		}
		all[key] = extra[key]
	}
	return json.Marshal(all)
}

var nativeFieldNames = []string{
	"id", "service", "environment", "version", "step", "strategy", "stage", "slot", "flag", "cohort", "previous",
	"at", "by", "authors", "release", "reversible", "retry", "commit", "artifact", "labels", "links", "notes", "source",
	"planned_at", "committed_at", "known_issues", "failure_status",
}
