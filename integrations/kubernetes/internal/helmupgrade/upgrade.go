package helmupgrade

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/internal/release"
)

// maxHookDistance is how long before or after its workloads an upgrade starts a hook: twice Helm's default timeout.
const maxHookDistance = 10 * time.Minute

// Upgrade is the one that gave a workload its template.
type Upgrade struct {
	// Others got their templates from it too, and still have them.
	Others []Part

	burst      burst
	previousAt time.Time // of an earlier upgrade
}

// Find picks the subject's upgrade out of the other workloads of its release.
func Find(subject Part, siblings []Part) Upgrade {
	changes := make([]Write, len(siblings))
	for i, p := range siblings {
		changes[i] = p.templateChange()
	}
	u := Upgrade{burst: findBurst(subject.templateChange(), changes)}
	for i, p := range siblings {
		if u.burst.reaches(changes[i]) {
			u.Others = append(u.Others, p)
		}
	}
	for _, r := range subject.History {
		if at := r.GetCreationTimestamp().UTC(); at.After(u.previousAt) && at.Before(u.burst.first) {
			u.previousAt = at
		}
	}
	return u
}

// Reach names the upgrade's parts, given the CronJobs and the Jobs of the namespace.
func (u Upgrade) Reach(cronJobs, jobs []unstructured.Unstructured) release.Reach {
	r := u.burst.release
	reach := release.Reach{
		ID: release.HelmID(r.String(), u.burst.first), Name: "Helm release " + r.String(),
		// Only the Secrets have the number. Without one, Helm takes the revision before, which may be a bad one too.
		Command: fmt.Sprintf("helm rollback %s REVISION -n %s  # take REVISION from helm history", r.Name, r.Namespace),
	}
	for _, p := range u.Others {
		part := p.Describe()
		reach.Others = append(reach.Others, part)
		if part.To == "" && !p.GetCreationTimestamp().UTC().Before(u.burst.first) {
			reach.Added = append(reach.Added, part)
		}
	}
	for _, cronJob := range cronJobs {
		if u.hasChanged(&cronJob) {
			reach.CronJobs = append(reach.CronJobs, cronJob.GetName())
		}
	}
	for _, job := range jobs {
		if u.hasRunAsHook(&job) {
			reach.Hooks = append(reach.Hooks, job.GetName())
		}
	}
	return reach
}

// hasChanged may take new labels for a change, because a CronJob has no revisions.
func (u Upgrade) hasChanged(cronJob *unstructured.Unstructured) bool {
	write := LastWrite(cronJob)
	if cronJob.GetGeneration() == 1 { // its spec was never changed
		write.At = cronJob.GetCreationTimestamp().UTC()
	}
	return u.burst.reaches(write)
}

// hasRunAsHook goes by the chart's labels and by the time, because Helm doesn't mark a hook with its release.
func (u Upgrade) hasRunAsHook(job *unstructured.Unstructured) bool {
	labels, createdAt := job.GetLabels(), job.GetCreationTimestamp().UTC()
	owner := cmp.Or(labels["app.kubernetes.io/instance"], labels["release"])
	if owner != "" && owner != u.burst.release.Name {
		return false
	}
	events := strings.Split(strings.ReplaceAll(job.GetAnnotations()["helm.sh/hook"], " ", ""), ",")
	ranBefore := slices.Contains(events, "pre-upgrade") && createdAt.After(u.previousAt) && !createdAt.After(u.burst.last)
	ranAfter := slices.Contains(events, "post-upgrade") && !createdAt.Before(u.burst.first)
	return (ranBefore || ranAfter) && createdAt.Sub(u.burst.first).Abs() <= maxHookDistance
}
