apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "bakewatch.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- include "bakewatch.labels" . -}} }
data: {{- dict "bakewatch.toml" (include "bakewatch.config" .) | toYaml | nindent 2 }}
{{- $folders := dict "plans" (dict "value" "plans" "files" .Values.plans) }}
{{- range $team, $files := .Values.teamPlans }}
  {{- $_ := set $folders (print "team-" $team) (dict "value" (print "teamPlans." $team) "files" $files) }}
{{- end }}
{{- range $suffix, $folder := $folders }}
{{- $plans := dict }}
{{- range $name, $text := $folder.files }}
  {{- include "bakewatch.parse" (dict "root" $ "name" (print $folder.value "." $name) "text" $text "into" dict) }}
  {{- $_ := set $plans (print $name ".toml") $text }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "bakewatch.name" $ }}-{{ $suffix }}
  namespace: {{ quote $.Release.Namespace }}
  labels: { {{- include "bakewatch.labels" $ -}} }
data: {{- toYaml $plans | nindent 2 }}
{{- end }}
