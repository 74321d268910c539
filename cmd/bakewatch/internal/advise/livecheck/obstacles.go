package livecheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// FindExecutorObstacle runs CheckPlan's check of an executor. It says why a rollback would fail, or returns "". An error means
// that it can't tell.
func (c *Checker) FindExecutorObstacle(ctx context.Context, rollback rules.RollbackSpec, subject actions.RollbackSubject) (string, error) {
	_, err := c.dryRunExecutor(ctx, rollback.ExecutorName, rollback.ExecutorOptions, subject, nil)
	_, lacksProgram := errors.AsType[*exec.Error](err)
	switch level := describeDryRun("executor", "", rollback.ExecutorName, "", err).Level; {
	case level == LevelError, lacksProgram:
		return err.Error(), nil
	case level == LevelNote, errors.Is(err, probe.ErrIncomplete):
		return "", nil
	}
	return "", err
}

// Reasons why a rule with sound selectors may not blame a version that fails.
var (
	ErrIdle         = errors.New("the service gets hardly any requests now")
	ErrShortHistory = errors.New("the service has little history")
	ErrFailsAlready = errors.New("many requests have just failed")
)

const (
	// trafficWindow is the default bake.
	trafficWindow = rules.Duration(30 * time.Minute)
	// historyDelay is the longest time between the end of a rule's history and the deployment.
	historyDelay = rules.Duration(rules.MaxDeployAnnouncementDelay + 10*time.Minute)
	// minRequests is what a rule needs to learn what is usual.
	minRequests = 100
	// troubleShare is where the search for a rollback target stops calling a version healthy.
	troubleShare = 0.05
)

// FindErrorRuleObstacle runs CheckPlan's checks of the selectors of an error-rate rule. It says why the rule couldn't count a
// version's failed requests, or returns "". An error means that it can't tell.
func (c *Checker) FindErrorRuleObstacle(ctx context.Context, plan rules.Plan, spec rules.RuleSpec, environment string) (string, error) {
	check, err := c.newRuleCheck(ctx, plan, spec, environment)
	if err != nil {
		return "", err
	}
	total := check.selectorOf("requests")
	doubt := check.doubtTraffic(total) // before findSeries, which may turn to the past
	if check.findSeries("requests", total) {
		check.checkVersions("requests", total)
		check.checkPart("errors", check.selectorOf("errors"), "requests", total)
	}
	for _, f := range check.findings {
		if f.Level == LevelError {
			return f.Message, nil
		}
	}
	if least := check.findMinRequests(); least > 0 && !errors.Is(doubt, ErrIdle) && check.count(total, spec.Window, 0) < least && check.err == nil {
		return fmt.Sprintf("its window of %s has fewer requests than its min_requests of %s", spec.Window, quantity.FormatNumber(least)), nil
	}
	return "", cmp.Or(check.err, doubt)
}

func (c *ruleCheck) count(s probe.Selector, window, offset rules.Duration) float64 {
	samples := c.queryAt(c.at.Add(-time.Duration(offset)), "sum(increase(%s[%s]))", s, window)
	if len(samples) == 0 {
		return 0
	}
	return samples[0].Value
}

func (c *ruleCheck) doubtTraffic(total probe.Selector) error {
	recent := rules.Duration(rules.MaxDeployAnnouncementDelay) + 4*c.plan.EvaluationInterval
	switch {
	case c.count(total, trafficWindow, 0) < minRequests:
		return ErrIdle
	case c.count(c.selectorOf("errors"), recent, 0) > troubleShare*c.count(total, recent, 0):
		return ErrFailsAlready
	case c.count(total, trafficWindow, historyDelay) < minRequests:
		return ErrShortHistory
	}
	return nil
}
