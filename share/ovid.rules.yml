# Prometheus alerting rules for `ovid metrics`; see docs/operating/monitoring.md. The scrape job is
# ovid. A large grid exports no `peer` label, so the rules must hold with and without it.
groups:
  - name: ovid
    rules:
      - alert: NodeDown
        expr: max without (node) (ovid_outage_seconds) > 30
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ with $labels.peer }}Node {{ . }}{{ else }}A node{{ end }} has been unreachable
            for more than 30 s

      # One crash ends a session at every survivor, so take the maximum over them, not the sum.
      - alert: SessionsEnd
        expr: >-
          max without (node) (sum without (reason) (increase(ovid_ended_sessions_total[10m]))) > 5
        labels:
          severity: warning
        annotations:
          summary: >-
            A node lost more than 5 sessions{{ with $labels.peer }} with node {{ . }}{{ end }}
            in 10 minutes

      - alert: NoLeader
        expr: max without (node) (ovid_has_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Group {{ $labels.group }} has no leader

      - alert: AgentFailing
        expr: max without (node) (ovid_agent_failing) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The agent of group {{ $labels.group }} is failing; see `ovid status`

      # The gauge may flicker while some calls succeed. Errors can quote users' data, so they are no
      # labels.
      - alert: MethodFailing
        expr: avg_over_time(ovid_method_failing[2m]) > 0.5
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.method }} of {{ $labels.agent }} keeps failing; `ovid status` has its latest
            error

      - alert: CallsUnserved
        expr: >-
          sum without (node, method, outcome)
          (rate(ovid_calls_total{outcome=~"not_executed|unknown"}[2m]))
          > 0.1 * sum without (node, method, outcome) (rate(ovid_calls_total[2m]))
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: >-
            More than a tenth of the calls of {{ $labels.agent }} are not executed, or time out

      - alert: DiskSlow
        expr: max without (group) (ovid_disk_state) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Syncs on box {{ $labels.node }} take more than 0.6 s

      - alert: DiskBlocked
        expr: max without (group) (ovid_disk_state) == 2
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Syncs on box {{ $labels.node }} take more than 2 s

      - alert: TimeAhead
        expr: max without (node) (ovid_time_ahead_seconds) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            The Unix time of group {{ $labels.group }} is {{ $value | humanizeDuration }} ahead of
            the wall clocks, so absolute deadlines pass early. If the clocks are right, wait that
            long, or run `ovid backup` and then `ovid restore`

      - alert: WorkParked
        expr: max without (node) (ovid_parked_events) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} has parked events or tasks; see
            `ovid entities FILE AGENT parked`

      - alert: TaskOld
        expr: max without (node) (ovid_oldest_task_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            A task of group {{ $labels.group }} does not end; see `ovid entities FILE AGENT tasks`

      - alert: BacklogHigh
        expr: max without (node) (ovid_backlog_bytes) > 16 * 1024 * 1024
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Sends and tasks are piling up in group {{ $labels.group }}; see `ovid status`

      - alert: CapacityNearlyReached
        expr: >-
          max without (node) (
            ovid_used_bytes / ovid_capacity_bytes >= 0.8
            or ovid_backlog_bytes / ovid_backlog_capacity_bytes >= 0.8
            or ovid_parked_bytes / ovid_parked_capacity_bytes >= 0.8
            or ovid_idempotency_bytes / ovid_idempotency_capacity_bytes >= 0.8)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} uses {{ $value | humanizePercentage }} of a capacity; see
            `ovid status`

      - alert: LimitReached
        expr: max without (node) (ovid_limits_reached) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            Group {{ $labels.group }} has reached a capacity, and refuses work; see `ovid status`

      - alert: Paused
        expr: max without (node) (ovid_is_paused) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} is paused since a restore; see `ovid status`

      - alert: CertificateExpires
        expr: ovid_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        labels:
          severity: warning
        annotations:
          summary: >-
            A TLS certificate on box {{ $labels.node }} expires within 21 days, or has expired; see
            `ovid status`

      # Without a survivor, no node reports an outage. A frozen node keeps its last uptime.
      - alert: AllNodesDown
        expr: >-
          up{job="ovid"} == 1 unless on (job, instance)
          (ovid_uptime_seconds unless ovid_uptime_seconds == ovid_uptime_seconds offset 2m)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No node is reporting statistics

      - alert: ExporterDown
        expr: up{job="ovid"} == 0 or absent(up{job="ovid"})
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Prometheus cannot scrape `ovid metrics`
