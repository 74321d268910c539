package events_test

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

const sampleEventsDir = "../../../testdata/events"

// testNow is half an hour after the samples' events.
var testNow = time.Date(2026, 11, 23, 10, 30, 0, 0, time.UTC)

func readSampleEvent(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(sampleEventsDir, filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func listSampleFiles(t testing.TB, folder string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(sampleEventsDir, folder, "*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no samples in %s: %v", folder, err)
	}
	for i, file := range files {
		files[i] = folder + "/" + filepath.Base(file)
	}
	return files
}

// shippedCatalog reads the file itself, because integrations don't import configs.
var shippedCatalog = sync.OnceValue(func() eventsource.Catalog {
	var file struct {
		Status  eventsource.StatusWords
		Reading []*eventsource.Reading
	}
	if _, err := toml.DecodeFile("../../../configs/events.toml", &file); err != nil {
		panic(err)
	}
	return eventsource.Catalog{Readings: file.Reading, Statuses: file.Status}
})

func parse(in events.Message, now time.Time, sources ...*eventsource.Source) (rules.Deployment, error) {
	reader := events.Reader{Catalog: shippedCatalog()}
	reader.Catalog.Sources = sources
	event, err := reader.Read(in, now)
	return event.Deployment, err
}

func mustParse(t testing.TB, in events.Message) rules.Deployment {
	t.Helper()
	d, err := parse(in, testNow)
	if err != nil {
		t.Fatalf("parse: %v", err)
	}
	return d
}

// assertRefused checks that Read returns an error for this field with this text.
func assertRefused(t testing.TB, in events.Message, field, text string) {
	t.Helper()
	d, err := parse(in, testNow)
	var invalid *events.InvalidEventError
	if !errors.As(err, &invalid) {
		t.Fatalf("got %+v and error %v, want an InvalidEventError", d, err)
	}
	if invalid.Field != field || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %q for field %q, want field %q and %q", err, invalid.Field, field, text)
	}
}

// assertSameDeployment compares deployments as JSON.
func assertSameDeployment(t testing.TB, got, want rules.Deployment) {
	t.Helper()
	a, errA := json.MarshalIndent(got, "", " ")
	b, errB := json.MarshalIndent(want, "", " ")
	if err := errors.Join(errA, errB); err != nil {
		t.Fatal(err)
	}
	if string(a) != string(b) {
		t.Errorf("got %s\nwant %s", a, b)
	}
}

func newNativeMessage(body string) events.Message {
	return events.Message{Subject: "deployments.production.checkout", Data: []byte(body)}
}

func sortedUnknownFieldNames(d rules.Deployment) []string {
	return slices.Sorted(maps.Keys(d.UnknownFieldsByName))
}
