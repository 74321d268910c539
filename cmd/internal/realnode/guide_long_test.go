//go:build long && linux

package realnode

import (
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

const repositoryRoot = "../../.."

// addedValues are all that the test adds to the guide's. The default budget would ask before the fourth rollback.
const addedValues = `
secrets: [test]
config: |
  budget.all                = "10 in 1h"
  workloads.default.may_set = ["bake"]
  logs.pods.channels        = ["inbox", "pager"]
  notify                    = { chat = ["inbox"], page = ["inbox", "pager"] }

  [channel.inbox]
  use         = "webhook"
  url         = "https://` + serverAddress + `/messages"
  tls.ca_file = "../secrets/test/ca.crt"

  [channel.pager]
  use              = "pagerduty"
  url              = "https://` + serverAddress + `/v2/enqueue"
  tls.ca_file      = "../secrets/test/ca.crt"
  routing_key_file = "../secrets/test/key"
`

// guide is docs/kubernetes.md, with the release in dist/ that it installs.
type guide struct {
	manual.Page
	dist, version string
}

func readGuide(t *testing.T) guide {
	t.Helper()
	dist, err := filepath.Abs(repositoryRoot + "/dist")
	testkit.StopOn(t, err)
	images, _ := filepath.Glob(dist + "/bakewatch_*_image.oci.tar")
	if len(images) != 1 {
		t.Skip("it needs a release in dist/, which make test-node builds")
	}
	text, err := os.ReadFile(repositoryRoot + "/docs/kubernetes.md")
	testkit.StopOn(t, err)
	return guide{manual.ParsePage("docs/kubernetes.md", string(text)), dist, strings.Split(filepath.Base(images[0]), "_")[1]}
}

// findCommand returns the first command that begins with the words. Replacements are pairs of the guide's words and the test's.
func (g guide) findCommand(t *testing.T, words string, replacements ...string) string {
	t.Helper()
	for _, block := range g.Blocks {
		for command := range strings.Lines(strings.ReplaceAll(block.Text, "\\\n", "")) {
			if block.Info == "sh" && strings.HasPrefix(command, words) {
				return "VERSION=" + g.version + "; " + strings.NewReplacer(replacements...).Replace(strings.TrimSpace(command))
			}
		}
	}
	t.Fatalf("%s has no command %s", g.Path, words)
	return ""
}

func (g guide) findValues(t *testing.T) string {
	t.Helper()
	for _, block := range g.Blocks {
		if block.Info == "yaml values" {
			return regexp.MustCompile(`(?m)^prometheus: \S+`).ReplaceAllString(block.Text, "prometheus: "+prometheusURL)
		}
	}
	t.Fatalf("%s has no values", g.Path)
	return ""
}

func (c *cluster) installChart(t *testing.T) {
	t.Helper()
	testkit.StopOn(t, os.Symlink(c.guide.dist, c.folder+"/dist"))
	testkit.WriteFile(t, c.folder+"/values.yaml", c.guide.findValues(t)+addedValues)
	c.run(t, `kubectl create namespace bakewatch
		kubectl create secret generic test --namespace bakewatch --from-file ca.crt --from-literal key=`+pagerdutytest.RoutingKey)
	c.run(t, c.guide.findCommand(t, "skopeo copy"))
	expectMatch(t, "Helm's notes", c.run(t, c.guide.findCommand(t, "helm install")), `Bakewatch watches every rollout in shop\.`)
	testkit.Poll(t, time.Second, testkit.Patience, "the daemon follows rollouts", func() bool {
		return strings.Contains(c.readDaemonLog(t), "following rollouts")
	})
	c.start(t, c.guide.findCommand(t, "kubectl port-forward"))
}

func (c *cluster) readDaemonLog(t *testing.T) string {
	t.Helper()
	return c.run(t, "kubectl logs deployment/bakewatch --namespace bakewatch")
}

// readDashboard returns the text of a page, as the admin sees it.
func (c *cluster) readDashboard(t *testing.T, path string) string {
	t.Helper()
	password := c.guide.findCommand(t, "kubectl get secret")
	page := c.run(t, `curl --fail --silent --show-error --user "admin:$(`+password+`)" "http://localhost:9595`+path+`"`)
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, " "))), " ")
}
