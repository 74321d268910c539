# The snippets of docs/kubernetes.md and docs/teams.md in one file, with Argo CD instead of Flux. Keep what you need.
namespaces: [shop]
mode: enforce
prometheus: http://prometheus-operated.monitoring:9090
externalURL: https://bakewatch.example.com
networkPolicy:
  namespaces: [ingress-nginx]   # where your Ingress controller runs
control: true
helm:
  rollback: true   # lets Bakewatch read and write all Secrets of the namespaces
rbac:
  podLogs: true   # lets Bakewatch read the logs of all pods of the namespaces
  gitopsNamespaces: [argocd]

configs:
  logs: |
    logs.pods = { use = "kubernetes", services = ["*"], channels = ["log"] }
  limits: |
    [template.default]
    bake = "15m"

    [[template.default.rule]]
    kind = "latency"
    max  = "500ms"
  argocd: |
    template.default.rollback = [{ use = "cluster", reversible = true, with = { through = "argocd" } }]
  teams: |
    workloads.default.may_set = ["bake", "rule.latency.max"]   # what a workload may change in its plan

    [team.payments]
    namespaces = ["shop"]
    people     = ["ana", "ben"]

teamPlans:
  payments:
    ledger: |
      service     = "ledger"
      owner       = "payments"
      select.pods = "pod"   # finds the series that the template has found
      mode        = "enforce"
      rollback    = [{ use = "cluster", reversible = true, with = { namespace = "shop" } }]
      authority   = [{ decide = "auto" }]
