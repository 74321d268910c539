package eventsource

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

var testInput = Input{
	Body: map[string]any{
		"id": json.Number("9007199254740993"), "tags": []any{json.Number("1.10")}, "labels": map[string]any{"team": ""},
		"long": make([]any, 300),
	},
	Headers: map[string]string{"a": "1"}, CloudEvent: map[string]string{"a": "2"}, Query: map[string]string{"a": "3"}, Subject: "4",
}

func TestExpressionsGiveTheFieldsOfTheNativeEvent(t *testing.T) {
	for _, c := range []struct{ key, text, want string }{
		{"service", `headers.a + ce.a + query.a + subject`, `"1234"`},
		{"service", `body.?missing`, `null`},
		{"service", `coalesce([body.?missing, "", "shop", "cart"])`, `"shop"`},
		{"service", `coalesce([""])`, `null`},
		{"environment", `testEnvironmentIn("Test and deploy to QA")`, `"qa"`},
		{"id", `body.id`, `"9007199254740993"`},
		{"version", `body.tags[0]`, `"1.10"`},
		{"previous", `body.tags[0]`, `"1.10"`},
		{"when", `body.tags[0] > 1`, `true`},
		{"version", `artifactVersion("host:5000/shop:1.2@sha256:ab")`, `"1.2"`},
		{"version", `artifactVersion("shop@sha256:ab")`, `"sha256:ab"`},
		{"version", `artifactVersion("host:5000/shop")`, `null`},
		{"version", `artifactVersion("pkg:oci/shop@ab?tag=1.2")`, `"1.2"`},
		{"authors", `["ana", "", body.?missing]`, `["ana"]`},
		{"labels", `{"a": "b", "team": ""}`, `{"a":"b"}`},
		{"labels", `body.labels`, `{"team":""}`},
		{"at", `"2026-01-01 02:00:00 +0200"`, `"2026-01-01T00:00:00Z"`},
		{"at", `1767225600`, `"2026-01-01T00:00:00Z"`},
		{"at", `1767225600500000`, `"2026-01-01T00:00:00.5Z"`},
		{"at", `"2026-01-01 02:00:00"`, `"2026-01-01 02:00:00"`}, // no time zone is guessed
		{"at", `0`, `null`},
	} {
		e := Expression{c.key, c.text}
		value, err := e.Evaluate(testInput)
		if got, _ := json.Marshal(value); err != nil || string(got) != c.want {
			t.Errorf("%s: got %s, %v, want %s", e, got, err, c.want)
		}
	}
}

func TestEvaluationSaysWhyItHasNoValue(t *testing.T) {
	for e, want := range map[Expression]string{
		{"service", `body.tags`}:                               "must give a string, not list",
		{"service", `refuse("two services")`}:                  "two services",
		{"version", `artifactVersion("pkg:")`}:                 "not a valid package URL",
		{"at", `-1`}:                                           "not a valid time",
		{"when", `body.long.all(a, body.long.all(b, a == b))`}: "exceeds the cost limit",
	} {
		if _, err := e.Evaluate(testInput); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", e, err, want)
		}
	}
}

func TestCheckNamesTheKeyAndPlaceOfAMistake(t *testing.T) {
	for _, c := range []struct {
		expressions Expressions
		key, want   string
		offset      int
	}{
		{Expressions{Service: "shop"}, "service", `write service = '"shop"'`, 0},
		{Expressions{Version: "'é' +\n'é' + bdy"}, "version", "expressions see body", 14},
		{Expressions{When: "headers.?a"}, "when", "must give true or false, not string", 0},
		{Expressions{Notes: "subject" + strings.Repeat(" ", 8<<10)}, "notes", "longer than 8 KiB", 0},
	} {
		err, ok := errors.AsType[*rules.ConfigKeyError](c.expressions.Check())
		if !ok || err.Key != c.key || err.InvalidValueOffset != c.offset || !strings.Contains(err.Error()+err.Hint, c.want) {
			t.Errorf("%s: got %#v, want %q at %d", c.key, err, c.want, c.offset)
		}
	}
}

func TestResponseExpressionsSeeOnlyTheResponse(t *testing.T) {
	response := Response{Status: 202, JobID: "7", Text: "ok", Body: []any{json.Number("1.10")}}
	for text, want := range map[string]string{"": "", "body[0]": "1.10", "string(status) + id + text": "2027ok"} {
		e := ResponseExpression{"version", text}
		if got, err := e.Evaluate(response); got != want || errors.Join(err, e.Check()) != nil {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
	if e := (Expression{"version", "subject"}); e.Check() != nil || ResponseExpression(e).Check() == nil {
		t.Error("only events have a subject")
	}
}
