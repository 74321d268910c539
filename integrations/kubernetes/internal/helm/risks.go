package helm

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// observation is what the cluster says of a pair.
type observation struct {
	pair
	live object
	// applied is what the target would make of live. It is only tried for kinds that may not change.
	applied object
}

// listRisks says why only a person may decide on the rollback.
func (p Plan) listRisks(observations []observation) (risks []string) {
	add := func(format string, args ...any) {
		risks = append(risks, "Helm would "+fmt.Sprintf(format, args...)+".")
	}
	for _, h := range p.rollbackHooks() {
		add("run the hook %s", h)
	}
	for _, revision := range p.between {
		if slices.ContainsFunc(pairObjects(p.Current, revision), pair.differs) {
			add("undo several upgrades, from revision %d back to %d", p.Current.Number, p.Target.Number)
			break
		}
	}
	for _, o := range observations {
		if harm := o.findHarm(); harm != "" {
			add(harm, o.either())
		}
	}
	return risks
}

// findHarm returns a format for the object's name, or "".
func (o observation) findHarm() string {
	_, isWorkload := o.either().asWorkload()
	_, isPart := o.asMove() // its own plan decides whether it is reversible
	switch {
	case !o.target.exists() && (!o.live.exists() || o.live.GetAnnotations()["helm.sh/resource-policy"] == "keep"):
		return ""
	case o.live.exists() && o.differs() && !isPart && undo.IsIrreversible(o.live):
		return undo.ChangesIrreversible
	case isWorkload && o.target.exists() && o.live.exists() && o.current.exists():
		return o.findHarmToWorkload()
	case isWorkload && o.live.exists() && !o.current.exists(): // someone else has created it since
		return "change the %s"
	case o.differs(), !o.live.exists(), o.either().mayChange():
		return undo.Change{Kind: o.either().GroupVersionKind().GroupKind(), IsCreation: !o.live.exists(), IsDeletion: !o.target.exists()}.Harm()
	case !o.applied.exists():
		return "apply the %s, which the cluster refuses in a dry run"
	case !o.applied.equals(o.live):
		return "overwrite the %s, which was edited outside Helm"
	}
	return ""
}

func (o observation) findHarmToWorkload() string {
	live, _ := o.live.replicas()
	current, _ := o.current.replicas()
	target, setsReplicas := o.target.replicas()
	switch {
	case !o.current.hasSameSpecField(o.target, "volumeClaimTemplates"):
		return "change the volume claims of the %s"
	case o.wasDeployedByOthers():
		return "overwrite the %s, which was deployed outside Helm"
	case setsReplicas && target != live && current != live:
		return "reset the replicas of the %s, which was scaled outside Helm"
	case setsReplicas && target < live && o.live.GetKind() == workload.StatefulSet.Name:
		return "scale down the %s, whose pods may hold data"
	}
	return ""
}

// wasDeployedByOthers compares versions, not templates, which webhooks change. A part that went back alone has the target's.
func (o observation) wasDeployedByOthers() bool {
	nameVersion := func(of object) string {
		w, _ := of.asWorkload()
		version, _ := w.Version("")
		return version.Name
	}
	live := nameVersion(o.live)
	return live != nameVersion(o.current) && live != nameVersion(o.target)
}
