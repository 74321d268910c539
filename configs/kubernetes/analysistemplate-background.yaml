# Aborts a canary at any step, once a rollback is decided. Argo never waits for a background analysis, so end the steps
# with analysistemplate.yaml. See docs/reference/canaries.md.
# With the chart, the token is its read-token. Add Argo Rollouts' namespace to its value networkPolicy.namespaces.
apiVersion: argoproj.io/v1alpha1
kind: AnalysisTemplate
metadata:
  name: bakewatch-background
spec:
  args:
    - {name: service}
    - {name: environment, value: ""}
    - {name: version, value: ""}
    - {name: revision, value: ""}
    - {name: url, value: "http://bakewatch.bakewatch.svc:9595"}
    - {name: token, valueFrom: {secretKeyRef: {name: bakewatch-gate, key: token}}}
  metrics:
    - name: bakewatch
      interval: 15s
      successCondition: result != "roll-back"
      failureCondition: result == "roll-back"
      # By default, Argo would abort the Rollout once Bakewatch is away for 40s.
      consecutiveErrorLimit: 1000000
      provider:
        web:
          url: "{{args.url}}/api/v1/verdict?gate=none&service={{args.service}}&environment={{args.environment}}&version={{args.version}}&revision={{args.revision}}"
          headers: [{key: Authorization, value: "Bearer {{args.token}}"}]
          jsonPath: "{$.verdict}"
