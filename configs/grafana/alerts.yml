# Prometheus alert rules for Bakewatch itself. See docs/production.md, "Monitor Bakewatch".
# They expect one job for each installation, with a name that begins with "bakewatch", scraped at least once a minute.
groups:
  - name: bakewatch
    rules:
      - alert: BakewatchDown
        expr: max by (job) (up{job=~"bakewatch.*"}) == 0 or absent(up{job=~"bakewatch.*"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no replica of Bakewatch.
          description: Bad deployments may not be rolled back. Check the process and the scrape job.

      - alert: BakewatchReplicaDown
        expr: up{job=~"bakewatch.*"} == 0 and on (job) up{job=~"bakewatch.*"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Prometheus can't reach the replica {{ $labels.instance }}.
          description: Another replica is running. Start this one again, so that it can take over.

      - alert: BakewatchNoActiveReplica
        expr: sum by (job) (bakewatch_active) == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Bakewatch runs, but no replica is active.
          description: Nothing is watched or rolled back. Run `bakewatch health --ready`, and check NATS and its disk.

      - alert: BakewatchSeveralActiveReplicas
        expr: sum by (job) (bakewatch_active) > 1
        for: 10m # the last sample of a replaced target can linger for 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas of Bakewatch are active."
          description: Connect all replicas to the same NATS. If they are separate installations, give each its own job.

      - alert: BakewatchJournalFailing
        expr: sum by (job) (increase(bakewatch_journal_errors_total[3m])) > 0
        for: 5m # longer than the range, so that one retry doesn't page
        labels: {severity: critical}
        annotations:
          summary: Bakewatch keeps failing to write its journal.
          description: A rollback can't start without its entry. The daemon's log has the cause.

      - alert: BakewatchNotificationsFailing
        expr: |
          sum by (job, channel) (increase(bakewatch_messages_total{result="failed"}[10m])) > 0
          unless sum by (job, channel) (increase(bakewatch_messages_total{result="delivered"}[10m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Notifications to {{ $labels.channel }} fail.
          description: Run `bakewatch list` to see open questions, then `bakewatch notify test {{ $labels.channel }}`.

      # Bakewatch pages for the next three itself, so they are only warnings.
      - alert: BakewatchBlind
        expr: sum by (job) (bakewatch_watches_blind) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Bakewatch gets no usable answer from Prometheus for {{ $value }} of its watches.
          description: Blind rules roll nothing back. Run `bakewatch list`, then `bakewatch show SERVICE` for the cause.

      - alert: BakewatchRollbackFailed
        # After a restart, a rollback can become unknown before the first scrape, which increase() doesn't see.
        expr: |
          increase(bakewatch_rollbacks_total{result!="done"}[30m]) > 0
          or (bakewatch_rollbacks_total{result!="done"} > 0 and on (job, instance) time() - process_start_time_seconds < 30 * 60)
        labels: {severity: warning}
        annotations:
          summary: A rollback ended as {{ $labels.result }}.
          description: The bad version may still be live. Run `bakewatch list` to find the service.

      - alert: BakewatchLaneDamaged
        expr: sum by (job) (bakewatch_lanes_damaged) > 0
        labels: {severity: warning}
        annotations:
          summary: Bakewatch can't read an entry of its journal.
          description: Run `bakewatch journal verify`, then see "A damaged store" in docs/reference/daemon.md.

      - alert: BakewatchEvaluationsLate
        expr: sum by (job) (increase(bakewatch_ticks_missed_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Queries take longer than the interval of their plans.
          description: Bad versions are found later. Check the load on Prometheus, or raise `interval`.

      - alert: BakewatchEventsRefused
        expr: sum by (job, result) (increase(bakewatch_events_total{result=~"not-.*"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A deployment event was refused as {{ $labels.result }}.
          description: That deployment isn't watched. Run "bakewatch dead" for the cause. Then replay the event or send it again.

      - alert: BakewatchRequestsRefused
        # A method's series begins with its first refusal, which increase() doesn't see.
        expr: |
          increase(bakewatch_requests_refused_total[30m]) > 0
          or (bakewatch_requests_refused_total unless last_over_time(bakewatch_requests_refused_total[1d] offset 30m))
        labels: {severity: warning}
        annotations:
          summary: A vote or command ({{ $labels.method }}) came without proof of its sender.
          description: Bakewatch refused it. Check for an outdated key, secret or link.

      - alert: BakewatchScheduleFailing
        expr: max by (job, schedule) (bakewatch_schedule_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Bakewatch can't read the on-call schedule {{ $labels.schedule }}.
          description: It asks the fallback group instead. The daemon's log has the cause.

      - alert: BakewatchSourceFailing
        expr: max by (job, source) (bakewatch_source_problems) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The source {{ $labels.source }} can't follow all rollouts in its cluster.
          description: Those rollouts aren't watched. Search the daemon's log for "can't follow rollouts".

      - alert: BakewatchPlanBroken
        expr: max by (job) (bakewatch_plans{state="stale"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A plan's file has errors.
          description: Its last good version stays active. Run `bakewatch check` to see the errors.

      - alert: BakewatchConfigNotApplied
        expr: max by (job, name, reason) (bakewatch_config_unapplied{reason!="open-watch"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Bakewatch hasn't applied {{ $labels.name }} as it is written.
          description: It has an error or needs a restart. Search the daemon's log for "not applied as written".
