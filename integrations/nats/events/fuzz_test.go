package events_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func listToolPayloads(t testing.TB) []string {
	files, _ := filepath.Glob("../../../cmd/bakewatch/internal/e2e/testdata/tools/*/*.json")
	if len(files) == 0 {
		t.Fatal("no payloads of tools")
	}
	return files
}

// FuzzParse checks that Read doesn't panic, that its errors are short and of the documented
// types, and that Encode can write every deployment that Read returns.
func FuzzParse(f *testing.F) {
	for _, folder := range []string{"native", "refused", "cdevents", "cloudevents"} {
		for _, name := range listSampleFiles(f, folder) {
			f.Add("deployments.production.checkout", "", "", readSampleEvent(f, name))
		}
	}
	f.Add("dev.cdevents.service.deployed.0.3.0", "1.0", "dev.cdevents.service.deployed.0.3.0", readSampleEvent(f, "cdevents/deployed-0.5.json"))
	for _, name := range listToolPayloads(f) {
		data, _ := os.ReadFile(name)
		data = []byte(strings.ReplaceAll(string(data), "@NOW@", "2026-11-23T10:00:00Z"))
		f.Add("deployments.eu.checkout", "", "", data)
		f.Add("cd", "", "", data)
	}
	f.Add("deployments.eu.checkout", "", "", []byte(newGitHubPayload("failure")))
	f.Fuzz(func(t *testing.T, subject, specversion, kind string, data []byte) {
		in := events.Message{Subject: subject, Data: data, Headers: map[string][]string{}}
		if specversion != "" {
			in.Headers["ce-specversion"], in.Headers["ce-type"] = []string{specversion}, []string{kind}
			in.Headers["ce-id"], in.Headers["ce-source"] = []string{"1"}, []string{"/fuzz"}
		}
		d, err := parse(in, testNow, &eventsource.Source{Name: "cd", Subject: "cd"})
		if err != nil {
			var invalid *events.InvalidEventError
			var nothing *events.NothingToWatchError
			if !errors.As(err, &invalid) && !errors.As(err, &nothing) {
				t.Fatalf("unexpected error type %T: %v", err, err)
			}
			if text := err.Error(); len(text) > 1100 || strings.ContainsAny(text, "\r\n\x00\x1b") {
				t.Fatalf("the error has %d bytes or control characters: %q", len(text), text)
			}
			return
		}
		d.UnknownFieldsByName = nil // at the top of a native event, "state" or "specversion" would have a meaning
		subject, encoded, err := events.Encode(d)
		if err != nil {
			t.Fatalf("encode the parsed deployment: %v", err)
		}
		assertSameDeployment(t, mustParse(t, events.Message{Subject: subject, Data: encoded}), d)
	})
}
