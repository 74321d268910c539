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
		for more, isGranted := range map[string]bool{"rbac: {control: true}": true, "mode: enforce": true, "mode: enforce\ncontrol: false": false} {
			if got := listRights(renderChart(t, values+more, kind)); slices.Equal(got, want) != isGranted {
				t.Errorf("%s with %s: got %q", kind, more, got)
			}
		}
	}
}
