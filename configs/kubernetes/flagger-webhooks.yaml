# Add this to spec.analysis of a Canary. Replace the service, the environment and READ_TOKEN. See docs/reference/canaries.md.
# Don't commit the token: "Keep the token out of Git" on that page shows how to fill it in from a Secret.
# By default, a healthy canary waits 30m at its last weight. A [[stage]] in the plan with a shorter bake changes that.
# With a plan from [workloads], the service has its namespace: checkout.shop.
# While Bakewatch is unreachable, the canary waits. Don't use the types rollout or pre-rollout: they count waiting as a failure.
# With the chart, add Flagger's namespace to its value networkPolicy.namespaces.
webhooks:
  - name: bakewatch
    type: confirm-promotion
    muteAlert: true
    url: http://:READ_TOKEN@bakewatch.bakewatch.svc:9595/api/v1/verdict?service=checkout&environment=production
  - name: bakewatch-rollback
    type: rollback
    url: http://:READ_TOKEN@bakewatch.bakewatch.svc:9595/api/v1/verdict?service=checkout&environment=production&gate=roll-back
  # Optional: each weight must bake and pass, not only the last. This needs a source with use = "kubernetes".
  # - name: bakewatch-traffic
  #   type: confirm-traffic-increase
  #   muteAlert: true
  #   url: http://:READ_TOKEN@bakewatch.bakewatch.svc:9595/api/v1/verdict?service=checkout&environment=production&stage=next
