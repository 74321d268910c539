package events

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// fieldReader reads the fields of a JSON object, each once. It keeps the first error and
// goes on, so that callers check for errors only at the end. Null and "" count as absent.
type fieldReader struct {
	unreadFields     map[string]json.RawMessage
	sharedFirstError *error
}

func newFieldReader(object map[string]json.RawMessage) fieldReader {
	return fieldReader{unreadFields: maps.Clone(object), sharedFirstError: new(error)}
}

func (f fieldReader) firstError() error { return *f.sharedFirstError }

func (f fieldReader) recordFirstError(key, hint, format string, args ...any) {
	if *f.sharedFirstError == nil {
		*f.sharedFirstError = newInvalidEventError(key, hint, format, args...)
	}
}

func (f fieldReader) recordWrongTypeError(key, want string, raw json.RawMessage) {
	kind, hint := describeJSONType(raw), ""
	if want == "a string" && (kind == "a number" || kind == "true or false") {
		hint = "write " + quoteValue(string(raw))
	}
	f.recordFirstError(key, hint, "must be %s, not %s", want, kind)
}

// takeField returns a field and removes it from unreadFields; false if it is absent or null.
func (f fieldReader) takeField(key string) (json.RawMessage, bool) {
	raw, given := f.unreadFields[key]
	delete(f.unreadFields, key)
	return raw, given && string(raw) != "null"
}

// takeAndDecodeField reads a field into value. It returns false if the field is absent or has the
// wrong type, which it reports: want says what it should be.
func (f fieldReader) takeAndDecodeField(key, want string, value any) bool {
	raw, given := f.takeField(key)
	if !given {
		return false
	}
	if err := json.Unmarshal(raw, value); err != nil {
		f.recordWrongTypeError(key, want, raw)
		return false
	}
	return true
}

func (f fieldReader) readText(key string, p textConstraint) string {
	var value string
	f.takeAndDecodeField(key, "a string", &value)
	return f.matchOrReportError(key, value, p)
}

// readStringElement reads a string inside a list or an object.
func (f fieldReader) readStringElement(key string, raw json.RawMessage, p textConstraint) string {
	var value string
	if raw[0] != '"' || json.Unmarshal(raw, &value) != nil {
		f.recordWrongTypeError(key, "a string", raw)
	}
	return f.matchOrReportError(key, value, p)
}

// matchOrReportError returns the value, or reports it and returns "" if it doesn't match.
func (f fieldReader) matchOrReportError(key, value string, p textConstraint) string {
	if value != "" && !p.matches(value) {
		f.recordFirstError(key, p.hint, "%s is invalid", quoteValue(value))
		return ""
	}
	return value
}

// readPerson trims spaces, so that " ana" and "ana" are the same person.
func (f fieldReader) readPerson(key string) string {
	return strings.TrimSpace(f.readText(key, mediumLineConstraint))
}

func (f fieldReader) readPeople(key string, maxPeople int) []string {
	var elements []json.RawMessage
	if !f.takeAndDecodeField(key, "a list of strings", &elements) {
		return nil
	}
	if len(elements) > maxPeople {
		f.recordFirstError(key, "", "has %d entries, but only %d are allowed", len(elements), maxPeople)
		return nil
	}
	var people []string
	for i, raw := range elements {
		person := strings.TrimSpace(f.readStringElement(fmt.Sprintf("%s.%d", key, i), raw, mediumLineConstraint))
		if person != "" {
			people = append(people, person)
		}
	}
	return people
}

func (f fieldReader) readStringMap(key string, maxPairs int, p textConstraint) map[string]string {
	var elements map[string]json.RawMessage
	if !f.takeAndDecodeField(key, "an object of strings", &elements) || len(elements) == 0 {
		return nil
	}
	if len(elements) > maxPairs {
		f.recordFirstError(key, "", "has %d entries, but only %d are allowed", len(elements), maxPairs)
		return nil
	}
	pairs := make(map[string]string, len(elements))
	for _, name := range slices.Sorted(maps.Keys(elements)) {
		if name == "" {
			f.recordFirstError(key, "", "has an entry with an empty name")
		}
		f.matchOrReportError(key, name, shortLineConstraint)
		pairs[name] = f.readStringElement(key+"."+name, elements[name], p)
	}
	return pairs
}

func (f fieldReader) readBool(key string) *bool {
	var value bool
	if !f.takeAndDecodeField(key, "true or false", &value) {
		return nil
	}
	return &value
}

func (f fieldReader) readTime(key string) time.Time {
	raw, ok := f.takeField(key)
	if !ok {
		return time.Time{}
	}
	value := textOf(raw)
	var at time.Time
	if !timestampRegexp.MatchString(value) || at.UnmarshalText([]byte(value)) != nil {
		f.recordFirstError(key, timestampHint, "%s is not a valid time", quoteValue(value))
	}
	return at.UTC()
}

// readLines reads a list of strings.
func (f fieldReader) readLines(key string, maxCount int, constraint textConstraint) []string {
	var lines []string
	if !f.takeAndDecodeField(key, "a list of strings", &lines) || len(lines) == 0 {
		return nil
	}
	if len(lines) > maxCount {
		f.recordFirstError(key, "link to the rest", "has %d entries, but at most %d are allowed", len(lines), maxCount)
	}
	for _, line := range lines {
		if line == "" || !constraint.matches(line) {
			f.recordFirstError(key, constraint.hint, "%s is not valid", quoteValue(line))
		}
	}
	return lines
}

// readEnum reads a string that must be one of the allowed values.
func readEnum[E ~string](f fieldReader, key string, allowed []E) E {
	var value string
	f.takeAndDecodeField(key, "a string", &value)
	if value != "" && !slices.Contains(allowed, E(value)) {
		f.recordFirstError(key, "use "+rules.JoinOr(allowed), "%s is not supported", quoteValue(value))
		return ""
	}
	return E(value)
}

func describeJSONType(raw json.RawMessage) string {
	switch raw[0] {
	case '"':
		return "a string"
	case '{':
		return "an object"
	case '[':
		return "a list"
	case 't', 'f':
		return "true or false"
	case 'n':
		return "null"
	}
	return "a number"
}
