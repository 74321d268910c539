package flow

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALastingChangeBeginsOrEndsABlockage(t *testing.T) {
	// In a round, the check passes (.), fails (x), or fails while the server is away (a).
	for name, test := range map[string]struct{ rounds, want string }{
		"hiccups":                         {".x.x.", "....."},
		"a blockage and its end":          {"xxx..", ".xxx."},
		"one good round":                  {"xx.xx", ".xxxx"},
		"an absent server":                {"aaax.", "....."},
		"a server that leaves in between": {"xxaax", ".xxxx"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var m Monitor
				start := time.Now()
				round := func() byte { return test.rounds[time.Since(start)/roundInterval-1] }
				m.Add("job", func(context.Context) error {
					if round() == '.' {
						return nil
					}
					return errors.New("refused")
				})
				go m.Run(t.Context(), func(context.Context) bool { return round() != 'a' }, func() {})
				for i, want := range test.want {
					<-time.After(roundInterval)
					synctest.Wait()
					if got := m.Blockage(); (got != nil) != (want == 'x') {
						t.Errorf("after round %d: %v", i+1, got)
					}
				}
			})
		})
	}
}
