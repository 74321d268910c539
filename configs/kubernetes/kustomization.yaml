# Bakewatch with a standby. docs/reference/kustomize.md says how to use it from your own kustomization.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: bakewatch
resources: [deployment.yaml, networkpolicy.yaml, service.yaml, serviceaccount.yaml, servicemonitor.yaml, role.yaml, role-nodes.yaml]
patches:                       # as a ClusterRole it can be bound in any namespace; until then it grants nothing
  - target: {kind: Role, name: bakewatch}
    patch: "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: bakewatch}}"
    options: {allowKindChange: true}
configMapGenerator:
  - name: bakewatch            # a change restarts the pods, one after the other
    files: [bakewatch.toml]
  - name: bakewatch-plans      # a change is reloaded
    options: {disableNameSuffixHash: true}
