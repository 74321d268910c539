# configs/kubernetes has the same rights, and says what each is for.
workloads:
  - {apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [get, patch, list, watch]}
  - {apiGroups: [argoproj.io], resources: [rollouts], verbs: [get, patch, list, watch]}
  - {apiGroups: [argoproj.io], resources: [rollouts/status], verbs: [patch]}
  - {apiGroups: [flagger.app], resources: [canaries], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [replicasets, controllerrevisions], verbs: [list, watch, patch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get, watch, create, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch, delete]}
  - {apiGroups: [""], resources: [events], verbs: [list, watch, create]}
  - {apiGroups: [batch], resources: [cronjobs, jobs], verbs: [list]}
logs:
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
control:
  - {apiGroups: [batch], resources: [jobs], verbs: [create, delete]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [create, delete]}
  - {apiGroups: [""], resources: [services, persistentvolumeclaims], verbs: [list]}
gitops:
  - {apiGroups: [argoproj.io], resources: [applications], verbs: [get, list, patch]}
  - {apiGroups: [argoproj.io], resources: [applicationsets], verbs: [get]}
  - {apiGroups: [kustomize.toolkit.fluxcd.io], resources: [kustomizations], verbs: [get, patch]}
  - {apiGroups: [helm.toolkit.fluxcd.io], resources: [helmreleases], verbs: [get, patch]}
  - {apiGroups: [kustomize.toolkit.fluxcd.io, helm.toolkit.fluxcd.io], resources: [kustomizations, helmreleases], verbs: [list]}
  - {apiGroups: [source.toolkit.fluxcd.io], resources: [gitrepositories, ocirepositories, buckets], verbs: [get]}
helm:
  - {apiGroups: [""], resources: [secrets], verbs: [update]}
  - {apiGroups: [""], resources: [secrets, configmaps, services, serviceaccounts, persistentvolumeclaims, pods], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [batch], resources: [cronjobs, jobs], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [get, create, patch, delete]}
  - {apiGroups: [argoproj.io], resources: [rollouts, analysistemplates], verbs: [get, create, patch, delete]}
  - {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [get, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, create, patch, delete]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses, networkpolicies], verbs: [get, create, patch, delete]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [httproutes, grpcroutes], verbs: [get, create, patch, delete]}
  - {apiGroups: [monitoring.coreos.com], resources: [servicemonitors, podmonitors, prometheusrules], verbs: [get, create, patch, delete]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: [get, patch]}
nodes:
  - {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
active-pod:
  - {apiGroups: [""], resources: [pods], verbs: [patch]}
