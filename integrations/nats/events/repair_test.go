package events_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func TestInvalidOptionalFieldIsRepairedOnEveryWayIn(t *testing.T) {
	for _, c := range []struct {
		field, given, want string
		repair             rules.Repair
	}{
		{"notes", `"\u001b[1;31mfix\u001b[0m\u202e it"`, `"fix it"`, "cleaned"},
		{"notes", `"` + strings.Repeat("é", 9000) + `"`, `"` + strings.Repeat("é", 8191) + `…"`, "shortened"},
		{"notes", "\"caf\xe9\"", `"caf?"`, "cleaned"},
		{"notes", `"a\r\nb"`, `"a\r\nb"`, ""},
		{"notes", `{}`, `null`, "dropped"},
		{"by", `"ana\n"`, `"ana"`, "cleaned"},
		{"by", `"ana\nbob"`, `null`, "dropped"},
		{"authors", `"ana, bob"`, `["ana", "bob"]`, "cleaned"},
		{"authors", `["ana", {}]`, `["ana"]`, "dropped"},
		{"authors", `[` + strings.Repeat(`"ana",`, 70) + `"bob"]`, `["ana", "bob"]`, "cleaned"},
		{"at", `"Mon, 23 Nov 2026 11:00:00 +0100"`, `"2026-11-23T10:00:00Z"`, "cleaned"},
		{"at", `"2026-11-23 10:00:00"`, `null`, "dropped"},
		{"committed_at", `"2026-11-23T11:00:00+0100"`, `"2026-11-23T10:00:00Z"`, "cleaned"},
		{"planned_at", `1800000000`, `"2027-01-15T08:00:00Z"`, "cleaned"},
		{"reversible", `"perhaps"`, `false`, "dropped"},
		{"reversible", `[]`, `false`, "dropped"},
		{"reversible", `"False"`, `false`, "cleaned"},
		{"previous", `1.10`, `"1.10"`, "cleaned"},
		{"previous", `"1 2"`, `null`, "dropped"},
		{"strategy", `"BlueGreen"`, `"blue-green"`, "cleaned"},
		{"strategy", `"recreate"`, `null`, "dropped"},
		{"labels", `{"pci": true}`, `{"pci": "true"}`, "cleaned"},
		{"links", `{"a": "javascript:1", "b": "https://b"}`, `{"b": "https://b"}`, "dropped"},
		{"changes", `["a\tb", ""]`, `["a b"]`, "cleaned"},
		{"evidence", `[{"kind": "security", "passed": false, "summary": "a\nb"}]`, `[{"kind": "security", "passed": false, "summary": "a b"}]`, "cleaned"},
	} {
		event := `{"id": "1", "version": "2", "` + c.field + `": %s}`
		for _, form := range []string{event, "\ufeff" + event, `{"specversion": "1.0", "id": "1", "source": "ci", "type": "deployed", "data": ` + event + `}`} {
			got, want := mustParse(t, newNativeMessage(fmt.Sprintf(form, c.given))), mustParse(t, newNativeMessage(fmt.Sprintf(form, c.want)))
			if c.repair != "" {
				want.Repairs = rules.Repairs{c.field: c.repair}
			}
			assertSameDeployment(t, got, want)
			_, forwarded, err := events.Encode(got)
			if err != nil {
				t.Fatal(err)
			}
			assertSameDeployment(t, mustParse(t, newNativeMessage(string(forwarded))), want)
		}
	}
}

func TestRepairNeverChangesLaneOrRevivesOldEvent(t *testing.T) {
	for fields, refused := range map[string]string{
		`"strategy": "Feature_Toggle", "flag": "a b"`: "flag",
		`"strategy": "switch", "flag": "a"`:           "strategy",
		`"strategy": "switch", "flag": "a b"`:         "strategy",
		`"strategy": "feature-flag"`:                  "strategy",
		`"at": "2025-01-01 10:00:00"`:                 "at",
	} {
		assertRefused(t, newNativeMessage(`{"id": "1", "version": "2", `+fields+`}`), refused, "")
	}
}

func TestFailingExpressionOnlyCostsItsFieldUnlessItRefuses(t *testing.T) {
	in := newNativeMessage(`{"tag": "2", "status": "success"}`)
	in.SourceName = "ci"
	source := &eventsource.Source{Name: "ci", Expressions: eventsource.Expressions{Version: "body.tag", Notes: "body.text", Reversible: "body.safe"}}
	if d, err := parse(in, testNow, source); err != nil || *d.IsReversible || len(d.Repairs) != 2 {
		t.Errorf("%+v, %v", d, err)
	}
	source.By = `refuse("no deployer")`
	if _, err := parse(in, testNow, source); err == nil {
		t.Error("it was accepted")
	}
}

func BenchmarkReadEvent(b *testing.B) {
	for _, lines := range []int{3_000, 30_000} {
		in := newNativeMessage(`{"id": "1", "version": "2", "notes": "` + strings.Repeat(`\u001b[1mone more change made\n`, lines) + `"}`)
		b.Run(strconv.Itoa(len(in.Data)), func(b *testing.B) {
			for b.Loop() {
				mustParse(b, in)
			}
		})
	}
}
