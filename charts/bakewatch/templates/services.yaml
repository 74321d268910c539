{{- $name := include "bakewatch.name" . }}
{{- $labels := include "bakewatch.labels" . }}
{{- $selector := include "bakewatch.selector" . }}
# The dashboard and the API, which only the active replica serves.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- $labels -}} }
spec:
  selector: { {{- $selector }}{{ if .Values.nats.url }}, bakewatch.dev/active: "true"{{ end -}} }
  ports:
    - {name: http, port: 9595, targetPort: http}
---
# All replicas: for Prometheus, and for events, which a standby accepts too.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-replicas
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- $labels }}, app.kubernetes.io/component: replicas}
spec:
  selector: { {{- $selector -}} }
  ports:
    - {name: http, port: 9595, targetPort: http}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.serviceMonitor.labels }}
spec:
  selector:
    matchLabels: { {{- $selector }}, app.kubernetes.io/component: replicas}
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: http
      honorLabels: true   # the label service is the watched service, not this Service
      authorization:
        credentials: {name: {{ include "bakewatch.secret" . | quote }}, key: read-token}
{{- end }}
