# Use it as the first step of a canary, or in prePromotionAnalysis of a blue-green Rollout. A no aborts the update.
# It runs a Job, because the web provider can't let an update through if there is no answer.
apiVersion: argoproj.io/v1alpha1
kind: AnalysisTemplate
metadata:
  name: bakewatch-ready
spec:
  args:
    - name: service
    - name: version
  metrics:
    - name: ready
      provider:
        job:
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
                      - --service={{args.service}}
                      - --version={{args.version}}
                      - --environment=production
                      - --fail-open        # remove it if a policy forbids deploying without an answer
                    env:
                      - {name: NATS_URL, value: "nats://nats.bakewatch:4222"}
                    securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
