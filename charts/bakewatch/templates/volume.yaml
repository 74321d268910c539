{{- if not (or .Values.nats.url .Values.persistence.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "bakewatch.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: { {{- include "bakewatch.labels" . -}} }
  annotations:
    helm.sh/resource-policy: keep   # nothing can recreate the journal
    chart.bakewatch.dev/folder: {{ include "bakewatch.folder" . | quote }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.persistence.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ quote .Values.persistence.size }}}
{{- end }}
