# Alerts for Themis. They take one job for one cluster or store, and need Prometheus 2.42.
# `keep_firing_for` spans a restart, in which a gauge is missing or begins anew. A counter may have
# risen before the first scrape of its process, which `increase` does not see.
groups:
  - name: themis
    rules:
      - alert: ThemisUnavailable
        # A node that is cut off says `failed` by itself. The second part: no node has a verdict.
        expr: |
          min by (job, store) (themis_health_verdict) == 2
          or count by (job) (
            last_over_time(themis_health_verdict[1h])
            or themis_node_ready
            or last_over_time(ALERTS{alertname="ThemisNodeDown"}[10m])
          ) unless on (job) themis_health_verdict
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'A part of the data of {{ $labels.job }} cannot be read or written.'
          runbook: docs/RUNBOOKS.md#themisunavailable
      - alert: ThemisNodeDown
        # The alert itself remembers for longer than a day that the job is one of Themis.
        expr: |
          (up == 0 or changes(up[30m]) >= 10) and on (job) (
            last_over_time(themis_health_verdict[1d])
            or themis_node_ready
            or last_over_time(ALERTS{alertname="ThemisNodeDown"}[10m])
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer, or keeps restarting.'
          runbook: docs/RUNBOOKS.md#themisnodedown
      - alert: ThemisDegraded
        # A failure that is too short for ThemisUnavailable does not start the time again.
        expr: |
          max by (job, store) (themis_health_verdict) > 0
          and min by (job, store) (min_over_time(themis_health_verdict[3m])) < 2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} serves, but is not healthy.'
          runbook: docs/RUNBOOKS.md#themisdegraded
      - alert: ThemisZoneCritical
        # A new leader reports nothing about large values until it has surveyed them.
        expr: max by (job, zone) (themis_health_zone_critical) == 1
        for: 10m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} would not survive the loss of zone {{ $labels.zone }}.'
          runbook: docs/RUNBOOKS.md#themiszonecritical
      - alert: ThemisBudgetBurnsFast
        expr: |
          max by (job, slo) (
            themis_slo_burn_rate{window="1h"} > 14.4
            and ignoring (window) themis_slo_burn_rate{window="5m"} > 14.4
            or themis_slo_burn_rate{window="6h"} > 6
            and ignoring (window) themis_slo_burn_rate{window="30m"} > 6
          )
        for: 2m
        keep_firing_for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} spends its error budget of {{ $labels.slo }} quickly.'
          runbook: docs/RUNBOOKS.md#themisbudgetburnsfast
      - alert: ThemisBudgetBurnsSlowly
        expr: |
          max by (job, slo) (
            themis_slo_burn_rate{window="3d"} > 1
            and ignoring (window) themis_slo_burn_rate{window="6h"} > 1
          )
        for: 1h
        keep_firing_for: 5m
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.job }} misses its objective of {{ $labels.slo }}.'
          runbook: docs/RUNBOOKS.md#themisbudgetburnsslowly
      - alert: ThemisCallsFail
        # Calls that are refused for overload burn no error budget.
        expr: |
          sum by (job, store) (rate(themis_call_failures_total[5m]))
          / sum by (job, store) (rate(themis_calls_total[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the calls to {{ $labels.job }} fail.'
          runbook: docs/RUNBOOKS.md#themiscallsfail
      - alert: ThemisReplicaLags
        expr: max by (job, node) (themis_replica_lag_seconds) > 10
        for: 5m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} of {{ $labels.job }} is behind its leaders.'
          runbook: docs/RUNBOOKS.md#themisreplicalags
      - alert: ThemisCopyStalls
        expr: |
          min by (job, node, shard_id) (themis_copy_stalled_seconds) > 60
          or max by (job, node, shard_id) (themis_copy_attempt) > 2
        for: 2m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} of {{ $labels.job }} does not catch up in shard {{ $labels.shard_id }}.'
          runbook: docs/RUNBOOKS.md#themiscopystalls
      - alert: ThemisDiskFillsUp
        expr: |
          themis_disk_free_bytes / themis_disk_total_bytes < 0.1
          or themis_disk_free_bytes / themis_disk_total_bytes < 0.4
          and predict_linear(themis_disk_free_bytes[6h], 86400) < 0
          and themis_disk_free_bytes offset 1h
        for: 10m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full, or will be within a day.'
          runbook: docs/RUNBOOKS.md#themisdiskfillsup
      - alert: ThemisDiskSlow
        expr: themis_disk_slow == 1
        for: 2m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is slow or hangs.'
          runbook: docs/RUNBOOKS.md#themisdiskslow
      - alert: ThemisLeadersFlap
        # Only a deposed leader knows the cause. The second part is for crashes and earlier
        # releases; it counts planned transfers too, so it leaves room for a rolling restart.
        expr: |
          sum by (job, cause) (increase(themis_leader_losses_total[15m])) >= 4
          or on (job) label_replace(
            max by (job) (increase(themis_shard_leader_changes_total[15m])) >= 20,
            "cause", "unknown", "", ""
          )
        labels: { severity: warning }
        annotations:
          summary: 'The shards of {{ $labels.job }} keep losing their leaders; cause: {{ $labels.cause }}.'
          runbook: docs/RUNBOOKS.md#themisleadersflap
      - alert: ThemisStateDamaged
        expr: |
          increase(themis_state_checksum_failures_total[1h]) > 0
          or increase(themis_state_rebuilds_total[1h]) > 0
          or (themis_state_checksum_failures_total > 0 or themis_state_rebuilds_total > 0)
          and on (job, instance) time() - process_start_time_seconds < 3600
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} has returned damaged data.'
          runbook: docs/RUNBOOKS.md#themisstatedamaged
      - alert: ThemisFileRepaired
        # A rebuilt state has the alert above. The other kinds say nothing about this disk.
        expr: |
          increase(themis_file_repairs_total{kind!~"state|crash|rejoin|archive|order"}[1h]) > 0
          or themis_file_repairs_total{kind!~"state|crash|rejoin|archive|order"} > 0
          and on (job, instance) time() - process_start_time_seconds < 3600
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has repaired a damaged file ({{ $labels.kind }}).'
          runbook: docs/RUNBOOKS.md#themisfilerepaired
      - alert: ThemisCertificateExpires
        expr: max by (job, instance) (themis_certificates_expiring) > 0
        for: 1m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }}, or of one of its clients, expires soon.'
          runbook: docs/RUNBOOKS.md#themiscertificateexpires
      - alert: ThemisArchiveLags
        expr: min by (job, store) (themis_archive_lag_seconds) > 30
        for: 2m
        keep_firing_for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'New writes of {{ $labels.job }} are not in its archive.'
          runbook: docs/RUNBOOKS.md#themisarchivelags
      - alert: ThemisArchiveGap
        expr: |
          sum by (job, store) (
            increase(themis_archive_gaps_total[1h]) > 0
            or themis_archive_gaps_total > 0
            and on (job, instance) time() - process_start_time_seconds < 3600
          )
        labels: { severity: warning }
        annotations:
          summary: 'The archive of {{ $labels.job }} cannot restore some points in time.'
          runbook: docs/RUNBOOKS.md#themisarchivegap
      - alert: ThemisArchiveFenced
        expr: max by (job, store) (themis_archive_fenced) == 1
        for: 1m
        keep_firing_for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Another store has taken over the archive of {{ $labels.job }}.'
          runbook: docs/RUNBOOKS.md#themisarchivefenced
      - alert: ThemisPowerOffFails
        expr: |
          sum by (job) (
            increase(themis_power_offs_total{outcome="failed"}[15m]) > 0
            or themis_power_offs_total{outcome="failed"} > 0
            and on (job, instance) time() - process_start_time_seconds < 900
          )
        labels: { severity: warning }
        annotations:
          summary: 'The fence agent of {{ $labels.job }} could not power off a silent node.'
          runbook: docs/RUNBOOKS.md#themispowerofffails
      - alert: ThemisSagaParked
        expr: |
          sum by (job) (
            increase(themis_saga_transactions_total{result="parked"}[1h]) > 0
            or themis_saga_transactions_total{result="parked"} > 0
            and on (job, instance) time() - process_start_time_seconds < 3600
          )
        labels: { severity: warning }
        annotations:
          summary: 'A saga of {{ $labels.job }} waits for an operator.'
          runbook: docs/RUNBOOKS.md#themissagaparked
      - alert: ThemisCommitStuck
        expr: max by (job) (themis_oldest_commit_seconds) > 30
        keep_firing_for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A commit of {{ $labels.job }} does not end, and may lock its keys.'
          runbook: docs/RUNBOOKS.md#themiscommitstuck
