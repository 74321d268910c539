package target

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
)

func TestMildTroubleOfATargetIsWeighedAgainstChanceAndCrashes(t *testing.T) {
	for name, c := range map[string]struct {
		now     serving.Now
		isAsked bool
	}{
		"fewer errors by chance": {serving.Now{Version: serving.Levels{Errors: 0.011}, Requests: 2400}, false},
		"surely fewer errors":    {serving.Now{Version: serving.Levels{Errors: 0.011}, Requests: 1e6}, true},
		"all instances crash":    {serving.Now{Version: serving.Levels{Errors: 0.002, Downtime: 1}, Requests: 2400}, false},
		"a few crash":            {serving.Now{Version: serving.Levels{Errors: 0.002, Downtime: 0.2}, Requests: 2400}, true},
	} {
		got := Trouble{Levels: serving.Levels{Errors: 0.015}}.Compare(authority.RollbackTarget{Version: "1"}, "2", c.now)
		if (got.DoubtReason != "") != c.isAsked {
			t.Errorf("%s: doubt %q", name, got.DoubtReason)
		}
	}
}
