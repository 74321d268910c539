package nats_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestExistingStreamGivesTheSubjectsThatItHasOrSources(t *testing.T) {
	const (
		shop       = "deployments.production.shop"
		noCDEvents = "events on dev.cdevents.service.> aren't read"
		origin     = `{"name": "CI", "subjects": ["deployments.>", "ci.>"]}, `
		rename     = `{"src": "ci.*", "dest": "deployments.production.{{wildcard(1)}}"}`
	)
	for name, test := range map[string]struct {
		others, own, wantText string
		renamedFrom           string
		isRefused             bool
	}{
		"some subjects":      {own: `"subjects": ["deployments.production.*"]`, wantText: "has only deployments.production.*"},
		"a source":           {others: origin, own: `"sources": [{"name": "CI"}]`, wantText: noCDEvents},
		"a mirror":           {others: origin, own: `"mirror": {"name": "CI"}`, wantText: noCDEvents},
		"a source's source":  {others: origin + `{"name": "HUB", "mirror": {"name": "CI"}}, `, own: `"sources": [{"name": "HUB"}]`, wantText: noCDEvents},
		"a filter":           {others: origin, own: `"sources": [{"name": "CI", "filter_subject": "deployments.*.shop"}]`, wantText: "has only deployments.*.shop"},
		"a renaming source":  {others: origin, own: `"sources": [{"name": "CI", "subject_transforms": [` + rename + `]}]`, wantText: noCDEvents, renamedFrom: "ci.shop"},
		"a renaming stream":  {own: `"subjects": ["ci.*"], "subject_transform": ` + rename, wantText: noCDEvents, renamedFrom: "ci.shop"},
		"a filter of others": {others: origin, own: `"sources": [{"name": "CI", "filter_subject": "ci.>"}]`, wantText: "a subject of events", isRefused: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines := make(chan string, 100)
			conn, err := nats.StartOrConnectWithoutStreamCheck(t.Context(), nats.Config{
				ExternalServerURLs: startExternalServer(t, server.Options{}).ClientURL(), CreateStreams: true, ExistingEventStream: "OURS",
				Log: slog.New(slog.NewTextHandler(logLineChannelWriter(lines), nil)),
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(conn.RawConn().Close)
			createStreamsFromJSON(t, conn, `[`+test.others+`{"name": "OURS", `+test.own+`}]`)
			err = conn.EnsureStreamsOrOnlyCheck(t.Context())
			told := fmt.Sprint(err)
			for len(lines) > 0 {
				told += <-lines
			}
			if (err != nil) != test.isRefused || !strings.Contains(told, test.wantText) {
				t.Fatalf("got %s, want %q", told, test.wantText)
			}
			if test.isRefused {
				return
			}
			if err := conn.PublishEvent(t.Context(), shop, nil, []byte("{}")); (err == nil) != (test.renamedFrom == "") {
				t.Fatalf("publishing must succeed only if the event will arrive, got %v", err)
			}
			if test.renamedFrom != "" {
				publishEvent(t, conn, test.renamedFrom, []byte("{}"), nil)
			}
			var got eventRecorder
			runLoopUntilTestEnds(t, func(ctx context.Context) error {
				return conn.NewEventConsumer(nats.EventConsumerConfig{}).Run(ctx, func(_ context.Context, in nats.ReceivedMessage) error {
					got.add(in.Subject)
					return nil
				})
			})
			waitUntil(t, "the event arrives", func() bool { return len(got.copyEvents()) > 0 })
		})
	}
}

func createStreamsFromJSON(t *testing.T, conn *nats.Conn, list string) {
	t.Helper()
	var streams []jetstream.StreamConfig
	if err := json.Unmarshal([]byte(list), &streams); err != nil {
		t.Fatal(err)
	}
	for _, stream := range streams {
		if _, err := conn.JetStream().CreateStream(t.Context(), stream); err != nil {
			t.Fatal(err)
		}
	}
}
