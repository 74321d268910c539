{{- /* What keeps old values from undoing an upgrade or a restore. helm rollback renders nothing, so it passes all of this. */}}

{{- /* The Deployment before this upgrade, as JSON. Its fields are empty at first, and for helm template and Argo CD. */}}
{{- define "bakewatch.installed" }}
{{- $found := dict "image" "" "folder" "" "chartVersion" "" "formerFolders" "" }}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace (include "bakewatch.name" .) }}
  {{- $annotations := .metadata.annotations | default dict }}
  {{- $_ := set $found "chartVersion" (get $annotations "chart.bakewatch.dev/version") }}
  {{- $_ = set $found "formerFolders" (get $annotations "chart.bakewatch.dev/former-folders") }}
  {{- range .spec.template.spec.containers }}
    {{- if eq .name "bakewatch" }}
      {{- $_ = set $found "image" .image }}
      {{- range .env }}
        {{- if eq .name "BAKEWATCH_STORE" }}{{ $_ = set $found "folder" (base .value) }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- /* Charts up to 0.6.0 recorded nothing, and began with nats. */}}
  {{- if and (not $found.chartVersion) (ne $found.folder "nats") }}{{ $_ = set $found "formerFolders" "nats" }}{{ end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{- /* Without the value, the folder stays. The volume claim knows it even after helm uninstall. */}}
{{- define "bakewatch.folder" }}
{{- $folder := .Values.persistence.folder }}
{{- if not $folder }}
  {{- $folder = (include "bakewatch.installed" . | fromJson).folder }}
{{- end }}
{{- if not $folder }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (.Values.persistence.existingClaim | default (include "bakewatch.name" .)) }}
  {{- $folder = dig "metadata" "annotations" "chart.bakewatch.dev/folder" "" $claim }}
{{- end }}
{{- $folder | default "nats" }}
{{- end }}

{{- /* The folders that restores have left, with spaces between them. It refuses to return to one. */}}
{{- define "bakewatch.formerFolders" }}
{{- $installed := include "bakewatch.installed" . | fromJson }}
{{- $former := splitList " " $installed.formerFolders }}
{{- $folder := include "bakewatch.folder" . }}
{{- if has $folder $former }}
  {{- fail (printf "persistence.folder: %s has the store from before a restore, and Bakewatch now uses %s. Remove persistence.folder from your values, or set it to %[2]s. To return to the old store on purpose, delete the Deployment first" $folder $installed.folder) }}
{{- end }}
{{- /* The manual's folder "empty" only lets the pod start, so each restore may use it again. */}}
{{- without (append $former $installed.folder) $folder "empty" "" | join " " }}
{{- end }}

{{- define "bakewatch.refuseOldImage" }}
{{- $version := .Chart.AppVersion }}
{{- $tag := include "bakewatch.imageTag" . | trimPrefix "v" }}
{{- $advice := printf "Push the image of %s under its own tag, remove image from your values file, and add --set image=REPOSITORY:%[1]s" $version }}
{{- $installed := include "bakewatch.installed" . | fromJson }}
{{- /* An image that was first installed with this very chart is no leftover, and the notes warn of it. Without a cluster,
even a list is empty, and no one may see the notes. */}}
{{- $isFirst := and (not $installed.image) (lookup "apps/v1" "Deployment" .Release.Namespace "") }}
{{- $isChosen := or $isFirst (and (eq $installed.image .Values.image) (eq $installed.chartVersion $version)) }}
{{- /* Suffixes don't count, because people add their own. */}}
{{- $numbers := `^(0|[1-9][0-9]{0,8})(\.(0|[1-9][0-9]{0,8})){2}\b` }}
{{- with regexFind $numbers $tag }}
  {{- if and (not $isChosen) (semverCompare (print "<" (regexFind $numbers $version)) .) }}
    {{- fail (printf "image: %s is older than this chart, which is %s. %s. To change only settings, use the chart of your image's version" $.Values.image $version $advice) }}
  {{- end }}
{{- end }}
{{- /* A digest or a tag such as latest names no version. But if it ran under another chart, it is that chart's. */}}
{{- if and $installed.image (eq $installed.image .Values.image) (ne $installed.chartVersion $version) (ne $tag $version) }}
  {{- fail (printf "image: the chart changes to %s, but the image would stay %s. %s. Any other new tag or digest works too" $version .Values.image $advice) }}
{{- end }}
{{- end }}

{{- /* The daemon exits on these lines, in whatever table. toToml gives each key a line, however it was written. The list
is that of configs/settled.go, and never grows. */}}
{{- define "bakewatch.refuseSettledValues" }}
{{- $switches := "merge_rules|max_decides|wait_for_instances|ask_without_old_scan|watch_from_start|guard_ready|name_by_severity|keep_outage_critical" }}
{{- $pattern := printf `(?m)^ *(edition = "2026"|new_rules = "(notify|shadow)"|(%s) = false)$` $switches }}
{{- with regexFind $pattern (toToml .) }}
  {{- fail (printf "config or configs: Bakewatch no longer starts with %s. Remove it. The changelog of 0.7.0 says what to write instead" (trim .)) }}
{{- end }}
{{- end }}
