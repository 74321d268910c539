// Package flagger reads a Canary of Flagger, its target, and the copy of that which serves users: the primary. It never writes.
package flagger

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/davecgh/go-spew/spew"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/rand"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// Kind lets an informer list Canaries.
var Kind = workload.Kind{Name: "Canary", Resource: schema.GroupVersionResource{Group: "flagger.app", Version: "v1beta1", Resource: "canaries"}}

// Canary has the fields that Bakewatch reads.
type Canary struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		Analysis struct {
			Iterations, MaxWeight int
			StepWeights           []int
			Webhooks              []webhook
		}
	}
	Status struct {
		Phase, LastAppliedSpec   string
		TrackedConfigs           *map[string]string
		CanaryWeight, Iterations int
		Conditions               []metav1.Condition
	}
}

type webhook struct{ Type, URL string }

const waitingPromotion = "WaitingPromotion"

// IsAnalyzing reports whether the target's pods run on trial.
func (c Canary) IsAnalyzing() bool {
	return c.Status.Phase == "Progressing" || c.Status.Phase == waitingPromotion
}

// IsPromoted reports whether the status is about what was last copied to the primary.
func (c Canary) IsPromoted() bool {
	return slices.Contains([]string{"Initialized", "Promoting", "Finalising", "Succeeded"}, c.Status.Phase) //nolint:misspell // Flagger's spelling
}

// HasRollbackHook reports whether Flagger asks Bakewatch whether to abort.
func (c Canary) HasRollbackHook() bool {
	return slices.ContainsFunc(c.Spec.Analysis.Webhooks, func(h webhook) bool { return h.Type == "rollback" && strings.Contains(h.URL, "gate=roll-back") })
}

// StartedAt is when the analysis began. A retry changes it, but a new revision in mid-analysis doesn't.
func (c Canary) StartedAt() time.Time {
	if len(c.Status.Conditions) == 0 {
		return time.Time{}
	}
	return c.Status.Conditions[0].LastTransitionTime.UTC()
}

// Stage returns "" until the target gets traffic, and 0 for an analysis without weights.
func (c Canary) Stage() (name string, weight int) {
	analysis, isWaiting := c.Spec.Analysis, c.Status.Phase == waitingPromotion
	switch weight = c.Status.CanaryWeight; {
	case c.Status.Iterations > 0, isWaiting && analysis.Iterations > 0:
		return "preview", 0
	case isWaiting && len(analysis.StepWeights) > 0: // the status says 0 then, but the traffic stays
		weight = analysis.StepWeights[len(analysis.StepWeights)-1]
	case isWaiting:
		weight = cmp.Or(analysis.MaxWeight, 100)
	case weight == 0:
		return "", 0
	}
	return fmt.Sprint(weight, "%"), weight
}

// Checksum is that of Flagger's webhooks. The status lacks it, so it is computed as Flagger does.
func (c Canary) Checksum() string {
	hash := fnv.New32a()
	_, _ = (&spew.ConfigState{SortKeys: true}).Fprintf(hash, "%#v", struct {
		TrackedConfigs  *map[string]string
		LastAppliedSpec string
	}{c.Status.TrackedConfigs, c.Status.LastAppliedSpec})
	return rand.SafeEncodeString(fmt.Sprint(hash.Sum32()))
}

// Data is a hash of Flagger's hashes of the target's ConfigMaps and Secrets, or "" if it has none.
func (c Canary) Data() string {
	if c.Status.TrackedConfigs == nil || len(*c.Status.TrackedConfigs) == 0 {
		return ""
	}
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, *c.Status.TrackedConfigs)))
}

// DataWith is what Data would be if a ConfigMap had this content.
func (c Canary) DataWith(configMap string, content map[string]string) string {
	text, _ := json.Marshal(content) // strings always can
	tracked := map[string]string{}
	maps.Copy(tracked, *cmp.Or(c.Status.TrackedConfigs, &tracked))
	tracked["configmap/"+configMap], c.Status.TrackedConfigs = fmt.Sprintf("%.8x", sha256.Sum256(text)), &tracked
	return c.Data()
}

// WithData returns a name such as 2.3.9+config.data-5d41402a, for a template that comes again with other data.
func WithData(name, data string) string {
	version, configuration := rules.SplitConfiguration(name)
	return rules.NameConfiguration(version, strings.TrimPrefix(configuration+".data-"+cmp.Or(data, "none"), "."))
}

var dataSuffix = regexp.MustCompile(`(\+config\.\w+)\.data-\w+$|\+config\.data-\w+$`)

// WithoutData returns the name of a version's template.
func WithoutData(name string) string { return dataSuffix.ReplaceAllString(name, "$1") }
