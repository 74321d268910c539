package rollouts

import (
	"context"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func (c *fakeCluster) expectStoredAttempt() {
	c.t.Helper()
	load := func(_ context.Context, key string) ([]byte, error) { return c.values[key], nil }
	stored, err := ReadAttempt(c.t.Context(), nil, rules.LaneID{Service: "shop", Environment: "production"}, load)
	live, _ := c.attemptOfRollout()
	if err != nil || stored != live || stored.Revision == "" {
		c.t.Errorf("got %+v, %v; want %+v", stored, err, live)
	}
}

func TestTheLastAttemptIsKnownWithoutTheCluster(t *testing.T) {
	withFakeRollout(t, func(c *fakeCluster) {
		c.putRollout("2", "1", 1)
		c.expect("started 1>2", "stage 1>2")
		c.expectStoredAttempt()
	})
	withFlagger(t, func(f *fakeFlagger) {
		f.begin("2", "a")
		f.expect("started 1>2")
		f.expectStoredAttempt()
		f.putTarget("1")
		f.expect("cancelled 1>2")
		f.expectStoredAttempt()
	})
}
