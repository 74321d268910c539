package loop

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Gates are polled, so their questions must not pile up at the deployment tool.
const (
	maxLiveQuestions    = 4
	liveQuestionTimeout = 5 * time.Second
)

// IsLatestAndLive asks the executor now. It is false in any doubt, and while a newer version is announced.
func (o *Owner) IsLatestAndLive(ctx context.Context, id rules.LaneID, version string) bool {
	defer o.liveQuestions.Add(-1)
	l, isKnown := o.lanes.Snapshot(id)
	if o.liveQuestions.Add(1) > maxLiveQuestions || !isKnown || l.Ledger.Queue.FindNext().Version != "" {
		return false
	}
	check, isChecked := l.LiveVersionCheck(o.Now())
	plan := o.PlanForDeployment(rules.Deployment{Service: id.Service, Environment: id.Environment})
	if !isChecked || plan == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, liveQuestionTimeout)
	defer cancel()
	rollback, _ := plan.RollbackForStrategy(rules.DeploymentStrategy(check.Subject.DeploymentStrategy))
	answer, err := o.RollbackRunner.QueryLiveVersion(ctx, rollback, check.Subject)
	return err == nil && l.AnnouncedNameOfLiveVersion(answer) == version
}
