package undo

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// MaxRevisionBytes limits the copies of one revision's ConfigMaps, as JSON.
const MaxRevisionBytes = 256 << 10

// ConfigMap is the object of Kubernetes.
type ConfigMap struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Immutable         bool              `json:"immutable,omitempty"`
	Data              map[string]string `json:"data,omitempty"`
	BinaryData        map[string]string `json:"binaryData,omitempty"`
}

// Hash stands for the name and the content.
func (c *ConfigMap) Hash() string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", c.Name, c.Data, c.BinaryData)))
}

// Content returns data and binaryData as a JSON value.
func (c *ConfigMap) Content() map[string]any {
	content := map[string]any{}
	for field, values := range map[string]map[string]string{"data": c.Data, "binaryData": c.BinaryData} {
		part := map[string]any{}
		for key, value := range values {
			part[key] = value
		}
		content[field] = part
	}
	return content
}

// ListChangedKeys returns the keys that differ, or that only one of the two has.
func (c *ConfigMap) ListChangedKeys(other *ConfigMap) (keys []string) {
	for _, pair := range [][2]map[string]string{{c.Data, other.Data}, {other.Data, c.Data}, {c.BinaryData, other.BinaryData}, {other.BinaryData, c.BinaryData}} {
		for key, value := range pair[0] {
			if otherValue, has := pair[1][key]; !has || value != otherValue {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// copyToCreate keeps labels and annotations, by which deployers know their objects. An owner that is gone would get it deleted.
func (c *ConfigMap) copyToCreate() *ConfigMap {
	kept := *c
	kept.ObjectMeta = metav1.ObjectMeta{Name: c.Name, Labels: c.Labels, Annotations: maps.Clone(c.Annotations), ManagedFields: c.ManagedFields}
	return &kept
}

func (c *ConfigMap) size() int {
	text, _ := json.Marshal(c)
	return len(text)
}

// ListTooLarge returns the names of those ConfigMaps of a revision that get no copy. The largest go first.
func ListTooLarge(all []*ConfigMap) (names []string) {
	total := 0
	for _, c := range slices.SortedStableFunc(slices.Values(all), func(a, b *ConfigMap) int { return a.size() - b.size() }) {
		if total += c.size(); total > MaxRevisionBytes {
			names = append(names, c.Name)
		}
	}
	return names
}

// RestoredAnnotation names the last rollback that has written an object.
const RestoredAnnotation = "bakewatch.dev/restored-for"

// findEdit says who has changed the content, and when. It is zero if that is unknown, or if several have.
func (c *ConfigMap) findEdit(before *ConfigMap, now time.Time) write {
	if before == nil {
		return write{}
	}
	if mark := c.Annotations[RestoredAnnotation]; mark != "" && mark != before.Annotations[RestoredAnnotation] {
		return write{workload.FieldManager, cmp.Or(c.findWrite(before, now).At, now)} // its fields may have been handed back
	}
	return c.findWrite(before, now)
}

// findWrite goes by the field managers.
func (c *ConfigMap) findWrite(before *ConfigMap, now time.Time) write {
	keys := c.ListChangedKeys(before)
	editors := slices.DeleteFunc(parseOwners(c.ManagedFields), func(o owner) bool {
		return !slices.ContainsFunc(keys, func(key string) bool { return o.ownsPartOf("data", key) || o.ownsPartOf("binaryData", key) })
	})
	if len(editors) == 1 {
		return write{editors[0].Manager, editors[0].wroteAt()}
	}
	// Keys were only removed. An apply leaves its time then, but an update leaves no trace.
	heirs := listHeirs(slices.Concat(c.ManagedFields, before.ManagedFields))
	switch {
	case len(editors) > 1 || len(heirs) == 0:
		return write{}
	case heirs[0].applies():
		return write{heirs[0].Manager, heirs[0].wroteAt()}
	}
	return write{heirs[0].Manager, now}
}
