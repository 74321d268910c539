{{- $name := include "bakewatch.name" . }}
{{- $labels := include "bakewatch.labels" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- $labels -}} }
  {{- with (.Values.serviceAccount).annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ toJson $key }}: {{ include "bakewatch.text" $value }}
    {{- end }}
  {{- end }}
{{- if .Values.rbac.create }}
{{- /* Where each role of files/rights.yaml is granted. "" is the whole cluster. */}}
{{- $places := dict "workloads" (.Values.clusterWide | ternary (list "") .Values.namespaces) "gitops" .Values.rbac.gitopsNamespaces }}
{{- if (.Values.helm).rollback }}{{ $_ := set $places "helm" $places.workloads }}{{ end }}
{{- if .Values.rbac.podLogs }}{{ $_ := set $places "logs" $places.workloads }}{{ end }}
{{- $startsUnasked := and (eq .Values.mode "enforce") (not (kindIs "bool" .Values.control)) }}
{{- if or .Values.control $startsUnasked .Values.rbac.control }}{{ $_ := set $places "control" $places.workloads }}{{ end }}
{{- if .Values.rbac.nodes }}{{ $_ := set $places "nodes" (list "") }}{{ end }}
{{- if .Values.nats.url }}{{ $_ := set $places "active-pod" (list .Release.Namespace) }}{{ end }}
{{- range $role, $rules := .Files.Get "files/rights.yaml" | fromYaml }}
{{- range index $places $role }}
{{- $kind := empty . | ternary "ClusterRole" "Role" }}
{{- $roleName := printf "%s:%s:%s" $.Release.Namespace $name $role | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {name: {{ $roleName }}, {{ with . }}namespace: {{ quote . }}, {{ end }}labels: { {{- $labels -}} }}
rules:
  {{- range $rules }}
  - {{ toJson . }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {name: {{ $roleName }}, {{ with . }}namespace: {{ quote . }}, {{ end }}labels: { {{- $labels -}} }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $roleName }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- end }}
