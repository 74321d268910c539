package edits

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestAnObstacleNamesTheRestartThatFitsTheKind(t *testing.T) {
	for kind, want := range map[string]string{
		"Deployment": "`kubectl rollout restart deployment/web --namespace shop`",
		"Rollout":    "`kubectl argo rollouts restart web --namespace shop`",
	} {
		got := DescribeObstacle(workload.ID{Kind: kind, Namespace: "shop", Name: "web"}, "settings", "it is immutable")
		if !strings.HasSuffix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
