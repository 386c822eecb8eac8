# Prometheus alerting rules for `ovid metrics`; see docs/operating/monitoring.md. The scrape job is
# ovid. A large grid exports no `peer` label, so the rules must hold with and without it.
# docs/reference/alerts.md is generated from the annotations `description` and `remedy`.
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
          description: A box has been unreachable for 30 s.
          remedy: >-
            Start the box, or find the cause with `ovid doctor FILE`. See
            docs/operating/troubleshooting.md#a-box-does-not-answer.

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
          description: A box has lost more than 5 sessions with a peer in 10 minutes.
          remedy: >-
            Look for a box that keeps restarting or lacks CPU, or raise the timeouts. See
            docs/reference/options.md#slow-far-and-lossy-networks.

      - alert: NoLeader
        expr: max without (node) (ovid_has_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Group {{ $labels.group }} has no leader
          description: A group has no leader.
          remedy: >-
            Check that a majority of its boxes run and reach each other. See
            docs/operating/troubleshooting.md#a-group-does-not-serve.

      - alert: AgentFailing
        expr: max without (node) (ovid_agent_failing) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The agent of group {{ $labels.group }} is failing; see `ovid status`
          description: >-
            An agent keeps failing, cannot start, is suspended, is not deterministic, or cannot move
            slots.
          remedy: >-
            Read the leader's log. See docs/operating/troubleshooting.md#a-replica-has-a-problem.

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
          description: A method of an application keeps failing.
          remedy: >-
            Read its latest error in `ovid status`. See
            docs/operating/troubleshooting.md#a-method-fails.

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
          description: More than a tenth of an application's calls are not executed, or time out.
          remedy: >-
            Look for a group without a leader, a full shard, a worker that does not start, or a
            handler that hangs. See docs/operating/troubleshooting.md#a-call-is-not-executed.

      - alert: DiskSlow
        expr: max without (group) (ovid_disk_state) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Syncs on box {{ $labels.node }} take more than 0.6 s
          description: Syncs take more than 0.6 s.
          remedy: Check `dmesg` and the other users of the disk, or replace the box.

      - alert: DiskBlocked
        expr: max without (group) (ovid_disk_state) == 2
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Syncs on box {{ $labels.node }} take more than 2 s
          description: Syncs take more than 2 s.
          remedy: Check `dmesg` and the other users of the disk, or replace the box.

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
          description: A group's Unix time is ahead of the wall clocks.
          remedy: Correct the clocks. See docs/operating/guarantees.md#after-a-wrong-date.

      - alert: WorkParked
        expr: max without (node) (ovid_parked_events) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} has parked events or tasks; see
            `ovid entities FILE AGENT parked`
          description: An event or a task is parked.
          remedy: >-
            Read its error with `ovid entities FILE AGENT parked`. Then correct the code, or retry
            or drop the work. See docs/operating/stuck-work.md.

      # Some refusals are normal business, and cancellations and terminations are deliberate.
      - alert: WorkflowsFailing
        expr: >-
          (sum without (outcome)
          (increase(ovid_ended_workflows_total{outcome=~"refused|timed_out"}[10m])) >= 5)
          > 0.5 * sum without (outcome) (increase(ovid_ended_workflows_total[10m]))
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Most workflows of type {{ $labels.type }} in {{ $labels.agent }} end without a result
          description: >-
            Of a type's workflows that ended within 10 minutes, over half and at least 5 were
            refused or timed out.
          remedy: >-
            Read their reasons with `ovid entities FILE AGENT workflows --status failed`. See
            docs/operating/finished-workflows.md.

      - alert: TaskOld
        expr: max without (node) (ovid_oldest_task_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            A task of group {{ $labels.group }} does not end; see `ovid entities FILE AGENT tasks`
          description: A task has been open for 5 minutes.
          remedy: >-
            Find it with `ovid entities FILE AGENT tasks`. See
            docs/operating/troubleshooting.md#a-task-does-not-end.

      - alert: TimersLate
        expr: max without (node) (ovid_timer_lag_seconds) >= 30
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The timers of group {{ $labels.group }} fire {{ $value }} s late
          description: A timer is at least 30 seconds overdue.
          remedy: >-
            List the overdue timers with `ovid entities FILE AGENT timers --until 0s`. See
            docs/operating/stuck-work.md#late-timers.

      - alert: BacklogHigh
        expr: max without (node) (ovid_backlog_bytes) > 16 * 1024 * 1024
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Sends and tasks are piling up in group {{ $labels.group }}; see `ovid status`
          description: A shard has over 16 MiB of undelivered sends and open tasks.
          remedy: >-
            Find them with `ovid entities FILE AGENT sends` or `tasks`. Repair what they wait for,
            or drop them. See docs/operating/stuck-work.md.

      # This series does not depend on which replica leads, or on one that is catching up.
      - record: group:ovid_capacity_use:ratio
        expr: >-
          max without (node) (
            label_replace(ovid_used_bytes / ovid_capacity_bytes, "attribute", "capacity", "", "")
            or label_replace(ovid_backlog_bytes / ovid_backlog_capacity_bytes,
                             "attribute", "backlog_capacity", "", "")
            or label_replace(ovid_parked_bytes / ovid_parked_capacity_bytes,
                             "attribute", "parked_capacity", "", "")
            or label_replace(ovid_idempotency_bytes / ovid_idempotency_capacity_bytes,
                             "attribute", "idempotency_capacity", "", ""))

      # Idempotency keys expire in generations, each of which is a seventeenth of their peak size.
      # The alert ends at a lower level than it begins, so that an expiry does not end it.
      - alert: CapacityNearlyReached
        expr: >-
          max without (attribute) (
            group:ovid_capacity_use:ratio >= 0.8
            or group:ovid_capacity_use:ratio >= 0.75 and on (job, instance, group)
              ALERTS{alertname="CapacityNearlyReached", alertstate="firing"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} uses {{ $value | humanizePercentage }} of a capacity; see
            `ovid status`
          description: >-
            A shard of an application or a store has used 80 % of a capacity, and still uses 75 %.
          remedy: Raise the attribute with `ovid apply`, add shards, or remove data.

      # The growth per second. At a steady load, idempotency keys grow by a sixteenth between two
      # expiries, whatever their lifetime. So their rate is the greater of two that disregard such
      # growth: the last minute's beyond a sixteenth, and the trend if they vary by over a tenth.
      - record: group:ovid_capacity_use:growth
        expr: >-
          (group:ovid_capacity_use:ratio{attribute!="idempotency_capacity"}
            - group:ovid_capacity_use:ratio offset 1m) / 60
          or (group:ovid_capacity_use:ratio - 17 / 16 * group:ovid_capacity_use:ratio offset 1m)
            / 60 > clamp_min(deriv(group:ovid_capacity_use:ratio[15m]), 0)
          or deriv(group:ovid_capacity_use:ratio{attribute="idempotency_capacity"}[15m])
            and max_over_time(group:ovid_capacity_use:ratio[15m])
              > 1.1 * min_over_time(group:ovid_capacity_use:ratio[15m])

      # The value is in seconds. The delay exceeds the minute, so a single jump does not count.
      # With growth that takes over five hours, CapacityNearlyReached comes first. Data that comes
      # and goes in cycles is not projected until it exceeds its last peak, if that was harmless.
      - alert: CapacityFillingUp
        expr: >-
          clamp_min(1 - group:ovid_capacity_use:ratio, 0) / (group:ovid_capacity_use:growth > 0)
            < 3600
          unless group:ovid_capacity_use:ratio{attribute!="idempotency_capacity"}
            <= (max_over_time(group:ovid_capacity_use:ratio[1h] offset 1m) < 0.8)
          unless max_over_time(group:ovid_capacity_use:ratio{attribute="idempotency_capacity"}[10m])
            <= 1.05 * (max_over_time(group:ovid_capacity_use:ratio[1h] offset 10m) < 0.8)
        for: 90s
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} will reach its {{ $labels.attribute }} in
            {{ $value | humanizeDuration }}; see `ovid status`
          description: At its recent rate of growth, a shard will reach a capacity within an hour.
          remedy: >-
            Find what grows with `ovid status`. Stop it, raise the attribute with `ovid apply`, or
            add shards. See docs/operating/stuck-work.md#full-shards.

      - alert: LimitReached
        expr: max without (node) (ovid_limits_reached) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            Group {{ $labels.group }} has reached a capacity, and refuses work; see `ovid status`
          description: A shard of an application has reached a capacity, and refuses work.
          remedy: >-
            Raise the attribute with `ovid apply` at once, add shards, or remove data. See
            docs/operating/troubleshooting.md#a-call-is-not-executed.

      - alert: Paused
        expr: max without (node) (ovid_is_paused) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Group {{ $labels.group }} is paused since a restore; see `ovid status`
          description: A restore keeps a group paused.
          remedy: >-
            For an application, run `ovid resume`. Otherwise `ovid status` shows what the restore
            waits for. See docs/operating/restore.md.

      # A box of version 0.7.0 or earlier reports only the expiry.
      - alert: CertificateExpires
        expr: >-
          (ovid_certificate_warning_timestamp_seconds
            or ovid_certificate_expiry_timestamp_seconds - 21 * 86400) < time()
        labels:
          severity: warning
        annotations:
          summary: >-
            A TLS certificate on box {{ $labels.node }} expires soon, or has expired; see
            `ovid status`
          description: A gateway's certificate is near the end of its lifetime, or has expired.
          remedy: Renew it. See docs/operating/security.md#rotating-tokens-and-certificates.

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
          description: No box reports to the exporter.
          remedy: Start the boxes. If they run, check the exporter's network and its observer key.

      - alert: ExporterDown
        expr: up{job="ovid"} == 0 or absent(up{job="ovid"})
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Prometheus cannot scrape `ovid metrics`
          description: Prometheus cannot scrape `ovid metrics`, so no other alert can fire.
          remedy: Start the exporter, and check that the scrape job is named `ovid`.
