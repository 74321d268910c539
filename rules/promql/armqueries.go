package promql

import (
	"sync"

	"github.com/bakewatch/bakewatch/rules"
)

// ArmQueryBuilder returns a rule's queries about one arm, whose counts are over step.
type ArmQueryBuilder = func(arm ComparisonArm, step rules.Duration) []rules.Query

// NewArmQueryBuilder calls buildExprs once for each kind of arm, and not for each of thousands of deployments. So the
// deployment that buildExprs gets has only its slot, and the strategy of a marked canary.
func (s SeriesScope) NewArmQueryBuilder(source string, buildExprs func(arm ComparisonArm, step rules.Duration) []Expr) ArmQueryBuilder {
	type kind struct {
		selectsAll, selectsOthers, isPrevious, isCanary bool
		slot                                            string
		offset, step                                    rules.Duration
	}
	var exprsByKind sync.Map
	return func(arm ComparisonArm, step rules.Duration) []rules.Query {
		d := arm.Deployment
		if arm.Deployment = (rules.Deployment{}); s.slotMatchers[d.Slot] != nil {
			arm.Deployment.Slot = d.Slot
		}
		if s.marksCanary(d) {
			arm.Deployment.Strategy = d.Strategy
		}
		key := kind{arm.SelectsAllVersions, arm.SelectsOtherVersionsOnly, arm.isPreviousVersion, s.marksCanary(d), arm.Deployment.Slot, arm.TimeOffset, step}
		known, _ := exprsByKind.Load(key)
		exprs, isKnown := known.([]Expr)
		if !isKnown {
			exprs = buildExprs(arm, step)
			exprsByKind.Store(key, exprs)
		}
		return s.BuildQueries(source, d, exprs...)
	}
}
