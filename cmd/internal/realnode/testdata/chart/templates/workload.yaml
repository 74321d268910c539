{{- $name := .Release.Name }}
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec:
  selector: {app: {{ $name }}}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: 2
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata:
      labels: {app: {{ $name }}}
      {{- if .Values.checksum }}
      annotations: {checksum/settings: {{ include "shop/templates/settings.yaml" . | sha256sum | quote }}}
      {{- end }}
    spec:
      containers:
        - name: app
          image: registry.example.com/{{ $name }}:2.3.9
          env: [{name: DB_HOST, value: db.shop}]
          envFrom: [{configMapRef: {name: {{ $name }}}}]
          resources: {limits: {memory: 64Mi}, requests: {cpu: 20m}}
          readinessProbe: {httpGet: {path: /ready, port: 8080}, periodSeconds: 3, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /alive, port: 8080}, periodSeconds: 5, timeoutSeconds: 5}
