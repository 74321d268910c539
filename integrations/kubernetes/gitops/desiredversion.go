package gitops

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
)

// versionOrigin is the place that was seen to name the bad version. Only that place can show that Git has changed its
// mind: Bakewatch renders no charts or overlays, so another place may be one that is overridden.
type versionOrigin struct {
	Place    string `json:"place"`
	TagCount int    `json:"tags"` // fewer means that the version has moved elsewhere
}

// lookForOtherVersion reports whether the claim's origin names another version now. It notes in the claim what it has read.
func (c *Client) lookForOtherVersion(ctx context.Context, owner *object, cl *claim) (bool, error) {
	source, err := c.findSource(ctx, owner, cl)
	current := fingerprint(owner, source.revision)
	if err == nil {
		cl.FirstFingerprint = cmp.Or(cl.FirstFingerprint, current)
	}
	if cl.Config != nil && cl.Config.HelmRelease == "" { // an upgrade only enters the history when it ends
		cl.Config.HelmRelease = helmReleaseBefore(owner, cl.Config.BadCreatedAt)
	}
	if current == cl.LastFingerprint {
		return false, err
	}
	var manifests []any
	if source.readManifests != nil {
		manifests, err = source.readManifests(ctx)
	}
	if err == nil {
		cl.LastFingerprint = current
	}
	if cl.Config != nil {
		if err != nil {
			return false, err
		}
		var isFixed bool
		isFixed, cl.IsUnclear = cl.Config.compareWithGit(append(manifests, specWithoutPause(owner)))
		return isFixed || cl.Config.HelmRelease == helmReleaseID(owner), nil
	}
	repository, badTag := splitImage(cl.BadVersion.Image)
	tagsByPlace := map[string][]string{"spec": findTags(owner.Object["spec"], repository), "source": findTags(manifests, repository), "chart": findChartVersions(owner)}
	if rendered := tagsByPlace["source"]; owner.GetKind() == kindApplication && len(rendered) > 0 && cl.BadVersion.Image != "" { // Argo CD's answer is exact
		cl.IsUnclear = false
		return !slices.Contains(rendered, badTag), nil
	}
	for _, place := range []string{"spec", "source", "chart"} { // each overrides the next
		if tags := tagsByPlace[place]; slices.Contains(tags, badTag) {
			cl.Origin, cl.IsUnclear = versionOrigin{place, len(tags)}, false
			return false, err
		} else if place == cl.Origin.Place && len(tags) >= cl.Origin.TagCount {
			return true, nil
		}
	}
	cl.IsUnclear = true
	return false, err
}

// fingerprint changes when the owner may deploy something else.
func fingerprint(owner *object, revision string) string {
	return hashText(toJSON(specWithoutPause(owner)) + revision)
}

func specWithoutPause(owner *object) map[string]any {
	spec := maps.Clone(field[map[string]any](owner.Object, "spec"))
	delete(spec, pauseField(owner)[1])
	ignored := field[[]any](spec, "ignoreDifferences")
	if last := len(ignored) - 1; last >= 0 && argocd.IsLabelRule([]byte(toJSON(ignored[last]))) { // a dry run is no change in Git
		spec["ignoreDifferences"] = ignored[:last]
		if last == 0 {
			delete(spec, "ignoreDifferences")
		}
	}
	return spec
}

// findChartVersions is for charts that are numbered like their image. Values from elsewhere may set another tag.
func findChartVersions(owner *object) []string {
	spec := owner.Object["spec"]
	version := field[string](spec, "chart", "spec", "version")
	if field[string](spec, "source", "chart") != "" {
		version = field[string](spec, "source", "targetRevision")
	}
	if !tagPattern.MatchString(version) || field[any](spec, "valuesFrom") != nil || field[any](spec, "source", "helm", "valueFiles") != nil {
		return nil
	}
	return []string{version}
}
