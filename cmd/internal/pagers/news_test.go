package pagers

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestControlThatFailsTooUpdatesTheOpenPage(t *testing.T) {
	t.Parallel()
	for result, want := range map[control.Result]string{
		control.AsBad:  "question=critical!",
		control.Broken: "question=critical! outage=critical!",
	} {
		s, pagerDuty := startPagerDuty(t, true)
		s.tell(7, "question")
		var ended watcher.Entry
		if err := json.Unmarshal(fmt.Appendf(nil, `{"control": {"result": %q}}`, result), &ended); err != nil {
			t.Fatal(err)
		}
		ruled := watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: &authority.Ruling{DecidingRuleName: "errors", Power: rules.PowerAsk}, TellsOfControl: true}
		n := s.write(7, "outage")
		n.problems = listProblems([]watcher.Entry{ended, ruled}, actions.Message{Audience: actions.AudiencePage, Level: actions.LevelUrgent})
		if err := s.deliver(n); err != nil {
			t.Fatal(err)
		}
		if got := describe(pagerDuty.State()); got != want {
			t.Errorf("%s: got %q, want %q", result, got, want)
		}
	}
}
