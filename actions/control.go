package actions

import (
	"fmt"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
)

// FindControlStarter returns what starts and stops one instance of the subject's target. It does no IO.
func (r RollbackRunner) FindControlStarter(rollback rules.RollbackSpec, subject RollbackSubject) (control.Starter, error) {
	x, err := r.createExecutor(rollback.ExecutorName, rollback.ExecutorOptions, subject)
	if err != nil {
		return nil, err
	}
	starter, ok := x.(control.Starter)
	if !ok {
		return nil, fmt.Errorf("[executor.%s] is of a kind that has no controls", rollback.ExecutorName)
	}
	return starter, nil
}
