# Alerting rules for remit. Scrape each cluster as one job whose name starts with remit, and the relays of each outbox as one
# job whose name starts with remit-relay or remit-sync.
# docs/operations/monitoring.md explains how to respond to each alert.
groups:
  - name: remit
    rules:
      - alert: RemitNodeDown
        expr: up{job=~"remit.*", job!~"remit-(relay|sync).*"} == 0
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot be scraped"}
      - alert: RemitNoLeader
        expr: count by (job) (up{job=~"remit.*", job!~"remit-(relay|sync).*"}) unless on (job) remit_raft_leader == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "The cluster has no leader and cannot accept writes"}
      - alert: RemitNodeNotReady
        expr: remit_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is not ready to serve reads"}
      - alert: RemitOnHold
        expr: count by (job) (remit_on_hold == 1)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A hold makes {{ $value }} of the nodes reject all checks"}
      - alert: RemitNodeLags
        expr: max by (job) (remit_raft_applied_revision) - on (job) group_right remit_raft_applied_revision > 10000
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} revisions behind"}
      - alert: RemitLeaderChangesOften
        expr: increase(remit_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has seen {{ $value }} leader changes in 15 minutes"}
      - alert: RemitWritesAreSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(remit_raft_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "p99 commit latency is {{ $value }} s"}
      - alert: RemitChecksAreSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(remit_check_duration_seconds_bucket{consistency="minimize_latency"}[5m]))) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "p99 check latency on {{ $labels.instance }} is {{ $value }} s"}
      - alert: RemitInternalErrors
        expr: increase(remit_internal_errors_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} returned an internal error"}
      - alert: RemitCallsAreLimited
        expr: sum by (instance) (rate(remit_calls_total{reason=~"RATE_LIMIT_EXCEEDED|NODE_BUSY|READ_TOO_EXPENSIVE"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} rejects {{ $value }} requests per second because of rate limits or overload"}
      - alert: RemitSnapshotsFail
        expr: increase(remit_raft_snapshot_failures_total[30m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot write snapshots, so its Raft log is growing"}
      # A node that is cut off does not hear of uploads, so only ready nodes count.
      - alert: RemitBackupLags
        expr: max by (job) (remit_backup_age_seconds and remit_ready == 1) > 60
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The oldest write that is not backed up has waited for {{ $value | humanizeDuration }}"}
      - alert: RemitBackupHasGap
        expr: max by (job) (increase(remit_backup_gaps_total[1h])) > 0
        labels: {severity: warning}
        annotations: {summary: "The backup restarted from a snapshot in the last hour, so some times before it cannot be restored"}
      # The only sign of broken storage in a cluster without writes.
      - alert: RemitBackupSnapshotIsOld
        expr: max by (job) (remit_backup_snapshot_age_seconds and remit_ready == 1) > 24 * 60 * 60
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The newest snapshot in the backup is {{ $value | humanizeDuration }} old"}
      - alert: RemitDecisionsAreDropped
        expr: increase(remit_decisions_dropped_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} dropped {{ $value }} decision log records"}
      - alert: RemitRoutesAreStale
        expr: remit_forward_auth_routes_stale == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot reload its route table, and would not start with it"}
      - alert: RemitProxyIsMisconfigured
        expr: increase(remit_forward_auth_requests_total{result=~"invalid_proxy_key|misconfigured"}[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} rejects a reverse proxy's requests: {{ $labels.result }}"}
      - alert: RemitClockIsWrong
        expr: abs(remit_clock_ahead_seconds) > 3
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The clock on {{ $labels.instance }} differs from the majority of voters by {{ $value }} s"}
      - alert: RemitCertificateEndsSoon
        expr: remit_certificate_expiration_timestamp_seconds - time() < 14 * 24 * 60 * 60
        labels: {severity: warning}
        annotations: {summary: "The {{ $labels.certificate }} certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"}
      - alert: RemitDiskIsNearlyFull
        expr: remit_disk_free_bytes < 1024 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space"}
      - alert: RemitMemoryIsNearlyFull
        expr: remit_state_bytes > 0.9 * remit_state_limit_bytes and remit_state_limit_bytes > 0 and remit_raft_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The data exceeds 90 % of the limit set by the smallest node's memory"}
      # A replica that cannot follow retries at least every ten seconds. A single failure does not last long enough to fire.
      - alert: RemitLocalReplicasFail
        expr: sum by (job, reason) (rate(remit_calls_total{method="ReplicaService/Follow", reason!~"OK|CANCELLED|NODE_ON_HOLD"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Local replicas cannot follow the cluster: {{ $labels.reason }}"}
  - name: remit-relay
    rules:
      # The last day's samples keep an outbox known after its relays have left service discovery.
      - alert: RemitOutboxHasNoRelay
        expr: group by (job) (up{job=~"remit-(relay|sync).*"} or last_over_time(remit_sync_up[1d])) unless on (job) remit_sync_up == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "No relay of {{ $labels.job }} is delivering, so revocations do not take effect"}
      - alert: RemitRelayDown
        expr: (up{job=~"remit-(relay|sync).*"} == 0 or remit_sync_up == 0) and on (job) remit_sync_up == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Relay {{ $labels.instance }} of {{ $labels.job }} cannot be scraped or cannot deliver"}
      # All relays of an outbox report the same backlog.
      - alert: RemitOutboxLags
        expr: max by (job) (remit_sync_lag_seconds) > 30
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The oldest pending row of {{ $labels.job }} has waited for {{ $value | humanizeDuration }}"}
      - alert: RemitOutboxRowsAreRejected
        expr: max by (job) (remit_sync_rows{state="rejected"}) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has {{ $value }} rejected rows, which block their ordering keys"}
      - alert: RemitOutboxBacklogIsUnknown
        expr: group by (job) (remit_sync_up == 1) unless on (job) remit_sync_lag_seconds
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The relays of {{ $labels.job }} cannot count its rows, so the alerts for lag and rejected rows cannot fire"}
      # increase alone would miss what a new relay counts before its first scrape.
      - alert: RemitOutboxRowsHaveWarnings
        expr: >-
          sum by (job) ((remit_sync_warnings_total unless remit_sync_warnings_total offset 1h) or increase(remit_sync_warnings_total[1h])) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} delivered rows with warnings in the last hour, so a revocation may have missed its target"}
      - alert: RemitMappingIsBlocked
        expr: max by (job) (remit_sync_mapping_blocked > 0 or remit_sync_mapping_rows{state="holding"} > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} cannot follow a table, apply a restriction or load its mapping, so a revocation may be missing"
          description: "remit sync status shows the cause. If a trigger is disabled or has lost ALWAYS, run remit sync init --mapping FILE."
      - alert: RemitMappingHasBadRows
        expr: max by (job) (remit_sync_mapping_rows{state="bad"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} has {{ $value }} bad rows, which give no access"}
      - alert: RemitMappingHasDrifted
        expr: >-
          sum by (job) ((remit_sync_mapping_drift_total unless remit_sync_mapping_drift_total offset 1h) or increase(remit_sync_mapping_drift_total[1h])) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} repaired records in the last hour, which may have brought back access that was revoked by hand"}
