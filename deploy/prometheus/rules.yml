# Alerts for Themis. They take one job for one cluster or store.
groups:
  - name: themis
    rules:
      - alert: ThemisUnavailable
        # A node that is cut off says `failed` by itself.
        expr: min by (job) (themis_health_verdict) == 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'A part of the data of {{ $labels.job }} cannot be read or written.'
          runbook: docs/RUNBOOKS.md#themisunavailable
      - alert: ThemisNodeDown
        expr: up == 0 and on (job, instance) last_over_time(themis_health_verdict[1d])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer.'
          runbook: docs/RUNBOOKS.md#themisnodedown
      - alert: ThemisDegraded
        expr: max by (job) (themis_health_verdict) > 0 and min by (job) (themis_health_verdict) < 2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} serves, but is not healthy.'
          runbook: docs/RUNBOOKS.md#themisdegraded
      - alert: ThemisBudgetBurnsFast
        expr: |
          max by (job, slo) (
            themis_slo_burn_rate{window="1h"} > 14.4
            and ignoring (window) themis_slo_burn_rate{window="5m"} > 14.4
            or themis_slo_burn_rate{window="6h"} > 6
            and ignoring (window) themis_slo_burn_rate{window="30m"} > 6
          )
        for: 2m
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
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.job }} misses its objective of {{ $labels.slo }}.'
          runbook: docs/RUNBOOKS.md#themisbudgetburnsslowly
      - alert: ThemisReplicaLags
        expr: max by (job, node) (themis_replica_lag_seconds) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.node }} of {{ $labels.job }} is behind its leaders.'
          runbook: docs/RUNBOOKS.md#themisreplicalags
      - alert: ThemisDiskFillsUp
        expr: |
          themis_disk_free_bytes / themis_disk_total_bytes < 0.1
          or themis_disk_free_bytes / themis_disk_total_bytes < 0.4
          and predict_linear(themis_disk_free_bytes[6h], 86400) < 0
          and themis_disk_free_bytes offset 1h
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full, or will be within a day.'
          runbook: docs/RUNBOOKS.md#themisdiskfillsup
      - alert: ThemisDiskSlow
        expr: themis_disk_slow == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is slow or hangs.'
          runbook: docs/RUNBOOKS.md#themisdiskslow
      - alert: ThemisStateDamaged
        expr: |
          increase(themis_state_checksum_failures_total[1h]) > 0
          or increase(themis_state_rebuilds_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} has returned damaged data.'
          runbook: docs/RUNBOOKS.md#themisstatedamaged
      - alert: ThemisCertificateExpires
        expr: min by (job, instance) (themis_certificate_expiry_seconds) < 7 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires within seven days.'
          runbook: docs/RUNBOOKS.md#themiscertificateexpires
      - alert: ThemisArchiveLags
        expr: min by (job) (themis_archive_lag_seconds) > 30
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'New writes of {{ $labels.job }} are not in its archive.'
          runbook: docs/RUNBOOKS.md#themisarchivelags
      - alert: ThemisArchiveFenced
        expr: max by (job) (themis_archive_fenced) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Another store has taken over the archive of {{ $labels.job }}.'
          runbook: docs/RUNBOOKS.md#themisarchivefenced
      - alert: ThemisPowerOffFails
        expr: sum by (job) (increase(themis_power_offs_total{outcome="failed"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The fence agent of {{ $labels.job }} could not power off a silent node.'
          runbook: docs/RUNBOOKS.md#themispowerofffails
      - alert: ThemisSagaParked
        expr: sum by (job) (increase(themis_saga_transactions_total{result="parked"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A saga of {{ $labels.job }} waits for an operator.'
          runbook: docs/RUNBOOKS.md#themissagaparked
