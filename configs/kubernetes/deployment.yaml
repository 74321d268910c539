apiVersion: apps/v1
kind: Deployment
metadata:
  name: bakewatch
  annotations: {bakewatch.dev/watch: "false"}
spec:
  replicas: 2                  # one is active, the other takes over
  selector:
    matchLabels: {app.kubernetes.io/name: bakewatch}
  template:
    metadata:
      labels: {app.kubernetes.io/name: bakewatch}
    spec:
      serviceAccountName: bakewatch
      enableServiceLinks: false      # they would be variables named BAKEWATCH_…
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: bakewatch}
      containers:
        - name: bakewatch
          image: bakewatch
          args: [run, --config=/etc/bakewatch/daemon/bakewatch.toml, --pod=$(POD), --output=json]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: http, containerPort: 9595}
          # The command also works with TLS and passwords. Without --ready, one damaged lane doesn't hide the dashboard.
          readinessProbe:
            exec: {command: [bakewatch, health, --config=/etc/bakewatch/daemon/bakewatch.toml]}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [bakewatch, health, --config=/etc/bakewatch/daemon/bakewatch.toml]}
            timeoutSeconds: 5
            failureThreshold: 12
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: daemon, mountPath: /etc/bakewatch/daemon}
            - {name: plans, mountPath: /etc/bakewatch/plans}
            - {name: secrets, mountPath: /etc/bakewatch/secrets}
            - {name: access, mountPath: /etc/bakewatch/access}
      volumes:
        - {name: daemon, configMap: {name: bakewatch}}
        - {name: plans, configMap: {name: bakewatch-plans}}
        - {name: secrets, secret: {secretName: bakewatch, optional: true}}
        - {name: access, secret: {secretName: bakewatch-access, optional: true}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bakewatch
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: bakewatch}
