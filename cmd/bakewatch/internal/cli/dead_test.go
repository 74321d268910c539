package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestDeadLettersAreListedShownAndReplayed(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: store, ListenAddress: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	conn.StartDeadLetterReplayServer(t.Context(), func(context.Context, nats.DeadLetter) (string, error) { return "Accepted", nil })
	const body = "{\x1b[2J"
	conn.StoreHTTPDeadLetter(t.Context(), nats.DeadLetter{Path: "/events/ci", Reason: "invalid JSON", Body: []byte(body)})
	for _, step := range []struct{ command, want string }{
		{"dead", "/events/ci\tinvalid JSON"},
		{"dead list -o json", `"number": 1`},
		{"dead show 1", "bakewatch dead replay 1"},
		{"dead show 1 --body", body},
		{"dead replay one", "not a number"},
		{"dead replay 1", "Accepted"},
		{"dead show 1", "no such dead letter"},
		{"dead", "no dead letters"},
	} {
		var out bytes.Buffer
		Run(t.Context(), append(strings.Fields(step.command), "--store", store), nil, &out, &out)
		if got := out.String(); !strings.Contains(got, step.want) || got != body && strings.Contains(got, "\x1b") {
			t.Errorf("%s: got %q, want %q", step.command, got, step.want)
		}
	}
}
