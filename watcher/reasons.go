package watcher

import (
	"cmp"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// blindReason returns why the first enforced rule that is blind gets no data, such as a status 401 or a timeout.
func (w *Watch) blindReason(evaluations []rules.Evaluation) string {
	for _, e := range evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.EnforcementMode != rules.ModeShadow && e.Verdict == rules.VerdictBlind && e.Reason != "" {
			return e.Reason
		}
	}
	return "The daemon's log has the cause."
}

func (r PersonRequest) reasonOrPlaceholder() string {
	return cmp.Or(strings.TrimSpace(r.Reason), "no reason given")
}
