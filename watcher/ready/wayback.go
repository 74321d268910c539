package ready

import (
	"cmp"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func (r release) findRollback() (rules.RollbackSpec, bool) {
	return r.Plan.RollbackForStrategy(r.Deployment.Strategy)
}

func (r release) checkTarget() finding {
	switch target := r.Preview.RulingInput.RollbackTarget; {
	case r.Preview.HealthyBuild != watcher.Build{}:
		return newNotMet("%s was healthy here with %s. This is another build, so it is no rollback, and it would take the name of the way back. "+
			"To roll back, name that build or none. Otherwise give it a new version.", r.Deployment.Version, r.Preview.HealthyBuild)
	case target.Version == "":
		return newNotMet("%s To name the version that is live, add --previous VERSION.", cmp.Or(target.MissingReason, "No earlier version is known."))
	case target.DoubtReason != "":
		return newUnknown("%s People would have to confirm a rollback to it.", target.DoubtReason)
	case r.Deployment.FeatureFlag != "":
		return newMet("A rollback would set the flag to %s.", target.Version)
	case target.Remark != "":
		return newMet("A rollback would go to %s. %s", target.Version, target.Remark)
	default:
		return newMet("A rollback would go to %s, which was healthy here.", target.Version)
	}
}

func (r release) checkArtifact() finding {
	rollback, isPlanned := r.findRollback()
	target := r.Preview.RulingInput.RollbackTarget.Version
	switch {
	case r.Deployment.FeatureFlag != "":
		return finding{} // switching a flag deploys nothing
	case !isPlanned || target == "":
		return newUnknown("There is no rollback target, or no executor to look for it.")
	}
	return r.RollbackTarget.toFinding("Looking for " + target + " with [executor." + rollback.ExecutorName + "]")
}

func (r release) checkExecutor() finding {
	rollback, isPlanned := r.findRollback()
	switch disarmed := r.Preview.RulingInput.RollbacksDisarmedReason; {
	case !isPlanned && len(r.Plan.Rollbacks) > 0 && r.Deployment.Strategy == "":
		return newUnknown("Each [[rollback]] of the plan is for certain strategies. Add --strategy.")
	case !isPlanned:
		return newNotMet("The plan has no [[rollback]] for this deployment, so Bakewatch could only notify. Add one to %s.", r.Plan.File)
	case disarmed != "":
		return newNotMet("Rollbacks are disarmed: %s. To allow them again: bakewatch arm", strings.TrimSuffix(disarmed, "."))
	case r.Preview.SuspendedReason != "":
		return newNotMet("Bakewatch doesn't act on this service now. %s", r.Preview.SuspendedReason)
	}
	return r.Executor.toFinding("[executor." + rollback.ExecutorName + "]")
}

func (r release) checkReversible() finding {
	rollback, _ := r.findRollback()
	switch impossible := authority.RollbackImpossibleReason(r.Preview.RulingInput); {
	case impossible != "" && rollback.ExecutorNameIfRollbackImpossible != "":
		return newMet("%s Bakewatch can run %s instead.", impossible, rollback.ExecutorNameIfRollbackImpossible)
	case impossible != "":
		return newNotMet("%s Name a contingency with otherwise in the plan's [[rollback]].", impossible)
	case rollback.IsDeploymentReversible == nil && r.Deployment.IsReversible == nil:
		return newUnknown("The plan doesn't say whether a rollback is safe. Set reversible in its [[rollback]].")
	}
	return newMet("A rollback is declared safe.")
}

func (r release) checkQuarantine() finding {
	switch version := r.Deployment.Version; {
	case version == "":
		return newUnknown("The request names no version.")
	case r.Preview.IsQuarantined && r.Preview.DoubtOfBlame != "":
		return newNotMet("%s was rolled back here. %s If it has damaged no data, lift its quarantine with bakewatch false-alarm.", version, r.Preview.DoubtOfBlame)
	case r.Preview.IsQuarantined:
		return newNotMet("%s was rolled back here. Release a fix as a new version, or report a false alarm with bakewatch false-alarm.", version)
	case r.Preview.SuspendedReason != "":
		return newUnknown("%s", r.Preview.SuspendedReason)
	case r.Preview.IsCleared:
		return newMet("%s was rolled back here, and then cleared, because the older version had the problem too. It hasn't passed yet.", version)
	default:
		return newMet("%s isn't quarantined.", version)
	}
}
