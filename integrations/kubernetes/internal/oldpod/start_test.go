package oldpod

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/stall"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/control"
)

// A later release of Bakewatch must find the controls of this one.
func TestTheHashStaysTheSame(t *testing.T) {
	if got := (Control{Deployment: "web", Key: "a1"}).hash(); got != "48c4849679" {
		t.Errorf("got %s", got)
	}
}

func TestOnlyCrashesAndGoneImagesAreTheTargetsFault(t *testing.T) {
	pull := func(message string) string {
		return fmt.Sprintf("containerStatuses: [state: {waiting: {reason: ImagePullBackOff, message: %q}}]", message)
	}
	for name, c := range map[string]struct {
		status, text string
		isBroken     bool
		after        time.Duration
	}{
		"a crash loop":      {"containerStatuses: [{restartCount: 2, state: {terminated: {exitCode: 1}}}]", "pod a keeps crashing", true, 10 * time.Second},
		"containerd's 404":  {pull(`failed to resolve reference "r.io/a:1": r.io/a:1: not found`), "pod a can't start", true, 46 * time.Second},
		"CRI-O's 404":       {pull("reading manifest 1 in r.io/a: manifest unknown"), "pod a can't start", true, 46 * time.Second},
		"a registry's 503":  {pull(`failed to resolve reference "r.io/a:1": 503 Service Unavailable`), "pod a can't start", false, 46 * time.Second},
		"a mirror lacks it": {pull("(Mirrors also failed: [m.io: manifest unknown]): connection refused"), "pod a can't start", false, 46 * time.Second},
		"full nodes":        {"conditions: [{type: PodScheduled, status: 'False'}]", "pod a can't be scheduled", false, 2 * time.Minute},
		"between two pulls": {pull(`Back-off pulling image "r.io/a:1"`), "its pod didn't become ready in time. Last seen: pod a", false, control.StartTimeout},
		"a failing probe":   {"", "its pod didn't become ready in time", false, control.StartTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), control.StartTimeout)
			defer cancel()
			lists := map[schema.GroupVersionResource]string{Jobs: "JobList", ReplicaSets: "ReplicaSetList", Pods: "PodList"}
			began := time.Now()
			err := Control{Client: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists)}.Start(ctx, Start{
				FindTarget: func(context.Context) (Target, error) {
					return Target{Revision: workload.Revision{Unstructured: parse("kind: ReplicaSet"), Template: parse("spec: {}").Object}}, nil
				},
				ListCauses: func(context.Context, []workload.Revision, []unstructured.Unstructured) []stall.Cause {
					return []stall.Cause{stall.OfPod(parse("metadata: {name: a}\nstatus: {" + c.status + "}"))}
				},
			})
			isBroken := errors.Is(err, control.ErrTargetBroken)
			if !strings.HasPrefix(fmt.Sprint(err), c.text) || isBroken != c.isBroken || time.Since(began) != c.after {
				t.Errorf("%s: got %v after %s; broken: %t", name, err, time.Since(began), isBroken)
			}
		})
	}
}
