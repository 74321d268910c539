package gitops

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// HoldAnnotation marks an owner that Bakewatch has paused.
const HoldAnnotation = "bakewatch.dev/hold"

// releasedMark in HoldAnnotation is how a person ends a hold. Removing the annotation would look like its loss.
const releasedMark = "released"

// hold is the value of HoldAnnotation.
type hold struct {
	ValueToRestore any              `json:"restore"`   // of the pauseField; nil: it wasn't set
	Claims         map[string]claim `json:"rollbacks"` // by the rollback's key
}

// claim is one rollback's need for a hold.
type claim struct {
	Workload      string           `json:"workload"`
	BadVersion    workload.Version `json:"version"`
	Since         time.Time        `json:"since"`
	Origin        versionOrigin    `json:"origin,omitzero"`
	FirstRevision string           `json:"revision,omitempty"` // of an Application, when the hold began
	// What the owner would deploy when the hold began, and when it was last read: see fingerprint.
	FirstFingerprint string `json:"first"`
	LastFingerprint  string `json:"last,omitempty"`
	IsUnclear        bool   `json:"unclear,omitempty"` // whether Git named BadVersion at LastFingerprint

	Config    *configChanges `json:"config,omitempty"`  // nil if the release changed the image's tag
	Stopped   *string        `json:"stops,omitempty"`   // see describeStopped; nil before the first review
	IsHealthy bool           `json:"healthy,omitempty"` // see Rollback
	DryRun    dryRun         `json:"dry_run,omitzero"`
}

func pauseField(owner *object) []string {
	if owner.GetKind() == kindApplication {
		return []string{"spec", "syncPolicy", "automated"}
	}
	return []string{"spec", "suspend"}
}

// pausedValue removes an Application's `automated`, because only Argo CD 3.1 and later know its `enabled`.
func pausedValue(owner *object) any {
	if owner.GetKind() == kindApplication {
		return nil
	}
	return true
}

func isPaused(owner *object) bool {
	value := field[any](owner.Object, pauseField(owner)...)
	return value == pausedValue(owner) || field[any](value, "enabled") == false
}

// readHold also reports whether the hold is intact: no one has set the pauseField since.
func readHold(owner *object) (h hold, isIntact bool) {
	return parseHold(owner, owner.GetAnnotations()[HoldAnnotation])
}

func parseHold(owner *object, annotation string) (h hold, isIntact bool) {
	err := json.Unmarshal([]byte(annotation), &h)
	if err != nil || len(h.Claims) == 0 {
		return hold{}, false
	}
	isSetByOthers := slices.ContainsFunc(fieldManagers(owner, pauseField(owner)...), func(m string) bool { return m != workload.FieldManager })
	return h, field[any](owner.Object, pauseField(owner)...) == pausedValue(owner) && !isSetByOthers
}

type mergePatch = map[string]any

func newAnnotationPatch(value any) mergePatch {
	return mergePatch{"metadata": mergePatch{"annotations": mergePatch{HoldAnnotation: value}}}
}

// toPatch pauses the owner, or resumes it if no claim is left.
func (h hold) toPatch(owner *object) mergePatch {
	patch, value := newAnnotationPatch(toJSON(h)), pausedValue(owner)
	if len(h.Claims) == 0 {
		patch, value = newAnnotationPatch(nil), h.ValueToRestore
		if hasMisleadingLastSync(owner) {
			patch["status"] = mergePatch{"operationState": nil}
		}
	}
	_ = unstructured.SetNestedField(patch, value, pauseField(owner)...) // the path is new
	return patch
}

// update patches the owner as it was read, and starts over if it has changed. A nil patch only puts a lost annotation back.
func (c *Client) update(ctx context.Context, ref Ref, newPatch func(owner *object) mergePatch, dryRun ...string) error {
	for attemptsLeft := 10; ; attemptsLeft-- {
		owner, isLost, err := c.getOwner(ctx, ref)
		if err != nil {
			return err
		}
		patch := newPatch(owner)
		if patch == nil && isLost {
			patch = newAnnotationPatch(owner.GetAnnotations()[HoldAnnotation])
		}
		if patch == nil {
			return nil
		}
		_ = unstructured.SetNestedField(patch, owner.GetResourceVersion(), "metadata", "resourceVersion")
		options := metav1.PatchOptions{FieldManager: workload.FieldManager, DryRun: dryRun}
		_, _, err = c.withCopy(ctx, ref, func() (*object, error) {
			return c.resource(ref, owner.GroupVersionKind().Version).Patch(ctx, ref.Name, types.MergePatchType, []byte(toJSON(patch)), options)
		})
		if !apierrors.IsConflict(err) || attemptsLeft == 0 {
			return err
		}
	}
}

// CheckMayHold returns an error if the right to hold the owner is missing. It changes nothing.
func (c *Client) CheckMayHold(ctx context.Context, ref Ref) error {
	return c.update(ctx, ref, func(*object) mergePatch { return mergePatch{} }, metav1.DryRunAll)
}

// firstReadTimeout is how long a rollback waits to learn where Git names the bad version. Reviews try again.
const firstReadTimeout = 2 * time.Second

// Hold pauses the owner of a workload for the rollback with this key. It may be repeated. If a person has paused the
// owner, it changes nothing.
func (c *Client) Hold(ctx context.Context, ref Ref, key string, w workload.Workload, bad workload.Version) error {
	return c.HoldForRollback(ctx, ref, key, Rollback{Workload: w, Bad: bad})
}

// Rollback says what a hold is for.
type Rollback struct {
	Workload       workload.Workload // with the bad template
	Bad, Target    workload.Version
	TargetTemplate workload.Template
	BadCreatedAt   time.Time // of the bad revision; zero if it is unknown
	// The data of each template's ConfigMaps by their names, as far as it is known.
	BadConfigMaps, TargetConfigMaps map[string]map[string]string
	RestoredConfigMaps              []string // whose edit the rollback undoes
	// IsHealthy means that the workload only goes back with its release. Its version may stay in Git.
	IsHealthy bool
}

// findConfigChanges returns nil if the image's tag tells the two versions apart.
func (r Rollback) findConfigChanges() *configChanges {
	_, badTag := splitImage(r.Bad.Image)
	if _, tag := splitImage(r.Target.Image); r.TargetTemplate == nil || tag != badTag {
		return nil
	}
	objects := slices.Concat([]string{r.Workload.GetName()}, slices.Collect(maps.Keys(r.BadConfigMaps)), slices.Collect(maps.Keys(r.TargetConfigMaps)))
	slices.Sort(objects)
	return &configChanges{
		Objects: slices.Compact(objects), Restored: r.RestoredConfigMaps, BadCreatedAt: r.BadCreatedAt,
		Changes: findChanges(liveSettings(r.Workload.Template(), r.BadConfigMaps), liveSettings(r.TargetTemplate, r.TargetConfigMaps)),
	}
}

// covers reports whether the rollback needs no further claim.
func (h hold) covers(key string, r Rollback) bool {
	for claimedKey, cl := range h.Claims {
		if claimedKey == key || r.IsHealthy || !cl.IsHealthy && cl.Workload == r.Workload.String() && cl.BadVersion == r.Bad {
			return true
		}
	}
	return false
}

// HoldForRollback is like Hold, and also sees Git take back a change of the configuration.
func (c *Client) HoldForRollback(ctx context.Context, ref Ref, key string, r Rollback) error {
	reading, cancel := context.WithTimeout(ctx, firstReadTimeout)
	defer cancel()
	return c.update(ctx, ref, func(owner *object) mergePatch {
		h, isIntact := readHold(owner)
		if isIntact && h.covers(key, r) || !isIntact && isPaused(owner) {
			return nil
		}
		if !isIntact {
			h = hold{ValueToRestore: field[any](owner.Object, pauseField(owner)...), Claims: map[string]claim{}}
		}
		added := claim{
			Workload: r.Workload.String(), BadVersion: r.Bad, IsHealthy: r.IsHealthy, Config: r.findConfigChanges(),
			FirstRevision: comparedRevision(owner), Since: time.Now().UTC().Truncate(time.Second),
		}
		if namesOther, _ := c.lookForOtherVersion(reading, owner, &added); namesOther {
			added.LastFingerprint = "" // the first review finds it again
		}
		if !r.IsHealthy { // a healthy part only holds until the failing one does
			maps.DeleteFunc(h.Claims, func(_ string, cl claim) bool { return cl.IsHealthy })
		}
		h.Claims[key] = added
		return h.toPatch(owner)
	})
}

// Release undoes Hold.
func (c *Client) Release(ctx context.Context, ref Ref, key string) error {
	return c.update(ctx, ref, func(owner *object) mergePatch {
		h, isIntact := readHold(owner)
		if _, isClaimed := h.Claims[key]; !isIntact || !isClaimed {
			return nil
		}
		delete(h.Claims, key)
		return h.toPatch(owner)
	})
}
