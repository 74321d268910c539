//go:build long && linux

package realnode

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// story is a workload that runs 2.3.9, and its release.
type story struct {
	workload string
	fault    string // of the image 2.4.0, for testdata/shop
	release  string // a script. Without it or Helm, the release is the guide's kubectl set image
	usesHelm bool   // the release is the guide's helm upgrade, which sets PAYMENTS_HOST to newValue
	turn     int    // its release waits for so many turns
	page     string // a pattern for its pages
	logLine  string // what the dashboard must keep of the pods' logs
}

// newValue is what a release sets a variable or a key to. It could be a secret, so no message may have it.
const newValue = "hunter-moon"

// turnLength is over 30s, because releases that go out closer together and fail in the same way share one page.
const turnLength = 40 * time.Second

// release is a story that has begun.
type release struct {
	story
	at     time.Time
	before string // the pod template and the ConfigMap
}

func (c *cluster) startRelease(t *testing.T, s story) release {
	t.Helper()
	due := time.Now().Add(time.Duration(s.turn) * turnLength)
	testkit.ExpectWithin(t, outcomePatience, "it is this story's turn", func() bool { return time.Now().After(due) })
	script := s.release
	switch {
	case s.usesHelm:
		script = c.guide.findCommand(t, "helm upgrade store", "store", s.workload, "tag=2.4.0", "checksum=true,payments="+newValue)
	case script == "":
		script = c.guide.findCommand(t, "kubectl set image", "checkout", s.workload)
	}
	before := c.readSpec(t, s.workload)
	r := release{s, time.Now(), before}
	t.Cleanup(func() {
		if t.Failed() || c.countPages(s.workload) > 1 {
			t.Logf("released at %s:\n%s", r.at.UTC().Format(time.TimeOnly), joinMessages(c.listMessages(s.workload)))
		}
	})
	c.run(t, script)
	return r
}

// readSpec leaves out the time of a restart, which a rollback may set.
func (c *cluster) readSpec(t *testing.T, workload string) string {
	t.Helper()
	return c.run(t, fmt.Sprintf(`kubectl get deployment/%s configmap/%[1]s --namespace shop \
		--output 'jsonpath={.items[0].spec.template.spec} {.items[0].spec.template.metadata.annotations.checksum/settings} {.items[1].data}'`, workload))
}
