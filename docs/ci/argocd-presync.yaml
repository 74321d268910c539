# Argo CD runs this Job before each sync, and doesn't sync if it fails. Put it beside the service's manifests, and
# set the version where you set the image's tag.
apiVersion: batch/v1
kind: Job
metadata:
  name: checkout-ready
  annotations:
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation     # so the last answer stays in its log
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 120     # raise it if you add --wait
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: ready
          image: bakewatch
          args:
            - ready
            - --service=checkout
            - --version=2.4.0
            - --environment=production
            - --fail-open        # remove it if a policy forbids deploying without an answer
          env:
            - {name: NATS_URL, value: "nats://nats.bakewatch:4222"}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
