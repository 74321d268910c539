//go:build long && linux

package realnode

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// outcomePatience is the deadline for a rollback or a pass. The slowest takes about four minutes.
const outcomePatience = 4 * testkit.Patience

func (c *cluster) waitForMessage(t *testing.T, workload, topic string, limit time.Duration) (found actions.Message) {
	t.Helper()
	testkit.Poll(t, time.Second, limit, "a message with the topic "+topic, func() bool {
		messages := c.listMessages(workload)
		i := slices.IndexFunc(messages, func(m actions.Message) bool { return m.Topic == topic })
		if i >= 0 {
			found = messages[i]
		}
		return i >= 0
	})
	return found
}

// expectEvent waits for one of the workload's Events.
func (c *cluster) expectEvent(t *testing.T, workload, reason string) {
	t.Helper()
	command := c.guide.findCommand(t, "kubectl events", "checkout", workload, " --watch", "")
	testkit.Poll(t, 2*time.Second, testkit.Patience, "an Event "+reason, func() bool {
		return regexp.MustCompile(`\s` + reason + `\s`).MatchString(c.run(t, command))
	})
}

// expectRollback returns the message that announced it.
func (c *cluster) expectRollback(t *testing.T, r release) actions.Message {
	t.Helper()
	c.waitForMessage(t, r.workload, "opened", testkit.Patience)
	decided := c.waitForMessage(t, r.workload, "decided", outcomePatience)
	c.expectEvent(t, r.workload, "RolledBack")
	c.run(t, "kubectl rollout status --namespace shop --timeout 3m deployment/"+r.workload)
	back := time.Since(r.at)
	if spec := c.readSpec(t, r.workload); spec != r.before {
		t.Errorf("the pod template and the ConfigMap are\n%s\nwant\n%s", spec, r.before)
	}
	c.expectGoodAnswers(t, r.workload)
	t.Logf("the rollback began %s after the release, and the pods were back after %s; pages: %d",
		decided.At.Sub(r.at).Round(time.Second), back.Round(time.Second), c.countPages(r.workload))
	return decided
}

// expectGoodAnswers finds pods that still run with a bad ConfigMap. They would hardly answer 100 requests in a row.
func (c *cluster) expectGoodAnswers(t *testing.T, workload string) {
	t.Helper()
	address := c.run(t, "kubectl get --namespace shop --output 'jsonpath={.spec.clusterIP}' service/"+workload)
	testkit.Poll(t, 5*time.Second, testkit.Patience, "the Service answers all requests", func() bool {
		_, err := c.try("curl --fail --fail-early --parallel --parallel-immediate --max-time 10 --header 'Connection: close' 'http://" + address + "/?[1-100]'")
		return err == nil
	})
}

func (c *cluster) expectMessages(t *testing.T, s story) {
	t.Helper()
	messages := c.listMessages(s.workload)
	expectNoMatch(t, "the messages", joinMessages(messages), newValue+`|container_memory_failures_total|prober_probe_total`)
	pages := slices.DeleteFunc(messages, func(m actions.Message) bool { return m.Audience != actions.AudiencePage })
	expectMatch(t, "the pages", joinMessages(pages), s.page)
}

func (c *cluster) expectRealPodsInQueries(t *testing.T, s story, watch string) {
	t.Helper()
	page := c.readDashboard(t, "/watches/"+watch)
	expectNoMatch(t, "the watch's page", page, `pod[=!]~"(\.\*|2\\)`)
	expectMatch(t, "the watch's page", page, `pod=~"`+s.workload)
}

func (c *cluster) expectLogLine(t *testing.T, s story, watch string) {
	t.Helper()
	testkit.Poll(t, 2*time.Second, testkit.Patience, "the bad version's pods are gone", func() bool {
		return c.run(t, "kubectl get pods --namespace shop --output 'jsonpath={..spec..image}' --selector app="+s.workload+" | grep -c 2.4.0 || true") == "0"
	})
	expectMatch(t, "the watch's page", c.readDashboard(t, "/watches/"+watch+"?lines"), s.logLine)
}

func expectMatch(t *testing.T, what, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("want %s in %s:\n%s", pattern, what, text)
	}
}

func expectNoMatch(t *testing.T, what, text, pattern string) {
	t.Helper()
	if line := regexp.MustCompile(`.*(` + pattern + `).*`).FindString(text); line != "" {
		t.Errorf("want no %s in %s:\n%s", pattern, what, line)
	}
}
