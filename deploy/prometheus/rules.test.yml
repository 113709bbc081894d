# promtool test rules rules.test.yml
# In each case the job "bad" fires the alert, and the job "ok" does not.
rule_files: [rules.yml]
tests:
  - name: 'ThemisUnavailable: 2 is failed'
    interval: 1m
    input_series:
      - { series: 'themis_health_verdict{job="bad",instance="a"}', values: 2x90 }
      - { series: 'themis_health_verdict{job="ok",instance="b"}', values: 1x90 }
      - { series: 'themis_health_verdict{job="ok",instance="cut off"}', values: 2x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisUnavailable",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisNodeDown: other programs are not meant'
    interval: 1m
    input_series:
      - { series: 'up{job="bad",instance="a"}', values: 1 0x90 }
      - { series: 'up{job="ok",instance="b"}', values: 0x90 }
      - { series: 'themis_health_verdict{job="bad",instance="a"}', values: 0 stale }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisNodeDown",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisNodeDown: a node that keeps restarting'
    interval: 1m
    input_series:
      - { series: 'up{job="bad",instance="a"}', values: 1x60 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 }
      - { series: 'up{job="ok",instance="b"}', values: 1x70 0 1 0 1 1 1 }
      - { series: 'themis_health_verdict{job="bad",instance="a"}', values: 0x90 }
      - { series: 'themis_health_verdict{job="ok",instance="b"}', values: 0x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisNodeDown",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisUnavailable: one of the stores of a registry'
    interval: 1m
    input_series:
      - { series: 'themis_health_verdict{job="bad",instance="a",store="x"}', values: 2x90 }
      - { series: 'themis_health_verdict{job="bad",instance="a",store="y"}', values: 0x90 }
      - { series: 'themis_health_verdict{job="ok",instance="b",store="x"}', values: 0x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisUnavailable",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisDegraded: a restart is too short'
    interval: 1m
    input_series:
      - { series: 'themis_health_verdict{job="bad",instance="a"}', values: 1x90 }
      - { series: 'themis_health_verdict{job="bad",instance="cut off"}', values: 2x90 }
      - { series: 'themis_health_verdict{job="ok",instance="b"}', values: 0x69 1x5 0x20 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisDegraded",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisDegraded: short failures in between count, a long one is another alert'
    interval: 1m
    input_series:
      - { series: 'themis_health_verdict{job="bad",instance="a"}', values: 1x68 2 1x20 }
      - { series: 'themis_health_verdict{job="failed",instance="b"}', values: 2x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisDegraded",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisZoneCritical: it names the zone, and a move is too short'
    interval: 1m
    input_series:
      - { series: 'themis_health_zone_critical{job="bad",instance="a",zone="east"}', values: 1x72 0 1x20 }
      - { series: 'themis_health_zone_critical{job="bad",instance="a",zone="west"}', values: 0x90 }
      - { series: 'themis_health_zone_critical{job="ok",instance="b",zone="east"}', values: 0x69 1x5 0x20 }
    promql_expr_test:
      - expr: count by (job, zone) (ALERTS{alertname="ThemisZoneCritical",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad",zone="east"}', value: 1 }]
  - name: 'ThemisBudgetBurnsFast: the short window ends the alert'
    interval: 1m
    input_series:
      - series: 'themis_slo_burn_rate{slo="availability",window="1h",job="bad",instance="a"}'
        values: 20x90
      - series: 'themis_slo_burn_rate{slo="availability",window="1h",job="ok",instance="b"}'
        values: 20x90
      - series: 'themis_slo_burn_rate{slo="availability",window="5m",job="bad",instance="a"}'
        values: 20x90
      - series: 'themis_slo_burn_rate{slo="availability",window="5m",job="ok",instance="b"}'
        values: 0x90
      - series: 'themis_slo_burn_rate{slo="availability",window="6h",job="bad",instance="a"}'
        values: 3x90
      - series: 'themis_slo_burn_rate{slo="availability",window="6h",job="ok",instance="b"}'
        values: 7x90
      - series: 'themis_slo_burn_rate{slo="availability",window="30m",job="bad",instance="a"}'
        values: 20x90
      - series: 'themis_slo_burn_rate{slo="availability",window="30m",job="ok",instance="b"}'
        values: 5x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisBudgetBurnsFast",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisBudgetBurnsSlowly: both windows count'
    interval: 1m
    input_series:
      - series: 'themis_slo_burn_rate{slo="availability",window="3d",job="bad",instance="a"}'
        values: 2x90
      - series: 'themis_slo_burn_rate{slo="availability",window="3d",job="ok",instance="b"}'
        values: 0.5x90
      - series: 'themis_slo_burn_rate{slo="availability",window="6h",job="bad",instance="a"}'
        values: 2x90
      - series: 'themis_slo_burn_rate{slo="availability",window="6h",job="ok",instance="b"}'
        values: 2x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisBudgetBurnsSlowly",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisCallsFail: a twentieth of the calls of all nodes, for longer than a burst'
    interval: 1m
    input_series:
      - { series: 'themis_calls_total{kind="read",job="bad",instance="a"}', values: 0+100x90 }
      - { series: 'themis_calls_total{kind="write",job="bad",instance="b"}', values: 0+100x90 }
      - { series: 'themis_call_failures_total{job="bad",instance="a"}', values: 0+12x90 }
      - { series: 'themis_calls_total{kind="read",job="ok",instance="c"}', values: 0+100x90 }
      - { series: 'themis_calls_total{kind="write",job="ok",instance="d"}', values: 0+100x90 }
      - { series: 'themis_call_failures_total{job="ok",instance="c"}', values: 0+8x90 }
      - { series: 'themis_call_failures_total{job="ok",instance="d"}', values: 0x71 100x20 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisCallsFail",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisReplicaLags: ten seconds'
    interval: 1m
    input_series:
      - { series: 'themis_replica_lag_seconds{node="3",job="bad",instance="a"}', values: 11x90 }
      - { series: 'themis_replica_lag_seconds{node="3",job="ok",instance="b"}', values: 9x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisReplicaLags",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisCopyStalls: not while a former leader goes on'
    interval: 1m
    input_series:
      - { series: 'themis_copy_stalled_seconds{node="3",job="bad",instance="a"}', values: 0+60x90 }
      - { series: 'themis_copy_stalled_seconds{node="3",job="ok",instance="b"}', values: 0+60x90 }
      - { series: 'themis_copy_stalled_seconds{node="3",job="ok",instance="c"}', values: 0x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisCopyStalls",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisDiskFillsUp: a disk that shrinks, and one that stays'
    interval: 1m
    input_series:
      - { series: 'themis_disk_free_bytes{job="bad",instance="a"}', values: 390-1x90 }
      - { series: 'themis_disk_free_bytes{job="ok",instance="b"}', values: 150x90 }
      - { series: 'themis_disk_total_bytes{job="bad",instance="a"}', values: 1000x90 }
      - { series: 'themis_disk_total_bytes{job="ok",instance="b"}', values: 1000x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisDiskFillsUp",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisDiskSlow: one slow minute passes'
    interval: 1m
    input_series:
      - { series: 'themis_disk_slow{job="bad",instance="a"}', values: 1x90 }
      - { series: 'themis_disk_slow{job="ok",instance="b"}', values: 0x74 1 0x20 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisDiskSlow",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisLeadersFlap: with its cause, and not for a rolling restart'
    interval: 1m
    input_series:
      - { series: 'themis_leader_losses_total{job="bad",instance="a",cause="stall"}', values: 0+1x90 }
      - { series: 'themis_leader_losses_total{job="bad",instance="a",cause="disk"}', values: 0x90 }
      - { series: 'themis_shard_leader_changes_total{job="bad",instance="a"}', values: 0+2x90 }
      - { series: 'themis_shard_leader_changes_total{job="old",instance="b"}', values: 0+2x90 }
      - { series: 'themis_leader_losses_total{job="ok",instance="c",cause="stall"}', values: 0x70 2x20 }
      - { series: 'themis_shard_leader_changes_total{job="ok",instance="c"}', values: 0x70 10x20 }
    promql_expr_test:
      - expr: count by (job, cause) (ALERTS{alertname="ThemisLeadersFlap",alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - { labels: '{job="bad",cause="stall"}', value: 1 }
          - { labels: '{job="old",cause="unknown"}', value: 1 }
  - name: 'ThemisStateDamaged: within the last hour'
    interval: 1m
    input_series:
      - { series: 'themis_state_rebuilds_total{job="bad",instance="a"}', values: 0x50 1x40 }
      - { series: 'themis_state_rebuilds_total{job="ok",instance="b"}', values: 0 1x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisStateDamaged",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisFileRepaired: within the last hour or at a start, and not after a crash'
    interval: 1m
    input_series:
      - { series: 'themis_file_repairs_total{kind="table",job="bad",instance="a"}', values: 0x50 1x40 }
      - { series: 'themis_file_repairs_total{kind="log",job="bad",instance="b"}', values: 1x90 }
      - { series: 'process_start_time_seconds{job="bad",instance="b"}', values: 0x69 4200x20 }
      - { series: 'themis_file_repairs_total{kind="table",job="ok",instance="c"}', values: 0 1x90 }
      - { series: 'themis_file_repairs_total{kind="crash",job="ok",instance="c"}', values: 0x50 1x40 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisFileRepaired",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 2 }]
  - name: 'ThemisCertificateExpires: its own or a client''s, and not for a short validity alone'
    interval: 1m
    input_series:
      - { series: 'themis_certificates_expiring{job="bad",instance="a",holder="self"}', values: 1x90 }
      - { series: 'themis_certificate_expiry_seconds{job="bad",instance="a"}', values: 900000x90 }
      - { series: 'themis_certificates_expiring{job="bad",instance="b",holder="client"}', values: 2x90 }
      - { series: 'themis_certificates_expiring{job="ok",instance="c",holder="self"}', values: 0x90 }
      - { series: 'themis_certificate_expiry_seconds{job="ok",instance="c"}', values: 3000x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisCertificateExpires",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 2 }]
  - name: 'ThemisArchiveLags: a node that is cut off does not count'
    interval: 1m
    input_series:
      - { series: 'themis_archive_lag_seconds{job="bad",instance="a"}', values: 40x90 }
      - { series: 'themis_archive_lag_seconds{job="ok",instance="b"}', values: 1x90 }
      - { series: 'themis_archive_lag_seconds{job="ok",instance="c"}', values: 900x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisArchiveLags",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisArchiveGap: within the last hour, or before the first scrape of a process'
    interval: 1m
    input_series:
      - { series: 'themis_archive_gaps_total{job="bad",instance="a"}', values: 0x50 1x40 }
      - { series: 'themis_archive_gaps_total{job="new",instance="b"}', values: 1x90 }
      - { series: 'process_start_time_seconds{job="new",instance="b"}', values: 0x69 4200x20 }
      - { series: 'themis_archive_gaps_total{job="ok",instance="c"}', values: 0 1x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisArchiveGap",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }, { labels: '{job="new"}', value: 1 }]
  - name: 'ThemisArchiveFenced: at any node'
    interval: 1m
    input_series:
      - { series: 'themis_archive_fenced{job="bad",instance="a"}', values: 1x90 }
      - { series: 'themis_archive_fenced{job="ok",instance="b"}', values: 0x90 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisArchiveFenced",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisPowerOffFails: within a quarter of an hour'
    interval: 1m
    input_series:
      - series: 'themis_power_offs_total{outcome="failed",job="bad",instance="a"}'
        values: 0x69 1x20
      - series: 'themis_power_offs_total{outcome="failed",job="ok",instance="b"}'
        values: 0 1x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisPowerOffFails",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisSagaParked: within the last hour'
    interval: 1m
    input_series:
      - series: 'themis_saga_transactions_total{result="parked",job="bad",instance="a"}'
        values: 0x50 1x40
      - series: 'themis_saga_transactions_total{result="parked",job="ok",instance="b"}'
        values: 0 1x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisSagaParked",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisCommitStuck: older than 30 seconds'
    interval: 1m
    input_series:
      - series: 'themis_oldest_commit_seconds{job="bad",instance="a"}'
        values: 0x70 60+60x20
      - series: 'themis_oldest_commit_seconds{job="ok",instance="b"}'
        values: 2x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisCommitStuck",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisUnavailable: all nodes are down'
    interval: 1m
    input_series:
      - series: 'themis_health_verdict{job="bad",instance="a"}'
        values: 0 stale
      - series: 'up{job="bad",instance="a"}'
        values: 1 0x90
      - series: 'themis_health_verdict{job="ok",instance="b"}'
        values: 0 stale
      - series: 'up{job="ok",instance="b"}'
        values: 1 0x90
      - series: 'themis_health_verdict{job="ok",instance="c"}'
        values: 1x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisUnavailable",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisUnavailable: all targets have vanished'
    interval: 1m
    input_series:
      - series: 'themis_health_verdict{job="bad",instance="a"}'
        values: 0x60 stale
      - series: 'themis_health_verdict{job="ok",instance="b"}'
        values: 0 stale
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisUnavailable",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisUnavailable: nodes of an older version wait without a verdict'
    interval: 1m
    input_series:
      - series: 'themis_node_ready{job="bad",instance="a"}'
        values: 0x90
      - series: 'themis_node_ready{job="ok",instance="b"}'
        values: 0x90
      - series: 'themis_health_verdict{job="ok",instance="c"}'
        values: 1x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisUnavailable",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisNodeDown: for longer than a day'
    interval: 4m
    input_series:
      - series: 'themis_health_verdict{job="bad",instance="a"}'
        values: 0 stale
      - series: 'up{job="bad",instance="a"}'
        values: 1 0x400
      - series: 'up{job="ok",instance="b"}'
        values: 0x400
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisNodeDown",alertstate="firing"})
        eval_time: 26h
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisNodeDown: a node that was never seen'
    interval: 1m
    input_series:
      - series: 'themis_health_verdict{job="bad",instance="a"}'
        values: 1x90
      - series: 'up{job="bad",instance="never"}'
        values: 0x90
      - series: 'up{job="ok",instance="b"}'
        values: 0x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisNodeDown",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisStateDamaged: counted before the first scrape of a process'
    interval: 1m
    input_series:
      - series: 'themis_state_rebuilds_total{job="bad",instance="a"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="bad",instance="a"}'
        values: 0x69 4200x20
      - series: 'themis_state_rebuilds_total{job="ok",instance="b"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="ok",instance="b"}'
        values: 0x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisStateDamaged",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisPowerOffFails: counted before the first scrape of a process'
    interval: 1m
    input_series:
      - series: 'themis_power_offs_total{outcome="failed",job="bad",instance="a"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="bad",instance="a"}'
        values: 0x69 4200x20
      - series: 'themis_power_offs_total{outcome="failed",job="ok",instance="b"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="ok",instance="b"}'
        values: 0x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisPowerOffFails",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisSagaParked: counted before the first scrape of a process'
    interval: 1m
    input_series:
      - series: 'themis_saga_transactions_total{result="parked",job="bad",instance="a"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="bad",instance="a"}'
        values: 0x69 4200x20
      - series: 'themis_saga_transactions_total{result="parked",job="ok",instance="b"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="ok",instance="b"}'
        values: 0x90
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisSagaParked",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisArchiveLags: a restarted node does not know the lag'
    interval: 1m
    input_series:
      - series: 'themis_archive_lag_seconds{job="bad",instance="a"}'
        values: 40x90
      - series: 'themis_archive_lag_seconds{job="bad",instance="c"}'
        values: Inf Inf Inf Inf
      - series: 'themis_archive_lag_seconds{job="ok",instance="b"}'
        values: 1x90
      - series: 'themis_archive_lag_seconds{job="ok",instance="c"}'
        values: Inf Inf Inf Inf
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisArchiveLags",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisDiskSlow: a restart does not end it'
    interval: 1m
    input_series:
      - series: 'themis_disk_slow{job="bad",instance="a"}'
        values: 1x72 stale 0 1x15
      - series: 'themis_disk_slow{job="ok",instance="b"}'
        values: 1x60 0x30
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisDiskSlow",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisArchiveFenced: a restart does not end it'
    interval: 1m
    input_series:
      - series: 'themis_archive_fenced{job="bad",instance="a"}'
        values: 1x72 stale 0 1x15
      - series: 'themis_archive_fenced{job="ok",instance="b"}'
        values: 1x60 0x30
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisArchiveFenced",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisReplicaLags: a restart does not end it'
    interval: 1m
    input_series:
      - series: 'themis_replica_lag_seconds{node="3",job="bad",instance="a"}'
        values: 11x72 stale 0 11x15
      - series: 'themis_replica_lag_seconds{node="3",job="ok",instance="b"}'
        values: 11x60 0x30
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisReplicaLags",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
  - name: 'ThemisCertificateExpires: a restart does not end it'
    interval: 1m
    input_series:
      - series: 'themis_certificates_expiring{job="bad",instance="a",holder="self"}'
        values: 1x72 stale 0 1x15
      - series: 'themis_certificates_expiring{job="ok",instance="b",holder="self"}'
        values: 1x60 0x30
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="ThemisCertificateExpires",alertstate="firing"})
        eval_time: 75m
        exp_samples: [{ labels: '{job="bad"}', value: 1 }]
