package argotest

import (
	"fmt"
	"testing"
)

// setDefinition has the subresource that the controller writes to.
const setDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: applicationsets.argoproj.io}
spec:
  group: argoproj.io
  scope: Namespaced
  names: {kind: ApplicationSet, plural: applicationsets}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}`

// StartSetController adds the controller of ApplicationSets. Call it after Start.
func StartSetController(t *testing.T, cluster Cluster, kubeconfig string) {
	t.Helper()
	cluster.Apply(t, "argocd", setDefinition)
	cluster.Kubectl(t, "wait", "--for=condition=Established", "--timeout=5m", "crd/applicationsets.argoproj.io")
	run(t, kubeconfig, "argocd-applicationset-controller",
		"argocd --namespace argocd --metrics-addr 127.0.0.1:7001 --probe-addr 127.0.0.1:7002 --webhook-addr 127.0.0.1:7003 --enable-scm-providers=false")
}

// JoinSet hands the Application to an ApplicationSet with the settings that Bakewatch asks for.
// Without /spec/ignoreDifferences, its controller races a dry run, and people may be asked about labels.
func (a *Application) JoinSet() {
	a.t.Helper()
	a.cluster.Apply(a.t, "argocd", fmt.Sprintf(`
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: %s}
spec:
  generators: [list: {elements: [name: %[1]s]}]
  ignoreApplicationDifferences: [jsonPointers: [/spec/syncPolicy, /spec/ignoreDifferences]]
  preservedFields: {annotations: [bakewatch.dev/hold]}
  template: {metadata: {name: "{{name}}"}, spec: %s}`, a.name, a.Kubectl("get", "--output=jsonpath={.spec}")))
	a.Await("{.metadata.ownerReferences}", "ApplicationSet")
}
