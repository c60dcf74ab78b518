# Alerting rules for remit. Scrape each cluster as one job whose name starts with remit, and the relays of each mapping as
# one job whose name starts with remit-relay or remit-sync.
# docs/reference/alerts.md is generated from this file: go test ./server/internal/metrics -run TestAlertsReference -update
groups:
  - name: remit
    rules:
      - alert: RemitNodeDown
        expr: up{job=~"remit.*", job!~"remit-(relay|sync).*"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: >-
            Prometheus cannot scrape a node. The node has stopped, or its metrics port is unreachable.
          action: >-
            Check the machine and the node's log. Restart the node, or replace it if its data is lost.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/nodes.md#replace-a-node
      - alert: RemitNoLeader
        expr: count by (job) (up{job=~"remit.*", job!~"remit-(relay|sync).*"}) unless on (job) remit_raft_leader == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader and cannot accept writes"
          description: >-
            No node that Prometheus can scrape is the leader. Without a leader, writes fail, and so do checks after `--staleness-bound`.
          action: >-
            Restore the quorum: a majority of the voters must be running and able to reach each other.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#quorum-loss
      - alert: RemitNodeNotReady
        expr: remit_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready to serve reads"
          description: >-
            A node is running, but does not serve reads.
          action: >-
            Request `/readyz` on the node's own machine. The response gives the reason.
      - alert: RemitOnHold
        expr: count by (job) (remit_on_hold == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A hold makes {{ $value }} of the nodes reject all checks"
          description: >-
            The cluster is on hold, so its nodes reject all checks.
          action: >-
            Finish the repairs, and release the hold. `remit status` says whether lost revocations are still to be repeated.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/backup.md#hold-the-cluster
      - alert: RemitMappingIsStale
        expr: max by (job) (remit_stale_mappings > 0)
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} mappings are beyond their lag bound, so checks in their projects fail"
          description: >-
            No relay has made progress with a mapping for longer than its lag bound. Checks and lists in its project fail, unless they come
            from an authorizer. The leader's log names the project.
          action: >-
            Run `remit sync status`, and bring a relay back. To accept stale decisions meanwhile, raise the bound with `remit sync max-lag`.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/relay.md#the-lag-bound
      - alert: RemitNodeLags
        expr: max by (job) (remit_raft_applied_revision) - on (job) group_right remit_raft_applied_revision > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} revisions behind"
          description: >-
            A node is more than 10,000 revisions behind the most current node.
          action: >-
            Unless the node has just restarted, check its disk, CPU and network.
      - alert: RemitLeaderChangesOften
        expr: increase(remit_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value }} leader changes in 15 minutes"
          description: >-
            A node has seen more than four leader changes in 15 minutes. Writes wait or fail during each election.
          action: >-
            Check the network between the nodes, and look for an overloaded disk or CPU.
      - alert: RemitWritesAreSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(remit_raft_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 commit latency is {{ $value }} s"
          description: >-
            The 99th percentile of commit latency, over five minutes, exceeds 500 ms.
          action: >-
            Compare it with `remit_raft_apply_duration_seconds`. If that is low, the time goes into replication, so check the voters' disks
            and the network.
      - alert: RemitChecksAreSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(remit_check_duration_seconds_bucket{consistency="minimize_latency"}[5m]))) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 check latency on {{ $labels.instance }} is {{ $value }} s"
          description: >-
            On one node, the 99th percentile of check latency, over five minutes, exceeds 50 ms. Only checks with the consistency
            `minimize_latency` count, because the others can wait for the leader.
          action: >-
            Check the node's CPU. `remit_waiting_turns` shows whether expensive reads are queued.
      - alert: RemitInternalErrors
        expr: increase(remit_internal_errors_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} returned an internal error"
          description: >-
            In the last five minutes, a request failed because of a bug in remit.
          action: >-
            Find the error in the node's log, and report the bug with it.
      - alert: RemitCallsAreLimited
        expr: sum by (instance) (rate(remit_calls_total{reason=~"RATE_LIMIT_EXCEEDED|NODE_BUSY|READ_TOO_EXPENSIVE"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects {{ $value }} requests per second because of rate limits or overload"
          description: >-
            A node rejects more than one request per second because of a rate limit, because it is overloaded, or because a read is too
            expensive.
          action: >-
            The `reason` label of `remit_calls_total` tells these apart. For rate limits, the node's log names the keys: raise their limits
            with `remit limits`.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/reference/limits.md#rate-limits
      - alert: RemitSnapshotsFail
        expr: increase(remit_raft_snapshot_failures_total[30m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots, so its Raft log is growing"
          description: >-
            A snapshot failed in the last 30 minutes. Until one succeeds, the node cannot compact its Raft log.
          action: >-
            Check the node's log. Usually the disk is full.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#low-disk-space
      # A node that is cut off does not hear of uploads, so only ready nodes count.
      - alert: RemitBackupLags
        expr: max by (job) (remit_backup_age_seconds and remit_ready == 1) > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The oldest write that is not backed up has waited for {{ $value | humanizeDuration }}"
          description: >-
            A write has waited for more than a minute to reach the continuous backup. Losing all disks would lose that write.
          action: >-
            Check the leader's log, the backup's storage and its credentials.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/backup.md#storage
      - alert: RemitBackupHasGap
        expr: max by (job) (increase(remit_backup_gaps_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The backup restarted from a snapshot in the last hour, so some times before it cannot be restored"
          description: >-
            In the last hour, the continuous backup started again from a snapshot, so some times before that cannot be restored. This
            happens when the storage is down for longer than `--backup-buffer` lasts.
          action: >-
            Run `remit backup list` to see the gap. If it recurs, raise `--backup-buffer`.
      - alert: RemitBackupSnapshotIsOld
        expr: max by (job) (remit_backup_snapshot_age_seconds and remit_ready == 1) > 24 * 60 * 60
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The newest snapshot in the backup is {{ $value | humanizeDuration }} old"
          description: >-
            The newest snapshot in the continuous backup is more than a day old, so a restore has to replay more of the log. In a cluster
            without writes, this is the only sign of broken storage.
          action: >-
            Check the leader's log. If you raise `--backup-snapshot-interval`, keep this alert's threshold above it.
      - alert: RemitDecisionsAreDropped
        expr: increase(remit_decisions_dropped_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped {{ $value }} decision log records"
          description: >-
            In the last five minutes, a node dropped records of the decision log because its target was slow or down.
          action: >-
            Fix the target, or log fewer checks.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/audit-logs.md#decision-log
      - alert: RemitRoutesAreStale
        expr: remit_forward_auth_routes_stale == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reload its route table, and would not start with it"
          description: >-
            The route table in `--forward-auth-routes` is invalid or unreadable. The node keeps using an earlier version, but would fail to
            start.
          action: >-
            Fix the line that the node's log names, before the node restarts.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/guides/reverse-proxy.md#the-route-table
      - alert: RemitProxyIsMisconfigured
        expr: increase(remit_forward_auth_requests_total{result=~"invalid_proxy_key|misconfigured"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects a reverse proxy's requests: {{ $labels.result }}"
          description: >-
            In the last five minutes, a reverse proxy sent a request with a wrong key or configuration. Its users get status 500.
          action: >-
            Look for `forward auth request failed` in the node's log.
      - alert: RemitClockIsWrong
        expr: abs(remit_clock_ahead_seconds) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock on {{ $labels.instance }} differs from the majority of voters by {{ $value }} s"
          description: >-
            A node's clock differs from the clocks of most voters by more than three seconds. Clocks affect when access expires.
          action: >-
            Run NTP on the node that `remit members` names.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/concepts/expiry.md
      - alert: RemitCertificateEndsSoon
        expr: remit_certificate_expiration_timestamp_seconds - time() < 14 * 24 * 60 * 60
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: >-
            A node's certificate or its CA certificate expires within 14 days. After that, new connections fail.
          action: >-
            Renew the certificate. If your certificates are valid for less than two months, lower this alert's threshold.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/tls.md#renew-a-certificate
      - alert: RemitDiskIsNearlyFull
        expr: remit_disk_free_bytes < 1024 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space"
          description: >-
            The disk with a node's data directory has less than 1 GiB free. Below `--min-free-disk`, the node does not lead or accept
            writes.
          action: >-
            Free disk space, or enlarge the disk.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#low-disk-space
      - alert: RemitMemoryIsNearlyFull
        expr: remit_state_bytes > 0.9 * remit_state_limit_bytes and remit_state_limit_bytes > 0 and remit_raft_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The data exceeds 90 % of the limit set by the smallest node's memory"
          description: >-
            The data exceeds 90% of its limit, which depends on the node with the least memory.
          action: >-
            Add memory, or delete data.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#out-of-memory
      # A replica that cannot follow retries at least every ten seconds. A single failure does not last long enough to fire.
      - alert: RemitLocalReplicasFail
        expr: sum by (job, reason) (rate(remit_calls_total{method="ReplicaService/Follow", reason!~"OK|CANCELLED|NODE_ON_HOLD"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Local replicas cannot follow the cluster: {{ $labels.reason }}"
          description: >-
            Nodes keep rejecting the Go SDK's local replicas, or keep making them reload.
          action: >-
            Fix the cause that the alert's `reason` label names.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#a-local-replica-is-not-in-use
  - name: remit-relay
    rules:
      # The last day's samples keep a job known after its relays have left service discovery.
      - alert: RemitOutboxHasNoRelay
        expr: group by (job) (up{job=~"remit-(relay|sync).*"} or last_over_time(remit_sync_up[1d])) unless on (job) remit_sync_up == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No relay of {{ $labels.job }} is delivering, so revocations do not take effect"
          description: >-
            No relay of a mapping can deliver, or all are down or gone. Revocations do not take effect. The alert keeps firing for a day
            after the last relay has left service discovery.
          action: >-
            Start a relay, or fix the error in the relays' logs. If you have retired the relays, silence the alert.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#no-relay-is-delivering
      - alert: RemitRelayDown
        expr: (up{job=~"remit-(relay|sync).*"} == 0 or remit_sync_up == 0) and on (job) remit_sync_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Relay {{ $labels.instance }} of {{ $labels.job }} cannot be scraped or cannot deliver"
          description: >-
            One relay is down or cannot deliver, while another one can. Changes still arrive.
          action: >-
            Check that relay's log.
      # All relays of a mapping report the same backlog.
      - alert: RemitOutboxLags
        expr: max by (job) (remit_sync_lag_seconds) > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The oldest pending change of {{ $labels.job }} has waited for {{ $value | humanizeDuration }}"
          description: >-
            The oldest pending change of a mapping is more than 30 seconds old.
          action: >-
            Run `remit sync status`, and find the cause of the delay.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/troubleshooting.md#the-outbox-lags
      - alert: RemitOutboxIsNotDrained
        expr: max by (job) (remit_sync_undrained_outboxes) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The database of {{ $labels.job }} has an outbox that nothing delivers, so a revocation may be missing"
          description: >-
            An outbox of an earlier release has undelivered rows, or the relay cannot read it. This release does not deliver
            them, so access that they revoke may still be allowed. The mapping is delivered as usual.
          action: >-
            `remit sync status` names the table. Drain it with a relay of the previous release, and then drop it.
          runbook_url: https://github.com/remit-io/remit/blob/main/CHANGELOG.md#replace-the-outbox-and-reconcile
      - alert: RemitOutboxBacklogIsUnknown
        expr: group by (job) (remit_sync_up == 1) unless on (job) remit_sync_lag_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The relays of {{ $labels.job }} cannot count its rows, so the alerts for lag and bad rows cannot fire"
          description: >-
            The relays cannot count the pending rows within five seconds, so the alerts for lag and bad rows cannot fire.
          action: >-
            Run `remit sync status`, and check the database's load.
      - alert: RemitMappingIsBlocked
        expr: max by (job) (remit_sync_mapping_blocked > 0 or remit_sync_mapping_rows{state="holding"} > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} cannot follow a table, apply a restriction or load its mapping, so a revocation may be missing"
          description: >-
            A revocation may be missing. The relay cannot follow a mapped table or apply a restriction, a load awaits its confirmation,
            access is withheld after a failover, a repair is stuck, or a restore has mixed two deployments.
          action: >-
            `remit sync status` shows the cause. If a trigger is disabled or has lost `ALWAYS`, run `remit sync init --mapping FILE`. After
            a failover, review the withheld access.
          runbook_url: https://github.com/remit-io/remit/blob/main/docs/operations/database-failover.md#review-withheld-access
      - alert: RemitMappingHasBadRows
        expr: max by (job) (remit_sync_mapping_rows{state="bad"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} bad rows, which give no access"
          description: >-
            At least one mapped row is invalid or was rejected by remit, and so gives no access.
          action: >-
            Correct the rows that `remit sync status` lists, or the policy.
      # increase alone would miss what a new relay counts before its first scrape.
      - alert: RemitMappingHasDrifted
        expr: >-
          sum by (job) ((remit_sync_mapping_drift_total unless remit_sync_mapping_drift_total offset 1h) or increase(remit_sync_mapping_drift_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} repaired records in the last hour, so a revocation may have been late"
          description: >-
            In the last hour, the relay repaired records in remit that differed from the mapped tables. Authorizers do not wait for
            such changes.
          action: >-
            Find the repaired records in the relay's log, and look for writes that fire no trigger.
