package undo

import "github.com/bakewatch/bakewatch/integrations/kubernetes/workload"

// Need is an object in the pod's namespace that a pod reads when it starts.
type Need struct{ Kind, Name string }

// kindsByReference has the fields of a pod that name one. A plain "name" comes with its parent's key.
var kindsByReference = map[string]string{
	"configMap.name": "ConfigMap", "configMapRef.name": "ConfigMap", "configMapKeyRef.name": "ConfigMap",
	"secret.name": "Secret", "secretRef.name": "Secret", "secretKeyRef.name": "Secret", "imagePullSecrets.name": "Secret", "secretName": "Secret",
	"serviceAccountName": "ServiceAccount", "claimName": "PersistentVolumeClaim",
}

// ListNeeds returns what the template's pods refer to.
func ListNeeds(t workload.Template) map[Need]bool {
	needs := map[Need]bool{}
	var visit func(key string, value any)
	visit = func(key string, value any) {
		switch value := value.(type) {
		case string:
			if kind := kindsByReference[key]; kind != "" {
				needs[Need{kind, value}] = true
			}
		case []any:
			for _, item := range value {
				visit(key, item)
			}
		case map[string]any:
			for name, child := range value {
				if name == "name" {
					name = key + ".name"
				}
				visit(name, child)
			}
		}
	}
	visit("spec", t["spec"])
	return needs
}
