package rollouts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

const (
	ownDomain = "bakewatch.dev"
	// maxUnknownAnnotations bounds what is stored. One is enough to hold rollbacks back.
	maxUnknownAnnotations = 5
)

var (
	// annotationsOfUsers are what people may write after the domain.
	annotationsOfUsers = []string{"watch", "template", "reversible", "release", "plan", "deployed-by", "version-from"}
	// annotationsOfBakewatch are written by rollbacks and controls, and may be copied from there.
	annotationsOfBakewatch = []string{"rollback-key", "rollback-reason", "rollback-template", "helm-rollback", "hold", "restored-for", "control-of", "control-template"}
)

// readAnnotations prefers the workload's own to those of its pods.
func readAnnotations(w workload.Workload) map[string]string {
	all, _, _ := unstructured.NestedStringMap(w.Template(), "metadata", "annotations")
	if all == nil {
		all = map[string]string{}
	}
	for name, value := range w.GetAnnotations() {
		all[name] = cmp.Or(value, all[name])
	}
	return all
}

func toPlanAnnotations(all map[string]string) (a planorigin.Annotations) {
	text := all[planorigin.Annotation]
	a.Plan = strings.Clone(text[:min(len(text), planorigin.MaxAnnotationBytes+1)])
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if meant, resembles := resembleOwnAnnotation(name); resembles && len(a.Unknown) < maxUnknownAnnotations {
			a.Unknown = append(a.Unknown, planorigin.Unknown{Name: fmt.Sprintf("%.128s", name), Meant: meant})
		}
	}
	return a
}

// resembleOwnAnnotation is false for those that mean something, and for other tools' such as kubewatch.io/watch.
func resembleOwnAnnotation(key string) (meant string, resembles bool) {
	domain, name, hasDomain := strings.Cut(key, "/")
	if !hasDomain {
		domain, name = splitAfterOwnName(key)
	}
	isKnown := slices.Contains(annotationsOfUsers, name) || slices.Contains(annotationsOfBakewatch, name)
	meansSomething := isKnown && key == ownDomain+"/"+name
	if meansSomething || domain == "" {
		return "", false
	}
	words := strings.Split(strings.ToLower(domain), ".")
	hasOwnName := strings.ReplaceAll(words[0], "-", "") == "bakewatch"
	if !hasOwnName && userfile.FindSimilarWord(domain, []string{ownDomain}) == "" {
		return "", false
	}
	if similar := userfile.FindSimilarWord(name, annotationsOfUsers); similar != "" {
		return ownDomain + "/" + similar, true
	}
	return "", hasOwnName && hasDomain && len(words) <= 2 // bakewatch.example.com is a company's own
}

// splitAfterOwnName is for a key without its slash, such as bakewatch.dev.reversible. The domain is "" for any other.
func splitAfterOwnName(key string) (domain, name string) {
	for _, prefix := range []string{ownDomain, "bakewatch"} {
		if rest, hasPrefix := strings.CutPrefix(strings.ToLower(key), prefix); hasPrefix {
			return prefix, strings.TrimLeft(rest, "._-")
		}
	}
	return "", ""
}
