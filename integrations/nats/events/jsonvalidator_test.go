package events_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
)

func TestInvalidJSONIsRefused(t *testing.T) {
	nested := func(n int) string {
		return `{"id": "1", "version": "2", "x": ` + strings.Repeat("[", n-1) + strings.Repeat("]", n-1) + `}`
	}
	tests := map[string]struct{ body, field, what string }{
		"an empty message":             {"", "", "not a JSON object"},
		"only spaces":                  {" \n", "", "not a JSON object"},
		"a list":                       {"[]", "", "not a JSON object"},
		"a string":                     {`"deployed"`, "", "not a JSON object"},
		"a word without quotes":        {`{"id": checkout}`, "", "invalid JSON at byte"},
		"half an object":               {`{"id": "1", "ver`, "", "the JSON is incomplete"},
		"an extra comma":               {`{"id": "1",}`, "", "invalid JSON"},
		"two objects":                  {`{"id": "1", "version": "2"} {}`, "", "more data after its JSON object"},
		"bytes after the object":       {`{"id": "1", "version": "2"}]`, "", "more data after its JSON object"},
		"invalid UTF-8":                {"{\"id\": \"\xff\"}", "id", "is invalid"},
		"a duplicate key":              {`{"id": "1", "version": "2", "version": "3"}`, "version", "given twice"},
		"a duplicate key with escapes": {`{"id": "1", "version": "2", "\u0076ersion": "3"}`, "version", "given twice"},
		"a duplicate key in a list":    {`{"id": "1", "version": "2", "x": [{"a": 1, "a": 2}]}`, "x.0.a", "given twice"},
		"a huge number":                {`{"id": "1", "version": "2", "x": {"big": 1e999999999}}`, "x.big", "is too large"},
		"too deep":                     {nested(events.MaxNestingDepth + 1), "x", "deeper than 32"},
		"far too deep":                 {nested(500_000), "x", "deeper than 32"},
		"far too deep and incomplete":  {`{"x": ` + strings.Repeat(`{"x":`, 100_000), "x", "deeper than 32"},
		"too large":                    {`{"x": "` + strings.Repeat("x", events.MaxMessageBytes) + `"}`, "", "larger than 1MiB"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			in := newNativeMessage(test.body)
			if test.what == "deeper than 32" {
				_, err := parse(in, testNow)
				if err == nil || !strings.Contains(err.Error(), test.what) {
					t.Errorf("got %v", err)
				}
				return
			}
			assertRefused(t, in, test.field, test.what)
		})
	}
	t.Run("nesting up to the limit is accepted", func(t *testing.T) { mustParse(t, newNativeMessage(nested(events.MaxNestingDepth))) })
}

func TestErrorsAreShortAndPrintable(t *testing.T) {
	long := strings.Repeat("long\n\x1b[2J", 2000)
	bodies := map[string]string{
		"a long value":    `{"id": "1", "version": ` + quoteJSON(t, long) + `}`,
		"a long key":      `{"id": "1", "version": "2", "labels": {` + quoteJSON(t, long) + `: 1e999}}`,
		"a duplicate key": `{` + quoteJSON(t, long) + `: 1, ` + quoteJSON(t, long) + `: 1}`,
	}
	for name, body := range bodies {
		t.Run(name, func(t *testing.T) {
			_, err := parse(newNativeMessage(body), testNow)
			if err == nil {
				t.Fatal("accepted")
			}
			if text := err.Error(); len(text) > 1000 || strings.ContainsAny(text, "\n\x1b") {
				t.Errorf("got %d bytes: %q", len(text), text)
			}
		})
	}
}

func TestLargeMessageNeedsLittleMemory(t *testing.T) {
	in := newNativeMessage(`{"x": "` + strings.Repeat("x", 10<<20) + `"}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	assertRefused(t, in, "", "larger than")
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20 {
		t.Errorf("allocated %d bytes", used)
	}
}

func TestMessageWithManyValuesNeedsBoundedMemory(t *testing.T) {
	in := newNativeMessage(`{"x": [` + strings.TrimSuffix(strings.Repeat("0,", 400_000), ",") + `]}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := parse(in, testNow)
	runtime.ReadMemStats(&after)
	if err == nil {
		t.Fatal("accepted")
	}
	if used := after.TotalAlloc - before.TotalAlloc; used > 100<<20 {
		t.Errorf("allocated %d bytes", used)
	}
}
