{{- include "bakewatch.refuseOldImage" . }}
{{- $v := .Values }}
{{- $name := include "bakewatch.name" . }}
{{- $labels := include "bakewatch.labels" . }}
{{- $selector := include "bakewatch.selector" . }}
{{- $versionLabels := printf "{%s}" (include "bakewatch.versionLabels" .) | fromYaml }}
{{- $hasStandby := and $v.nats.url $v.nats.standby }}
{{- $secrets := concat ($v.secrets | default list) (list $v.nats.nkeySecret $v.nats.credsSecret $v.nats.passwordSecret $v.nats.tokenSecret) | compact | uniq }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- $labels -}} }
  annotations:
    bakewatch.dev/watch: "false"
    # The next upgrade reads these. Under bakewatch.dev/, they would count as misspelt.
    chart.bakewatch.dev/version: {{ quote .Chart.AppVersion }}
    chart.bakewatch.dev/former-folders: {{ include "bakewatch.formerFolders" . | quote }}
spec:
  replicas: {{ if $hasStandby }}2{{ else }}1{{ end }}
  {{- if $v.nats.url }}
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  {{- else }}
  strategy: {type: Recreate}   # only one pod can open the store
  {{- end }}
  selector:
    matchLabels: { {{- $selector -}} }
  template:
    metadata:
      labels: { {{- $selector }}
        {{- range $key, $value := mergeOverwrite $versionLabels ($v.podLabels | default dict) }}
          {{- if has $key (list "app.kubernetes.io/name" "app.kubernetes.io/instance" "bakewatch.dev/active") }}
            {{- fail (printf "podLabels: leave out %s, by which the Services find the pods" $key) }}
          {{- end }}, {{ toJson $key }}: {{ include "bakewatch.text" $value }}
        {{- end -}} }
      annotations: {{ merge (dict "checksum/config" (include "bakewatch.config" . | sha256sum)) ($v.podAnnotations | default dict) | toJson }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false   # they would be variables named BAKEWATCH_…
      securityContext: {{ include "bakewatch.podSecurityContext" . }}
      {{- range $key, $value := pick $v "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      {{- if $hasStandby }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { {{- $selector -}} }
      {{- end }}
      containers:
        - name: bakewatch
          image: {{ required "set image to the one that you pushed: make dist and the Dockerfile both build it" $v.image | quote }}
          args: [run, --config=/etc/bakewatch/daemon/bakewatch.toml, --output=json{{ if $v.nats.url }}, --pod=$(POD){{ end }}]
          workingDir: /   # the image's may be closed to the user that OpenShift picks
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: BAKEWATCH_STORE, value: {{ include "bakewatch.store" . }}}
            {{- range $v.env }}
            {{- if has .name (list "POD" "BAKEWATCH_STORE") }}{{ fail (printf "env: leave out %s, which the chart sets" .name) }}{{ end }}
            - name: {{ toJson .name }}
              {{- if hasKey . "value" }}
              value: {{ include "bakewatch.text" .value }}
              {{- end }}
              {{- with .valueFrom }}
              valueFrom: {{ toJson . }}
              {{- end }}
            {{- end }}
          ports:
            - {name: http, containerPort: 9595}
          # The command also works with TLS and passwords. Without --ready, one damaged lane doesn't hide the dashboard.
          {{- range $probe, $failures := dict "startupProbe" 90 "readinessProbe" 3 "livenessProbe" 12 }}
          {{ $probe }}:
            exec: {command: [bakewatch, health, --config=/etc/bakewatch/daemon/bakewatch.toml]}
            timeoutSeconds: 5
            failureThreshold: {{ $failures }}
          {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson $v.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: daemon, mountPath: /etc/bakewatch/daemon}
            - {name: plans, mountPath: /etc/bakewatch/plans}
            {{- range $team, $_ := $v.teamPlans }}
            - {name: team-{{ $team }}, mountPath: /etc/bakewatch/team-{{ $team }}}
            {{- end }}
            - {name: access, mountPath: /etc/bakewatch/access}
            {{- range $i, $secret := $secrets }}
            - {name: secret-{{ $i }}, mountPath: /etc/bakewatch/secrets/{{ $secret }}}
            {{- end }}
            {{- if $v.nats.url }}
            - {name: scratch, mountPath: /tmp}   # for backup, which otherwise works in the store
            {{- else }}
            - {name: store, mountPath: /var/lib/bakewatch}
            {{- end }}
      volumes:
        - {name: daemon, configMap: {name: {{ $name }}}}
        - {name: plans, configMap: {name: {{ $name }}-plans}}
        {{- range $team, $_ := $v.teamPlans }}
        - {name: team-{{ $team }}, configMap: {name: {{ $name }}-team-{{ $team }}}}
        {{- end }}
        - {name: access, secret: {secretName: {{ include "bakewatch.secret" . | quote }}}}
        {{- range $i, $secret := $secrets }}
        - {name: secret-{{ $i }}, secret: {secretName: {{ quote $secret }}}}
        {{- end }}
        {{- if $v.nats.url }}
        - {name: scratch, emptyDir: {}}
        {{- else }}
        - {name: store, persistentVolumeClaim: {claimName: {{ $v.persistence.existingClaim | default $name | quote }}}}
        {{- end }}
{{- if $hasStandby }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- $labels -}} }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { {{- $selector -}} }
{{- end }}
