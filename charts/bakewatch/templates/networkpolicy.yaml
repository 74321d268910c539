{{- if .Values.networkPolicy.enabled }}
{{- $peers := .Values.networkPolicy.from | default list }}
{{- range .Values.networkPolicy.namespaces }}
  {{- $peers = append $peers (dict "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" .))) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "bakewatch.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- include "bakewatch.labels" . -}} }
spec:
  podSelector:
    matchLabels: { {{- include "bakewatch.selector" . -}} }
  policyTypes: [Ingress]
  {{- /* A rule without peers would let everyone in. */}}
  {{- with $peers }}
  ingress:
    - ports: [{port: 9595}]
      from: {{ toJson . }}
  {{- end }}
{{- end }}
