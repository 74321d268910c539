package gitops

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.yaml.in/yaml/v2"
)

// maxClockSkew is between helm-controller and the API server.
const maxClockSkew = 2 * time.Second

// helmReleaseBefore returns the ID of a HelmRelease's release before the last, if the last one made the bad revision.
func helmReleaseBefore(owner *object, badCreatedAt time.Time) string {
	history := field[[]any](owner.Object, "status", "history") // newest first
	if owner.GetKind() != kindHelmRelease || len(history) < 2 {
		return ""
	}
	id := func(release any) string {
		return field[string](release, "chartVersion") + " " + field[string](release, "configDigest")
	}
	deployedAt, err := time.Parse(time.RFC3339, field[string](history[0], "lastDeployed"))
	if err != nil || deployedAt.Sub(badCreatedAt) > maxClockSkew || id(history[0]) == id(history[1]) || field[string](history[1], "status") == "failed" {
		return ""
	}
	if id(history[0]) != helmReleaseID(owner) { // the spec isn't all that counts
		return ""
	}
	return id(history[1])
}

// helmReleaseID is the chart's version and the digest of the values, as helm-controller would record them. A chart
// without a fixed version counts as unchanged.
func helmReleaseID(owner *object) string {
	spec, text := owner.Object["spec"], []byte(nil)
	if field[any](spec, "valuesFrom") != nil {
		return "unknown"
	}
	if values := field[map[string]any](spec, "values"); len(values) > 0 {
		text, _ = yaml.Marshal(sortKeys(values)) // it was read from JSON
	}
	version := cmp.Or(append(findChartVersions(owner), field[string](owner.Object, "status", "lastAttemptedRevision"))...)
	return fmt.Sprintf("%s sha256:%x", version, sha256.Sum256(text))
}

func sortKeys(value any) any {
	switch value := value.(type) {
	case map[string]any:
		sorted := yaml.MapSlice{}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			sorted = append(sorted, yaml.MapItem{Key: key, Value: sortKeys(value[key])})
		}
		return sorted
	case []any:
		items := make([]any, len(value))
		for i := range value {
			items[i] = sortKeys(value[i])
		}
		return items
	}
	return value
}
