package kubelet

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The patterns are from a real kubelet 1.34.3 with containerd 1.6.
func TestPodsLookAsOnARealNode(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		tag          string
		deleted, age time.Duration
		want         string // in the status, and then the Events
	}{
		"a crash has no message by default":     {"crash", 0, 4 * second, `"exitCode":1,[^}]*"message":"","reason":"Error"`},
		"the back-off shows soon after a crash": {"crash", 0, 10 * second, `back-off 10s.*"CrashLoopBackOff".*Warning BackOff`},
		"a pull fails":                          {"missing", 0, 3 * second, `"ErrImagePull".*Failed to pull image.*Warning Failed Error: ErrImagePull`},
		"a pull backs off":                      {"missing", 0, 15 * second, `"ImagePullBackOff".*Normal BackOff.*Warning Failed Error: ImagePullBackOff`},
		"memory runs out":                       {"oom", 0, 122 * second, `"exitCode":137.*"OOMKilled".*\[\]$`},
		"a liveness probe fails":                {"unlive", 0, 16 * second, `"exitCode":0.*"Completed".*Liveness probe failed.*Normal Killing Container app failed`},
		"a stopping pod is still ready":         {"good", 10 * second, 12 * second, `"ready":true.*"phase":"Running"`},
		"a pod that ran has succeeded":          {"good", 10 * second, 13 * second, `"PodCompleted".*"Completed".*"Succeeded".*Stopping container app`},
		"a pod in a crash loop has failed":      {"crash", 12 * second, 13 * second, `"PodFailed".*"state":{"terminated":{"exitCode":1,.*"Failed"`},
		"a pod without its image has failed":    {"missing", 10 * second, 11 * second, `"exitCode":137.*"ContainerStatusUnknown".*"Failed"`},
	} {
		var p pod
		p.CreationTimestamp = metav1.Unix(1e9, 0)
		p.Spec.Containers = []container{{Name: "app", Image: "shop:2.0.0-" + c.tag}}
		if c.deleted > 0 {
			p.DeletionTimestamp, p.DeletionGracePeriodSeconds = &metav1.Time{Time: p.CreationTimestamp.Add(c.deleted + 30*second)}, new(int64(30))
		}
		status, events := p.statusAt(p.CreationTimestamp.Add(c.age))
		text, _ := json.Marshal(status)
		if got := fmt.Sprint(string(text), events); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
