# Add this to Alertmanager's configuration, so that one breach doesn't page twice. While Bakewatch pages
# for a service, your own alerts for the same symptoms stay quiet. All others still page.
# If the plan names alerts, one of them may be why Bakewatch pages. Such a page has watches_alerts, and mutes nothing.
inhibit_rules:
  - source_matchers: ['alertname = BakewatchRollback', 'severity = critical', 'watch != ""', 'watches_alerts = ""']
    target_matchers: ['alertname =~ "HighErrorRate|HighLatency"']     # use your own names
    equal: [service, environment]
