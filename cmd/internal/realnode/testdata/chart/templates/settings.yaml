apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {QUEUE: orders, PAYMENTS_HOST: {{ .Values.payments }}}
