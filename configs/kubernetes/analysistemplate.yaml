# Gates an Argo Rollout: as a canary's step, or as prePromotionAnalysis or postPromotionAnalysis. See docs/reference/canaries.md.
# With the chart, the token is its read-token. Add Argo Rollouts' namespace to its value networkPolicy.namespaces.
apiVersion: argoproj.io/v1alpha1
kind: AnalysisTemplate
metadata:
  name: bakewatch
spec:
  args:
    - {name: service}
    - {name: environment, value: ""}
    - {name: version, value: ""}
    - {name: revision, value: ""}
    - {name: stage, value: ""}   # as in a URL: 100%25
    - {name: url, value: "http://bakewatch.bakewatch.svc:9595"}
    - {name: token, valueFrom: {secretKeyRef: {name: bakewatch-gate, key: token}}}
  metrics:
    - name: bakewatch
      interval: 15s
      successCondition: result == "promote"
      failureCondition: result == "roll-back"
      consecutiveSuccessLimit: 1
      # After a week of "hold", the Rollout pauses.
      count: 40320
      inconclusiveLimit: 40320
      # While Bakewatch is away, the Rollout waits. By default, Argo would abort it after 40s.
      consecutiveErrorLimit: 1000000
      provider:
        web:
          url: "{{args.url}}/api/v1/verdict?gate=none&service={{args.service}}&environment={{args.environment}}&version={{args.version}}&revision={{args.revision}}&stage={{args.stage}}"
          headers: [{key: Authorization, value: "Bearer {{args.token}}"}]
          jsonPath: "{$.verdict}"
