package configs

import (
	"fmt"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/rules"
)

func checkLaterLooks(t strict.Table, times []string) {
	if !t.HasKey("follow_up_checks") {
		return
	}
	const hint = `write it like ["4h", "24h", "busy"], or [] for none`
	if len(times) > effect.MaxLooks {
		t.AddError("follow_up_checks", fmt.Sprintf("follow_up_checks has %d times, but at most %d are allowed", len(times), effect.MaxLooks), hint)
		return
	}
	for i, text := range times {
		if err := effect.CheckTime(text); err != nil {
			t.AddError(fmt.Sprint("follow_up_checks.", i), "follow_up_checks: "+err.Error(), hint)
		}
	}
}

// explainLaterLooks leaves out the default, which can only tell chat.
func (e *planExplainer) explainLaterLooks(p rules.Plan) {
	switch {
	case p.LaterLooks == nil:
	case len(p.LaterLooks) == 0:
		e.writeLine("It doesn't look at a version again after its bake.")
	default:
		e.writeLine("It looks at a live version again (%s), and tells chat of a lasting regression.", rules.JoinAnd(p.LaterLooks))
	}
}
