# promtool test rules runs these. Each test lists all alerts that fire, so it also shows which ones do not.
rule_files: [../../../../docs/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a cluster without relays and local replicas
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 1x30}
      - {series: 'remit_raft_leader{job="remit", instance="1"}', values: 1x30}
      - {series: 'remit_local_replicas{job="remit", instance="1"}', values: 0x30}
    promql_expr_test:
      - expr: &firing count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m

  - name: a dead node
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RemitNodeDown", job="remit"}', value: 1}
          - {labels: '{alertname="RemitNoLeader", job="remit"}', value: 1}

  - name: the backup storage is down for ten minutes, and leaves a gap
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_raft_leader{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_ready{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_backup_age_seconds{job="remit", instance="1"}', values: 2x9 60+60x9 2x70}
      - {series: 'remit_backup_snapshot_age_seconds{job="remit", instance="1"}', values: 0+60x90}
      - {series: 'remit_backup_gaps_total{job="remit", instance="1"}', values: 0x19 1x70}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RemitBackupLags", job="remit"}', value: 1}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="RemitBackupHasGap", job="remit"}', value: 1}
      - expr: *firing
        eval_time: 85m

  - name: an idle cluster uploads no snapshots
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_raft_leader{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_ready{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_backup_age_seconds{job="remit", instance="1"}', values: 0x90}
      - {series: 'remit_backup_snapshot_age_seconds{job="remit", instance="1"}', values: 86000+60x90}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RemitBackupSnapshotIsOld", job="remit"}', value: 1}

  - name: a node that is cut off says nothing about the backup
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_raft_leader{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_ready{job="remit", instance="1"}', values: 1x90}
      - {series: 'remit_backup_age_seconds{job="remit", instance="1"}', values: 2x90}
      - {series: 'remit_backup_snapshot_age_seconds{job="remit", instance="1"}', values: 0+60x90}
      - {series: 'remit_ready{job="remit", instance="2"}', values: 0x90}
      - {series: 'remit_backup_age_seconds{job="remit", instance="2"}', values: 0+60x90}
      - {series: 'remit_backup_snapshot_age_seconds{job="remit", instance="2"}', values: 86000+60x90}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RemitNodeNotReady", job="remit"}', value: 1}

  - name: a hold is one alert, which ends with the release
    interval: 1m
    input_series:
      - {series: 'remit_on_hold{job="remit", instance="1"}', values: 1x15 0x15}
      - {series: 'remit_on_hold{job="remit", instance="2"}', values: 1x15 0x15}
      - {series: 'remit_calls_total{job="remit", method="ReplicaService/Follow", reason="NODE_ON_HOLD"}', values: 0+60x15}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RemitOnHold", job="remit"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a stale mapping is one alert, which ends with the relay's progress
    interval: 1m
    input_series:
      - {series: 'remit_stale_mappings{job="remit", instance="1"}', values: 1x15 0x15}
      - {series: 'remit_stale_mappings{job="remit", instance="2"}', values: 1x15 0x15}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RemitMappingIsStale", job="remit"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a healthy relay is not a cluster without a leader
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x30}
      - {series: 'remit_sync_undrained_outboxes{job="remit-relay", instance="1"}', values: 0x30}
      - {series: 'remit_sync_rows{job="remit-relay", instance="1", state="pending"}', values: 9x30}
      - {series: 'remit_sync_mapping_drift_total{job="remit-relay", instance="1"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m

  - name: one of two relays is down
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x30}
      - {series: 'up{job="remit-relay", instance="2"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RemitRelayDown", job="remit-relay"}', value: 1}

  - name: one of two relays cannot deliver
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x30}
      - {series: 'up{job="remit-relay", instance="2"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay", instance="2"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RemitRelayDown", job="remit-relay"}', value: 1}

  - name: relays that never responded
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 0x30}
      - {series: 'up{job="remit-sync", instance="1"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RemitOutboxHasNoRelay", job="remit-relay"}', value: 1}
          - {labels: '{alertname="RemitOutboxHasNoRelay", job="remit-sync"}', value: 1}

  - name: a healthy job does not mask a stopped one
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay-a", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-a", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-a", instance="1"}', values: 0x30}
      - {series: 'up{job="remit-relay-b", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-b", instance="1"}', values: 1x5 0x25}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-b", instance="1"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RemitOutboxHasNoRelay", job="remit-relay-b"}', value: 1}

  - name: relays leave service discovery
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay-a", instance="1"}', values: 1x180}
      - {series: 'remit_sync_up{job="remit-relay-a", instance="1"}', values: 1x180}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-a", instance="1"}', values: 0x180}
      - {series: 'up{job="remit-relay-b", instance="1"}', values: 1 1 stale}
      - {series: 'remit_sync_up{job="remit-relay-b", instance="1"}', values: 1 1 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="RemitOutboxHasNoRelay", job="remit-relay-b"}', value: 1}
      - expr: *firing
        eval_time: 3h
        exp_samples:
          - {labels: '{alertname="RemitOutboxHasNoRelay", job="remit-relay-b"}', value: 1}

  - name: a relay is replaced
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="new"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay", instance="new"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="new"}', values: 0x30}
      - {series: 'up{job="remit-relay", instance="old"}', values: 1 1 stale}
      - {series: 'remit_sync_up{job="remit-relay", instance="old"}', values: 1 1 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m

  - name: lag alerts once for each job
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay-a", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-a", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-a", instance="1"}', values: 0x30}
      - {series: 'up{job="remit-relay-b", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-b", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-b", instance="1"}', values: 0x5 60+60x25}
      - {series: 'up{job="remit-relay-b", instance="2"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-b", instance="2"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-b", instance="2"}', values: 0x5 60+60x25}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RemitOutboxLags", job="remit-relay-b"}', value: 1}

  - name: an outbox has undelivered rows for a while
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x30}
      - {series: 'remit_sync_undrained_outboxes{job="remit-relay", instance="1"}', values: 0x5 1x5 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RemitOutboxIsNotDrained", job="remit-relay"}', value: 1}
      - expr: *firing
        eval_time: 20m

  - name: a relay cannot count the rows
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay-a", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-a", instance="1"}', values: 1x30}
      - {series: 'remit_sync_lag_seconds{job="remit-relay-a", instance="1"}', values: 0x30}
      - {series: 'up{job="remit-relay-b", instance="1"}', values: 1x30}
      - {series: 'remit_sync_up{job="remit-relay-b", instance="1"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RemitOutboxBacklogIsUnknown", job="remit-relay-b"}', value: 1}

  - name: drift
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x180}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x180}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x180}
      - {series: 'remit_sync_mapping_drift_total{job="remit-relay", instance="1"}', values: 0x70 1x110}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
      - expr: *firing
        eval_time: 72m
        exp_samples:
          - {labels: '{alertname="RemitMappingHasDrifted", job="remit-relay"}', value: 1}
      - expr: *firing
        eval_time: 140m

  - name: drift before the first scrape
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x90}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x90}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x90}
      - {series: 'remit_sync_mapping_drift_total{job="remit-relay", instance="1"}', values: 1x90}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RemitMappingHasDrifted", job="remit-relay"}', value: 1}
      - expr: *firing
        eval_time: 70m

  - name: a mapping has bad rows and drift, and later a suspended table
    interval: 1m
    input_series:
      - {series: 'up{job="remit-relay", instance="1"}', values: 1x90}
      - {series: 'remit_sync_up{job="remit-relay", instance="1"}', values: 1x90}
      - {series: 'remit_sync_lag_seconds{job="remit-relay", instance="1"}', values: 0x90}
      - {series: 'remit_sync_mapping_drift_total{job="remit-relay", instance="1"}', values: 1x90}
      - {series: 'remit_sync_mapping_rows{job="remit-relay", instance="1", state="bad"}', values: 1x20 0x69}
      - {series: 'remit_sync_mapping_rows{job="remit-relay", instance="1", state="holding"}', values: 1x20 0x69}
      - {series: 'remit_sync_mapping_blocked{job="remit-relay", instance="1"}', values: 0x75 1x14}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RemitMappingIsBlocked", job="remit-relay"}', value: 1}
          - {labels: '{alertname="RemitMappingHasBadRows", job="remit-relay"}', value: 1}
          - {labels: '{alertname="RemitMappingHasDrifted", job="remit-relay"}', value: 1}
      - expr: *firing
        eval_time: 70m
      - expr: *firing
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="RemitMappingIsBlocked", job="remit-relay"}', value: 1}

  - name: local replicas reconnect, exit and reload once
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 1x30}
      - {series: 'remit_raft_leader{job="remit", instance="1"}', values: 1x30}
      - {series: 'remit_calls_total{job="remit", instance="1", method="ReplicaService/Follow", reason="OK"}', values: 0+9x30}
      - {series: 'remit_calls_total{job="remit", instance="1", method="ReplicaService/Follow", reason="CANCELLED"}', values: 0+1x30}
      - {series: 'remit_calls_total{job="remit", instance="1", method="ReplicaService/Follow", reason="REPLICA_RELOAD_REQUIRED"}', values: 0 0 9x28}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
      - expr: *firing
        eval_time: 7m
      - expr: *firing
        eval_time: 20m

  - name: a local replica is rejected
    interval: 1m
    input_series:
      - {series: 'up{job="remit", instance="1"}', values: 1x30}
      - {series: 'remit_raft_leader{job="remit", instance="1"}', values: 1x30}
      - {series: 'remit_calls_total{job="remit", instance="1", method="ReplicaService/Follow", reason="REPLICA_TOO_OLD"}', values: 1+6x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RemitLocalReplicasFail", job="remit"}', value: 1}
