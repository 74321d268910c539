apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: bakewatch
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: bakewatch, app.kubernetes.io/component: replicas}
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: http
      honorLabels: true        # the label service is the watched service, not this Service
      authorization:
        credentials: {name: bakewatch-access, key: read-token}
