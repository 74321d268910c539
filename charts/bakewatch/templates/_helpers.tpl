{{- define "bakewatch.name" -}}
{{ contains "bakewatch" .Release.Name | ternary .Release.Name (print .Release.Name "-bakewatch") | trunc 54 | trimSuffix "-" }}
{{- end }}

{{- define "bakewatch.secret" -}}
{{ .Values.existingSecret | default (print (include "bakewatch.name" .) "-access") }}
{{- end }}

{{- /* An upgrade can't change a Deployment's selector. */}}
{{- define "bakewatch.selector" -}}
app.kubernetes.io/name: bakewatch, app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- /* It is empty if the image has only a digest. */}}
{{- define "bakewatch.imageTag" }}
{{- $image := .Values.image | default "" }}
{{- splitList "@" $image | first | regexFind ":[^:/]+$" | trimPrefix ":" | default (contains "@" $image | ternary "" "latest") }}
{{- end }}

{{- /* The version is the image's, which may differ from the chart's. */}}
{{- define "bakewatch.versionLabels" -}}
app.kubernetes.io/version: {{ include "bakewatch.imageTag" . | default .Chart.AppVersion | replace "+" "_" | trunc 63 | trimAll "-_." | quote }}
{{- with .Chart.Annotations.revision }}, bakewatch.dev/chart-revision: {{ quote . }}{{ end }}
{{- end }}

{{- define "bakewatch.labels" -}}
{{ include "bakewatch.selector" . }}, {{ include "bakewatch.versionLabels" . }}
{{- end }}

{{- /* Kubernetes takes only text where --set makes true or 1. */}}
{{- define "bakewatch.text" -}}
{{ kindIs "string" . | ternary . (toJson .) | toJson }}
{{- end }}

{{- define "bakewatch.store" -}}
/var/lib/bakewatch/{{ include "bakewatch.folder" . }}
{{- end }}

{{- /* OpenShift gives each namespace a range of groups, and refuses others. */}}
{{- define "bakewatch.podSecurityContext" }}
{{- $context := .Values.podSecurityContext | default dict }}
{{- if and (.Capabilities.APIVersions.Has "security.openshift.io/v1") (eq (int $context.fsGroup) 65532) (not (hasKey $context "runAsUser")) }}
  {{- $context = omit $context "fsGroup" }}
{{- end }}
{{- toJson $context }}
{{- end }}

{{- /* Parses the TOML .text into the dict .into. tpl hides fromToml from an old Helm, which would stop before it could say why. */}}
{{- define "bakewatch.parse" }}
{{- $helm := .root.Capabilities.HelmVersion.Version }}
{{- if regexMatch `^v?3\.([0-9]|1[0-6])\b` $helm }}{{ fail (print "this chart needs Helm 3.17 or later, and yours is " $helm) }}{{ end }}
{{- tpl "{{ range $key, $value := fromToml .text }}{{ $_ := set $.into $key $value }}{{ end }}" . }}
{{- with .into.Error }}{{ fail (print $.name ": " .) }}{{ end }}
{{- end }}

{{- /* The config file is built as data and encoded once, so that no value can become TOML. */}}
{{- define "bakewatch.config" }}
{{- $v := .Values }}
{{- if eq (empty $v.namespaces) (not $v.clusterWide) }}
  {{- fail "set either namespaces, such as [shop], or clusterWide: true" }}
{{- end }}
{{- $c := dict }}
{{- include "bakewatch.parse" (dict "root" . "name" "files/bakewatch.toml" "text" (.Files.Get "files/bakewatch.toml") "into" $c) }}
{{- $_ := set $c.template.default "mode" $v.mode }}
{{- if and $v.existingSecret (not $v.existingPipelineToken) }}{{ $_ = unset $c.events "pipeline-token" }}{{ end }}
{{- with $v.namespaces }}
  {{- $_ = set $c.events.cluster "namespaces" . }}
  {{- $_ = set $c.workloads.default "namespaces" . }}
{{- end }}
{{- with $v.workloadLabels }}{{ $_ = set $c.workloads.default "labels" . }}{{ end }}
{{- if ($v.helm).rollback }}{{ $_ = set $c.executor.cluster "helm" true }}{{ end }}
{{- with $v.prometheus }}{{ $_ = set $c "prometheus" (dict "main" (dict "url" .)) }}{{ end }}
{{- with $v.externalURL }}{{ $_ = set $c.http "external_url" . }}{{ end }}
{{- if $v.nats.url }}
  {{- $_ = set $c "nats" (dict "url" $v.nats.url "create_streams" true "replicas" (int $v.nats.streamReplicas)) }}
  {{- $_ = set $c "trust" (dict "required" true) }}
  {{- with $v.nats.nkeySecret }}{{ $_ = set $c.nats "nkey_file" (printf "../secrets/%s/nats.nk" .) }}{{ end }}
  {{- with $v.nats.credsSecret }}{{ $_ = set $c.nats "creds_file" (printf "../secrets/%s/nats.creds" .) }}{{ end }}
  {{- with $v.nats.user }}{{ $_ = set $c.nats "user" . }}{{ end }}
  {{- with $v.nats.passwordSecret }}{{ $_ = set $c.nats "password_file" (printf "../secrets/%s/password" .) }}{{ end }}
  {{- with $v.nats.tokenSecret }}{{ $_ = set $c.nats "token_file" (printf "../secrets/%s/token" .) }}{{ end }}
  {{- with $v.nats.domain }}{{ $_ = set $c.nats "domain" . }}{{ end }}
  {{- with $v.nats.maxBytes }}{{ $_ = set $c.nats "max_bytes" (int64 .) }}{{ end }}
{{- else }}
  {{- $_ = set $c "nats" (dict "store" (include "bakewatch.store" .) "listen" "127.0.0.1:4222") }}
{{- end }}
{{- $own := dict }}
{{- range $name, $text := $v.configs }}
  {{- $part := dict }}
  {{- include "bakewatch.parse" (dict "root" $ "name" (print "configs." $name) "text" $text "into" $part) }}
  {{- $own = mustMergeOverwrite $own $part }}
{{- end }}
{{- $last := dict }}
{{- include "bakewatch.parse" (dict "root" . "name" "config" "text" $v.config "into" $last) }}
{{- $own = mustMergeOverwrite $own $last }}
{{- include "bakewatch.refuseSettledValues" $own }}
{{- if dig "nats" "url" "" $own }}{{ fail "config: set the value nats.url instead of url in [nats]" }}{{ end }}
{{- /* A group has either people or a schedule, so yours replaces the chart's. */}}
{{- if dig "group" "oncall" "schedule" "" $own }}{{ $_ = unset $c.group "oncall" }}{{ end }}
{{- $c = mustMergeOverwrite $c $own }}
{{- range $c.template.default.rollback }}
  {{- if and (kindIs "bool" $v.control) (eq (toString .use) "cluster") (not (hasKey . "control")) }}{{ $_ = set . "control" $v.control }}{{ end }}
{{- end }}
{{- range $name, $_ := $v.teamPlans }}
  {{- $folder := print "../team-" $name }}
  {{- $team := dig "team" $name dict $c }}
  {{- $_ = set $team "folders" (append ($team.folders | default list) $folder) }}
  {{- $_ = set $c "team" (set ($c.team | default dict) $name $team) }}
  {{- $_ = set $c "plans" (append $c.plans (print $folder "/*.toml")) }}
{{- end }}
{{- if and $v.nats.url (not (or $c.nats.nkey_file $c.nats.creds_file $c.nats.user $c.nats.token_file $c.nats.token_env (dig "tls" "cert_file" "" $c.nats))) }}
  {{- fail "nats.url needs nats.nkeySecret, credsSecret, tokenSecret, or user and passwordSecret: on a NATS without users, every pod can rewrite the journal" }}
{{- end }}
{{- toToml $c }}
{{- end }}
