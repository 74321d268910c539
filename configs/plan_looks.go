package configs

import (
	"fmt"

	"github.com/bakewatch/bakewatch/internal/judge/effect"
	"github.com/bakewatch/bakewatch/rules"
)

func (l *planLoader) resolveLaterLooks() {
	times := l.decodedPlanFile.LaterLooks
	if times == nil && l.newRulesLimit() == rules.ModeShadow {
		times = []string{}
	}
	if times == nil {
		return
	}
	const hint = `write it like ["4h", "24h", "busy"], or [] for none`
	if len(times) > effect.MaxLooks {
		l.rootTable.AddError("later_looks", fmt.Sprintf("later_looks has %d times, but at most %d are allowed", len(times), effect.MaxLooks), hint)
		return
	}
	for _, text := range times {
		if err := effect.CheckTime(text); err != nil {
			l.rootTable.AddError("later_looks", "later_looks: "+err.Error(), hint)
		}
	}
	l.resolvedPlan.LaterLooks = &times
}
