# The extra rights for control = true in a rollback. Apply this file in each namespace where an old pod may be started:
#
#   kubectl apply --namespace shop --filename role-control.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: bakewatch-control
rules:
  - {apiGroups: [batch], resources: [jobs], verbs: [create, delete]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [create, delete]}
  - {apiGroups: [""], resources: [services, persistentvolumeclaims], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: bakewatch-control
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: bakewatch-control}
subjects:
  - {kind: ServiceAccount, name: bakewatch, namespace: bakewatch}
