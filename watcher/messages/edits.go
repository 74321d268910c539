package messages

import (
	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

// describeRollbackDoubt says what keeps a restart from going back by itself, unless that is the reason for waiting, or a
// rollback was decided.
func describeRollbackDoubt(w *watcher.Watch) string {
	doubt := w.Deployment.RollbackDoubt
	if doubt == "" || w.RollbackDecision != nil || isReasonForWaiting(*w.Ruling, doubt) {
		return ""
	}
	return doubt
}

func isReasonForWaiting(r authority.Ruling, reason string) bool {
	limit, _ := r.BindingLimit()
	return limit.Reason == reason && explainWaiting(r) != ""
}

// addEditThatIsLeft comes first in a page, because no rollback helps while an edited ConfigMap is the cause.
func addEditThatIsLeft(m *actions.Message, result *actions.RollbackResult) {
	if hasEditLeft(result) {
		addWholeLine(m, result.Leftovers.Text)
	}
}

func hasEditLeft(result *actions.RollbackResult) bool {
	return result != nil && result.Leftovers.HasEdit
}
