package workload

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// Template is a pod template. It has no Go type, so that a rollback keeps the fields of newer Kubernetes versions.
type Template map[string]any

func (t Template) metadata(labelsOrAnnotations, name string) string {
	return field[string](t["metadata"], labelsOrAnnotations, name)
}

// ConfigMaps returns the ConfigMaps that the template uses, and whether its pods need each to start.
func (t Template) ConfigMaps() (isRequiredByName map[string]bool) {
	nameByReference, isOptional := map[string]string{}, map[string]bool{}
	visitValues(t["spec"], []string{"spec"}, func(path []string, value string) {
		last := len(path) - 1
		switch reference := strings.Join(path[:last], "."); {
		case last == 0 || !slices.Contains([]string{"configMap", "configMapRef", "configMapKeyRef"}, path[last-1]):
		case path[last] == "name":
			nameByReference[reference] = value
		case path[last] == "optional":
			isOptional[reference] = value == "true"
		}
	})
	isRequiredByName = map[string]bool{}
	for reference, name := range nameByReference {
		isRequiredByName[name] = isRequiredByName[name] || !isOptional[reference]
	}
	return isRequiredByName
}

// FlaggerStopSelector is the node selector with which Flagger scales a DaemonSet to zero.
const FlaggerStopSelector = "flagger.app/scale-to-zero"

// The API server fills in defaults in a ReplicaSet, but not in an Argo Rollout. Both must have the same hash.
var (
	unhashedFields = []string{"kubectl.kubernetes.io/restartedAt", "imagePullPolicy", "serviceAccount", FlaggerStopSelector}
	defaultValues  = map[string]string{
		"dnsPolicy": "ClusterFirst", "restartPolicy": "Always", "schedulerName": "default-scheduler", "terminationGracePeriodSeconds": "30",
		"terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File", "protocol": "TCP", "scheme": "HTTP", "path": "/",
		"timeoutSeconds": "1", "periodSeconds": "10", "successThreshold": "1", "failureThreshold": "3", "initialDelaySeconds": "0",
		"apiVersion": "v1", "defaultMode": "420", "divisor": "0", "expirationSeconds": "3600", "readOnly": "false", "hostNetwork": "false",
		"hostPID": "false", "hostIPC": "false", "hostPort": "0", "stdin": "false", "stdinOnce": "false", "tty": "false",
	}
)

// hash is part of names in journals, so it must stay the same in later releases.
func (t Template) hash() string { return t.hashWithout(func([]string) bool { return false }) }

// HashSubstance is the same for templates that differ only in resources, or in the names of Secrets.
func (t Template) HashSubstance() string {
	return t.hashWithout(func(path []string) bool { return adjustableField.MatchString(strings.Join(path, "/")) })
}

var adjustableField = regexp.MustCompile(`^spec/(.*/)?(resources/(limits|requests)/.*|secretName|(secret|\w*[sS]ecret(Key)?Ref|imagePullSecrets/\d+)/name)$`)

func (t Template) hashWithout(isLeftOut func(path []string) bool) string {
	var lines []string
	visitValues(map[string]any(t), nil, func(path []string, value string) {
		if slices.Contains(path, "resources") || slices.Contains(path, "emptyDir") {
			if quantity, err := resource.ParseQuantity(value); err == nil {
				value = quantity.String()
			}
		}
		if name := path[len(path)-1]; value != "" && value != defaultValues[name] && !slices.Contains(unhashedFields, name) && !isLeftOut(path) {
			lines = append(lines, fmt.Sprintf("%q=%q", path, value))
		}
	})
	slices.Sort(lines)
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(lines, "\n"))))
}

// visitValues visits every string, number and boolean in a JSON value, in any order.
func visitValues(value any, path []string, visit func(path []string, value string)) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for name, child := range value {
			visitValues(child, append(path, name), visit)
		}
	case []any:
		for i, child := range value {
			visitValues(child, append(path, fmt.Sprint(i)), visit)
		}
	default:
		visit(path, fmt.Sprint(value))
	}
}
