# Tell a lost or drained node from a bad release. This is optional.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: bakewatch-nodes
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: bakewatch-nodes
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: bakewatch-nodes}
subjects:
  - {kind: ServiceAccount, name: bakewatch}
