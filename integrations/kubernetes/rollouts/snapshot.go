package rollouts

import (
	"cmp"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/helmupgrade"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// deployedByAnnotation names the person who deploys a workload.
const deployedByAnnotation = "bakewatch.dev/deployed-by"

// snapshot is what the informers keep of a workload: a few hundred bytes instead of tens of thousands.
type snapshot struct {
	metav1.TypeMeta
	metav1.ObjectMeta // without labels, annotations and managed fields
	laneMatch
	canaryTarget workload.ID // of a Canary or a primary

	substance    string
	isMostlyDown bool
	helmWrite    helmupgrade.Write

	// The rest is only read if the workload has a lane.
	version       workload.Version
	versionErr    error
	template      edits.Template
	hasConfigMaps bool
	state         workload.RolloutState
	isPaused      bool
	deployedBy    string
	repairs       rules.Repairs
	changedAt     time.Time // of the template; a guess
	failedAt      time.Time
	deadline      time.Duration
	argo          *argoState   // nil for other kinds
	canary        *canaryState // only from readCanarySnapshot
}

func newSnapshot(w workload.Workload, match laneMatch) *snapshot {
	s := &snapshot{laneMatch: match, TypeMeta: metav1.TypeMeta{Kind: w.Kind.Name}, ObjectMeta: metav1.ObjectMeta{
		Namespace: w.GetNamespace(), Name: w.GetName(), UID: w.GetUID(), ResourceVersion: w.GetResourceVersion(),
		CreationTimestamp: w.GetCreationTimestamp(), DeletionTimestamp: w.GetDeletionTimestamp(),
	}}
	s.helmWrite = helmupgrade.TemplateWrite(w)
	if s.canaryTarget = flagger.TargetOf(w); !match.hasLane() {
		return s
	}
	s.argo = readArgoState(w)
	seconds, _, _ := unstructured.NestedInt64(w.Object, "spec", "progressDeadlineSeconds")
	s.deadline = time.Duration(seconds) * time.Second
	s.version, s.versionErr = match.readVersion(w)
	s.template = edits.Identify(w.Template())
	s.hasConfigMaps = len(w.Template().ConfigMaps()) > 0
	s.substance, s.isMostlyDown = w.Template().HashSubstance(), w.IsMostlyDown()
	switch s.state, _ = w.Rollout(); {
	case w.HasZeroReplicas():
		s.state = workload.RolloutScaledToZero
	case s.state == workload.RolloutFailed:
		s.failedAt = w.LastProgressUpdate()
	}
	manager, changedAt := w.LastTemplateChange()
	deployer, repairs := repairDeployer(w.GetAnnotations()[deployedByAnnotation])
	s.repairs = repairs
	s.isPaused, s.changedAt, s.deployedBy = w.IsPaused(), changedAt, nameDeployer(deployer, manager)
	return s
}

const maxNameLength = 240

// With the length in it, this pattern would take 7 MB.
var printableText = regexp.MustCompile(`^[^\pC\s]\PC*$`)

// keepIfShortAndPrintable keeps odd names out of the journal. They are no reason to leave a rollout unwatched.
func keepIfShortAndPrintable(text string) string {
	if utf8.RuneCountInString(text) > maxNameLength {
		return ""
	}
	return printableText.FindString(text)
}

func repairDeployer(annotation string) (string, rules.Repairs) {
	switch name := strings.TrimSpace(userfile.CleanText(annotation)); {
	case name != "" && keepIfShortAndPrintable(name) == "":
		return "", rules.Repairs{"by": rules.RepairDropped}
	case name != strings.TrimSpace(annotation):
		return name, rules.Repairs{"by": rules.RepairCleaned}
	default:
		return name, nil
	}
}

func nameDeployer(annotation, manager string) string {
	if keepIfShortAndPrintable(annotation) != "" && manager != workload.FieldManager {
		return strings.TrimSpace(annotation)
	}
	return rules.FieldManagerPrefix + cmp.Or(keepIfShortAndPrintable(manager), "unknown")
}

func (s *snapshot) id() workload.ID {
	return workload.ID{Kind: s.Kind, Namespace: s.Namespace, Name: s.Name}
}

// whyNotRunning returns a sentence if the workload runs no version that could be watched.
func (s *snapshot) whyNotRunning() string {
	switch {
	case s.hasLostPlan:
		return s.id().String() + " no longer has this plan."
	case s.DeletionTimestamp != nil:
		return s.id().String() + " was deleted."
	case s.state == workload.RolloutScaledToZero:
		return s.id().String() + " was scaled to zero."
	case s.versionErr != nil:
		return s.id().String() + " was changed to a template without a version."
	}
	return ""
}

// DeepCopyObject implements runtime.Object. Nothing changes what a snapshot points to.
func (s *snapshot) DeepCopyObject() runtime.Object { return new(*s) }
