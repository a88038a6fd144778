# Alert rules for Prometheus. docs/alerts.md says what to do for each alert, and alerts_test.yml has the tests.
# Each cluster needs its own job, with a name that begins with "redraft".
groups:
  - name: redraft
    rules:
      - alert: RedraftClusterDown
        expr: max by (job) (up{job=~"redraft.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot reach any node of cluster {{ $labels.job }}."
          description: Start the nodes. If they are running, check the network and their certificates.

      - alert: RedraftClusterMissing
        expr: max by (job) (max_over_time(up{job=~"redraft.*"}[1d])) unless on (job) up{job=~"redraft.*"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "All targets of cluster {{ $labels.job }} have disappeared."
          description: Check the pods and the service discovery. If you removed the cluster, silence this alert for a day.

      - alert: RedraftNoLeader
        expr: max by (job) (redraft_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} has no leader and cannot accept writes."
          description: Start the nodes that are down, and check the network between the nodes.

      - alert: RedraftNoMajorityMargin
        expr: |
          redraft_raft_voters_reachable < redraft_raft_voters
          and redraft_raft_voters_reachable == floor(redraft_raft_voters / 2) + 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} will stop if one more voter fails."
          description: Start or replace the voters that are down. Do not restart any other node until then.

      - alert: RedraftNodeDown
        expr: up{job=~"redraft.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot reach {{ $labels.instance }}."
          description: Read the end of the node's log, and start the node again.

      - alert: RedraftNodeMissing
        expr: count by (job) (up{job=~"redraft.*"}) < max by (job) (redraft_raft_voters)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has more voters than Prometheus has targets."
          description: Look for a pod that is pending, or add the missing node to the job.

      # Data groups count only while group 0 does not have two voters itself, so that a cluster of two nodes gets a single alert.
      - alert: RedraftTwoVoters
        expr: |
          max by (job) (redraft_raft_voters) == 2
          or on (job) (max by (job, group) (redraft_group_voters) == 2 and max by (job, group) (redraft_group_slots) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.group }}Group {{ . }} of cluster{{ else }}Cluster{{ end }} {{ $labels.job }} has only two voters,
            and will stop if either one fails.
          description: Add a third voter. A data group needs three nodes that are neither drained nor replicas.

      # A cluster in a single zone is assumed to be intentional.
      - alert: RedraftZoneLossNotSurvivable
        expr: |
          max by (job, zone) (redraft_zone_loss_survivable) == 0
          and on (job) count by (job) (max by (job, zone) (redraft_zone_nodes)) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} would not survive the loss of zone {{ $labels.zone }}."
          description: Start the nodes that are down. If all are up, redraft status says what to do.

      - alert: RedraftMachineLossNotSurvivable
        expr: max by (job, machine) (redraft_machine_loss_survivable) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} would not survive the loss of machine {{ $labels.machine }}."
          description: Several voters share that machine. redraft status says what to do.

      - alert: RedraftCertificateExpiring
        expr: redraft_tls_certificate_expiry_timestamp_seconds - time() > 0 < 30 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A certificate in {{ $labels.parameter }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: Renew the certificate, and reload it.

      # With http-tls, scrapes fail once the certificate has expired, so this uses the last known value.
      - alert: RedraftCertificateExpired
        expr: last_over_time(redraft_tls_certificate_expiry_timestamp_seconds[1d]) <= time() and ignoring (parameter) up
        labels: {severity: critical}
        annotations:
          summary: "A certificate in {{ $labels.parameter }} of {{ $labels.instance }} has expired, so new connections fail."
          description: Renew the certificate, and reload it. Do not restart any node until then.

      - alert: RedraftCertificateInvalid
        expr: redraft_tls_certificate_invalid == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has an invalid certificate, so new connections fail."
          description: Its log gives the reason. Replace the certificate, and reload it. Do not restart any node until then.

      - alert: RedraftCertificateReloadFailing
        expr: redraft_tls_reload_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reload its TLS files, and still uses the previous certificates."
          description: redraft status gives the reason. Fix the files before the node restarts.

      - alert: RedraftNodeNotReady
        expr: redraft_ready == 0 unless on (job, instance) redraft_migration_stage{stage="loading"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but cannot serve clients."
          description: The node's /readyz endpoint gives the reason.

      - alert: RedraftFollowerLag
        expr: redraft_raft_follower_lag_entries > 1000 and redraft_raft_follower_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.follower }} is {{ $value }} entries behind the leader."
          description: Check the follower's disk, CPU and network.

      - alert: RedraftFrequentElections
        expr: max by (job) (increase(redraft_raft_leader_changes_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.job }} has had more than five elections in 15 minutes."
          description: Look for a slow disk, an overloaded machine or packet loss. If the network is slow, raise heartbeat-timeout.

      - alert: RedraftSlowFsync
        expr: histogram_quantile(0.99, rate(redraft_raft_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          description: Move other work off the disk, or give the node a faster disk.

      - alert: RedraftDiskShort
        expr: redraft_disk_free_bytes - redraft_disk_reserved_bytes < 0.1 * redraft_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Less than 10% of the disk on {{ $labels.instance }} is left for writes."
          description: Enlarge the disk, remove other files from it, or delete keys. Do not delete files in the data directory.

      - alert: RedraftWritesRefused
        expr: redraft_disk_writes_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} is rejecting writes because its disks are nearly full."
          description: Enlarge the disks, remove other files from them, or delete keys.

      - alert: RedraftMemoryNearLimit
        expr: |
          redraft_memory_used_bytes / (redraft_memory_max_bytes > 0) > 0.9
          unless increase(redraft_keys_evicted_total[1h]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxmemory and is not evicting keys."
          description: Raise maxmemory, delete keys, or choose a maxmemory-policy that evicts.

      - alert: RedraftMachineMemoryShort
        expr: process_resident_memory_bytes / (redraft_memory_system_bytes > 0) > 0.85
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its machine's or container's memory."
          description: Set or lower maxmemory, delete keys, or give the machines more memory.

      - alert: RedraftMemoryFull
        expr: max_over_time(redraft_memory_writes_refused[5m]) == 1
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.job }} is rejecting writes because a container or a database is nearly full."
          description: Delete keys, or give the nodes more memory. The leader's log names the limit.

      - alert: RedraftSnapshotFailing
        expr: redraft_snapshot_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot take a snapshot, so its Raft log keeps growing."
          description: Read the error in the node's log. Then send RAFT SNAPSHOT to the node.

      - alert: RedraftBackupFailing
        expr: redraft_backup_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write a backup."
          description: Read backup_last_error in INFO persistence.

      - alert: RedraftArchiveFailing
        expr: redraft_archive_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its archive."
          description: Read archive_last_error in INFO persistence.

      - alert: RedraftBucketFailing
        expr: max by (job) (redraft_bucket_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The uploads of cluster {{ $labels.job }} to its bucket fail."
          description: Run redraft status, or read bucket_last_error in INFO persistence.

      - alert: RedraftBucketStale
        expr: min by (job) (redraft_bucket_restorable_age_seconds) > 900
        labels: {severity: critical}
        annotations:
          summary: "The newest restorable point of cluster {{ $labels.job }} is {{ $value | humanizeDuration }} old."
          description: If all nodes were lost now, so would be all writes since then. Run redraft status to see why the uploads have stopped.

      - alert: RedraftGroupNoLeader
        expr: |
          max by (job, group) (redraft_group_slots) > 0
          unless max by (job, group) (redraft_group_has_leader) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} has no leader, so its slots are unavailable."
          description: redraft status lists its members. Start those that are down, and check the network between them.

      - alert: RedraftMoveStuck
        expr: |
          max by (job) (redraft_move_pending_slots) > 0
          unless sum by (job) (increase(redraft_move_slots_total[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} slots are waiting to move, and no slot has moved for 15 minutes."
          description: redraft status shows what the moves are waiting for.

      # The youngest age counts, because a copy that is cut off keeps showing transactions that have ended.
      - alert: RedraftTransactionStuck
        expr: min by (job, group) (redraft_group_transactions_oldest_age_seconds) > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A transaction has held keys of group {{ $labels.group }} for {{ $value | humanizeDuration }}, so commands on them fail."
          description: redraft status names the group that it waits for. Start that group's members, and check the network.

      - alert: RedraftTransactionsBroken
        expr: max by (job, group) (increase(redraft_group_transactions_broken_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has dropped transactions that may have been applied in part."
          description: Another group has lost data. Check the keys that your applications change together.

      - alert: RedraftClockWrong
        expr: abs(redraft_clock_offset_seconds) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the other nodes' clocks by {{ $value }} seconds."
          description: Check time synchronisation (NTP) on that host.

      - alert: RedraftLogTimeWrong
        expr: abs(redraft_log_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The time in the log on {{ $labels.instance }} differs from the nodes' clocks by {{ $value }} seconds."
          description: Keys may expire at the wrong time. Check the clocks of all hosts.

      - alert: RedraftMigrationRunning
        expr: max by (job) (redraft_migration_running) == 1
        for: 1m
        labels: {severity: info}
        annotations:
          summary: The cluster is replicating from a Redis server and rejects writes from its own clients.
          description: Cut over when it has caught up. If nobody meant to migrate, send REPLICAOF NO ONE.

      - alert: RedraftMigrationLinkDown
        expr: |
          max by (job) (redraft_migration_link_up) == 0
          unless on (job) redraft_migration_stage{stage="stopped"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The migration has no link to the old server.
          description: redraft status shows the error. Check that server, the network and masterauth.

      - alert: RedraftMigrationStopped
        expr: max by (job) (redraft_migration_stage{stage="stopped"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The migration has stopped, and the cluster still rejects writes.
          description: redraft status shows the cause. Fix it, and send REPLICAOF again.

      - alert: RedraftMigrationLag
        expr: |
          max by (job) (redraft_migration_lag_seconds and redraft_migration_link_up == 1) > 30
          and on (job) redraft_migration_stage{stage="streaming"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The migration has been behind the old server for {{ $value | humanizeDuration }}."
          description: Do not cut over. Check the nodes' disks, or reduce the write rate on the old server.
