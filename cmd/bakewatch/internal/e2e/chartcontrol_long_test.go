//go:build long

package e2e

import (
	"slices"
	"testing"
)

func TestChartGrantsAControlsRightsWithItsSwitch(t *testing.T) {
	t.Parallel()
	added := listRights(parseObjects(t, readTestFile(t, repositoryRoot+"/configs/kubernetes/role-control.yaml"), "Role"))
	for kind, values := range map[string]string{"Role": leastValues, "ClusterRole": "image: a\nclusterWide: true\n"} {
		want := append(listRights(renderChart(t, values, kind)), added...)
		slices.Sort(want)
		if got := listRights(renderChart(t, values+"rbac: {control: true}", kind)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}
