# Tests of alerts.yml: promtool test rules alerts_test.yml
# Each test has a value a minute, and lists all alerts that fire after 20 minutes.
rule_files:
  - alerts.yml

tests:
  - name: No node of a cluster knows a leader. One node that is cut off, or a short election, is no reason.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_has_leader{job="redraft", instance="a"}', values: 0x30}
      - {series: 'redraft_raft_has_leader{job="redraft", instance="b"}', values: 0x30}
      - {series: 'redraft_raft_has_leader{job="redraft-cut", instance="c"}', values: 0x30}
      - {series: 'redraft_raft_has_leader{job="redraft-cut", instance="d"}', values: 1x30}
      - {series: 'redraft_raft_has_leader{job="redraft-electing", instance="e"}', values: 1x19 0}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftNoLeader", job="redraft"}', value: 1}

  - name: Two of three and three of five voters have no margin. Four of five have one, and a single node never had one.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_voters_reachable{job="redraft-2of3", instance="a"}', values: 2x30}
      - {series: 'redraft_raft_voters{job="redraft-2of3", instance="a"}', values: 3x30}
      - {series: 'redraft_raft_voters_reachable{job="redraft-3of3", instance="a"}', values: 3x30}
      - {series: 'redraft_raft_voters{job="redraft-3of3", instance="a"}', values: 3x30}
      - {series: 'redraft_raft_voters_reachable{job="redraft-3of5", instance="a"}', values: 3x30}
      - {series: 'redraft_raft_voters{job="redraft-3of5", instance="a"}', values: 5x30}
      - {series: 'redraft_raft_voters_reachable{job="redraft-4of5", instance="a"}', values: 4x30}
      - {series: 'redraft_raft_voters{job="redraft-4of5", instance="a"}', values: 5x30}
      - {series: 'redraft_raft_voters_reachable{job="redraft-1of1", instance="a"}', values: 1x30}
      - {series: 'redraft_raft_voters{job="redraft-1of1", instance="a"}', values: 1x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftNoMajorityMargin", job="redraft-2of3", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftNoMajorityMargin", job="redraft-3of5", instance="a"}', value: 1}

  - name: A cluster depends on one of its zones, whichever node leads. A single zone, or a short restart, is no reason.
    interval: 1m
    input_series:
      - {series: 'redraft_zone_loss_survivable{job="redraft", instance="a", zone="x"}', values: 0x10 stale}
      - {series: 'redraft_zone_loss_survivable{job="redraft", instance="b", zone="x"}', values: _x10 0x20}
      - {series: 'redraft_zone_loss_survivable{job="redraft", instance="b", zone="y"}', values: 1x18 0x2}
      - {series: 'redraft_zone_nodes{job="redraft", instance="b", zone="x"}', values: 2x30}
      - {series: 'redraft_zone_nodes{job="redraft", instance="b", zone="y"}', values: 1x30}
      - {series: 'redraft_zone_loss_survivable{job="redraft-one", instance="c", zone="x"}', values: 0x30}
      - {series: 'redraft_zone_nodes{job="redraft-one", instance="c", zone="x"}', values: 3x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftZoneLossNotSurvivable", job="redraft", zone="x"}', value: 1}

  - name: A cluster depends on one of its machines, whichever node leads.
    interval: 1m
    input_series:
      - {series: 'redraft_machine_loss_survivable{job="redraft", instance="a", machine="x"}', values: 0x10 stale}
      - {series: 'redraft_machine_loss_survivable{job="redraft", instance="b", machine="x"}', values: _x10 0x20}
      - {series: 'redraft_machine_loss_survivable{job="redraft", instance="b", machine="y"}', values: 1x18 0x2}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMachineLossNotSurvivable", job="redraft", machine="x"}', value: 1}

  - name: A node is down. Other jobs and short restarts do not count.
    interval: 1m
    input_series:
      - {series: 'up{job="redraft", instance="a"}', values: 0x30}
      - {series: 'up{job="redraft", instance="b"}', values: 1x19 0}
      - {series: 'up{job="web", instance="c"}', values: 0x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftNodeDown", job="redraft", instance="a"}', value: 1}

  - name: A node is not ready for long. A start of five minutes is no reason.
    interval: 1m
    input_series:
      - {series: 'redraft_ready{job="redraft", instance="a"}', values: 0x30}
      - {series: 'redraft_ready{job="redraft", instance="b"}', values: 1x15 0x5}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftNodeNotReady", job="redraft", instance="a"}', value: 1}

  - name: A follower lags. One that is down has other alerts.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_follower_lag_entries{job="redraft", instance="a", follower="slow"}', values: 5000x30}
      - {series: 'redraft_raft_follower_up{job="redraft", instance="a", follower="slow"}', values: 1x30}
      - {series: 'redraft_raft_follower_lag_entries{job="redraft", instance="a", follower="fast"}', values: 10x30}
      - {series: 'redraft_raft_follower_up{job="redraft", instance="a", follower="fast"}', values: 1x30}
      - {series: 'redraft_raft_follower_lag_entries{job="redraft", instance="a", follower="down"}', values: 5000x30}
      - {series: 'redraft_raft_follower_up{job="redraft", instance="a", follower="down"}', values: 0x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftFollowerLag", job="redraft", instance="a", follower="slow"}', value: 1}

  - name: There is an election every minute. Those of an upgrade, with a restart, are no reason.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_leader_changes_total{job="redraft", instance="a"}', values: 1+1x30}
      - {series: 'redraft_raft_leader_changes_total{job="redraft-upgraded", instance="b"}', values: 50x10 51 1 2 3x10}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftFrequentElections", job="redraft"}', value: 1}

  - name: Five syncs in a hundred are slow. One in a thousand is no reason.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_fsync_duration_seconds_bucket{job="redraft", instance="a", le="0.1"}', values: 0+950x30}
      - {series: 'redraft_raft_fsync_duration_seconds_bucket{job="redraft", instance="a", le="0.25"}', values: 0+1000x30}
      - {series: 'redraft_raft_fsync_duration_seconds_bucket{job="redraft", instance="a", le="+Inf"}', values: 0+1000x30}
      - {series: 'redraft_raft_fsync_duration_seconds_bucket{job="redraft", instance="b", le="0.1"}', values: 0+999x30}
      - {series: 'redraft_raft_fsync_duration_seconds_bucket{job="redraft", instance="b", le="0.25"}', values: 0+1000x30}
      - {series: 'redraft_raft_fsync_duration_seconds_bucket{job="redraft", instance="b", le="+Inf"}', values: 0+1000x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftSlowFsync", job="redraft", instance="a"}', value: 1}

  - name: A disk is short if the reserve takes most of its free space.
    interval: 1m
    input_series:
      - {series: 'redraft_disk_free_bytes{job="redraft", instance="a"}', values: 300x30}
      - {series: 'redraft_disk_reserved_bytes{job="redraft", instance="a"}', values: 250x30}
      - {series: 'redraft_disk_size_bytes{job="redraft", instance="a"}', values: 1000x30}
      - {series: 'redraft_disk_free_bytes{job="redraft", instance="b"}', values: 300x30}
      - {series: 'redraft_disk_reserved_bytes{job="redraft", instance="b"}', values: 50x30}
      - {series: 'redraft_disk_size_bytes{job="redraft", instance="b"}', values: 1000x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftDiskShort", job="redraft", instance="a"}', value: 1}

  - name: Memory is near maxmemory. That is normal for a cache that evicts, and 0 is no limit.
    interval: 1m
    input_series:
      - {series: 'redraft_memory_used_bytes{job="redraft", instance="a"}', values: 95x30}
      - {series: 'redraft_memory_max_bytes{job="redraft", instance="a"}', values: 100x30}
      - {series: 'redraft_keys_evicted_total{job="redraft", instance="a"}', values: 0x30}
      - {series: 'redraft_memory_used_bytes{job="redraft", instance="cache"}', values: 95x30}
      - {series: 'redraft_memory_max_bytes{job="redraft", instance="cache"}', values: 100x30}
      - {series: 'redraft_keys_evicted_total{job="redraft", instance="cache"}', values: 0+5x30}
      - {series: 'redraft_memory_used_bytes{job="redraft", instance="unlimited"}', values: 95x30}
      - {series: 'redraft_memory_max_bytes{job="redraft", instance="unlimited"}', values: 0x30}
      - {series: 'redraft_keys_evicted_total{job="redraft", instance="unlimited"}', values: 0x30}
      - {series: 'redraft_memory_used_bytes{job="redraft", instance="large"}', values: 95x30}
      - {series: 'redraft_memory_max_bytes{job="redraft", instance="large"}', values: 200x30}
      - {series: 'redraft_keys_evicted_total{job="redraft", instance="large"}', values: 0x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMemoryNearLimit", job="redraft", instance="a"}', value: 1}

  - name: The process takes most of its machine's memory.
    interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{job="redraft", instance="a"}', values: 90x30}
      - {series: 'redraft_memory_system_bytes{job="redraft", instance="a"}', values: 100x30}
      - {series: 'process_resident_memory_bytes{job="redraft", instance="b"}', values: 50x30}
      - {series: 'redraft_memory_system_bytes{job="redraft", instance="b"}', values: 100x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMachineMemoryShort", job="redraft", instance="a"}', value: 1}

  - name: Near the limit of a container, writes are refused on and off.
    interval: 1m
    input_series:
      - {series: 'redraft_memory_writes_refused{job="redraft", instance="a"}', values: 0x17 1 0 0}
      - {series: 'redraft_memory_writes_refused{job="redraft", instance="b"}', values: 1x5 0x20}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMemoryFull", job="redraft", instance="a"}', value: 1}

  - name: Failures that last raise alerts. Those that have just begun do not.
    interval: 1m
    input_series:
      - {series: 'redraft_disk_writes_refused{job="redraft", instance="a"}', values: 1x30}
      - {series: 'redraft_disk_writes_refused{job="redraft", instance="b"}', values: 0x19 1}
      - {series: 'redraft_snapshot_failing{job="redraft", instance="a"}', values: 1x30}
      - {series: 'redraft_snapshot_failing{job="redraft", instance="b"}', values: 0x19 1}
      - {series: 'redraft_backup_failing{job="redraft", instance="a"}', values: 1x30}
      - {series: 'redraft_backup_failing{job="redraft", instance="b"}', values: 0x19 1}
      - {series: 'redraft_archive_failing{job="redraft", instance="a"}', values: 1x30}
      - {series: 'redraft_archive_failing{job="redraft", instance="b"}', values: 0x19 1}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftWritesRefused", job="redraft", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftSnapshotFailing", job="redraft", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftBackupFailing", job="redraft", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftArchiveFailing", job="redraft", instance="a"}', value: 1}

  - name: The uploads to the bucket have stopped in one cluster. In another, one node is cut off and only seems to lack them.
    interval: 1m
    input_series:
      - {series: 'redraft_bucket_failing{job="stopped", instance="a"}', values: 0 1x30}
      - {series: 'redraft_bucket_restorable_age_seconds{job="stopped", instance="a"}', values: 5+60x30}
      - {series: 'redraft_bucket_failing{job="working", instance="a"}', values: 0x19 1}
      - {series: 'redraft_bucket_restorable_age_seconds{job="working", instance="a"}', values: 5x30}
      - {series: 'redraft_bucket_restorable_age_seconds{job="working", instance="b"}', values: 5+60x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftBucketFailing", job="stopped"}', value: 1}
          - {labels: '{alertname="RedraftBucketStale", job="stopped"}', value: 1}

  - name: A group with slots has no leader, or none of its members answers.
    interval: 1m
    input_series:
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="1"}', values: 100x30}
      - {series: 'redraft_group_has_leader{job="redraft", instance="a", group="1"}', values: 0x30}
      - {series: 'redraft_group_has_leader{job="redraft", instance="b", group="1"}', values: 1x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="2"}', values: 100x30}
      - {series: 'redraft_group_has_leader{job="redraft", instance="a", group="2"}', values: 0x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="3"}', values: 100x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="4"}', values: 0x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftGroupNoLeader", job="redraft", group="2"}', value: 1}
          - {labels: '{alertname="RedraftGroupNoLeader", job="redraft", group="3"}', value: 1}

  - name: A move is stuck only if no node moves slots.
    interval: 1m
    input_series:
      - {series: 'redraft_move_pending_slots{job="stuck", instance="a"}', values: 100x30}
      - {series: 'redraft_move_slots_total{job="stuck", instance="a"}', values: 7x30}
      - {series: 'redraft_move_pending_slots{job="moving", instance="a"}', values: 100x30}
      - {series: 'redraft_move_slots_total{job="moving", instance="a"}', values: 0x30}
      - {series: 'redraft_move_slots_total{job="moving", instance="b"}', values: 0+1x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMoveStuck", job="stuck"}', value: 1}

  - name: A transaction is stuck in group 1, and only in an outdated copy of group 2. Group 3 breaks one, and group 4 did so long ago.
    interval: 1m
    input_series:
      - {series: 'redraft_group_transactions_oldest_age_seconds{job="redraft", instance="a", group="1"}', values: 0+60x30}
      - {series: 'redraft_group_transactions_oldest_age_seconds{job="redraft", instance="b", group="1"}', values: 0+60x30}
      - {series: 'redraft_group_transactions_oldest_age_seconds{job="redraft", instance="a", group="2"}', values: 0.01x30}
      - {series: 'redraft_group_transactions_oldest_age_seconds{job="redraft", instance="b", group="2"}', values: 8x30}
      - {series: 'redraft_group_transactions_broken_total{job="redraft", instance="a", group="3"}', values: 0x10 1x20}
      - {series: 'redraft_group_transactions_broken_total{job="redraft", instance="a", group="4"}', values: 2x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftTransactionStuck", job="redraft", group="1"}', value: 1}
          - {labels: '{alertname="RedraftTransactionsBroken", job="redraft", group="3"}', value: 1}

  - name: A clock, or the time in the log, is wrong in either direction.
    interval: 1m
    input_series:
      - {series: 'redraft_clock_offset_seconds{job="redraft", instance="a"}', values: -3600x30}
      - {series: 'redraft_clock_offset_seconds{job="redraft", instance="b"}', values: 0.5x30}
      - {series: 'redraft_log_clock_offset_seconds{job="redraft", instance="a"}', values: 0x30}
      - {series: 'redraft_log_clock_offset_seconds{job="redraft", instance="b"}', values: 60x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftClockWrong", job="redraft", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftLogTimeWrong", job="redraft", instance="b"}', value: 1}

  - name: A migration that loads its snapshot is only reported as running, although it lags and its nodes are not ready.
    interval: 1m
    input_series:
      - {series: 'redraft_migration_running{job="loading", instance="a"}', values: 1x30}
      - {series: 'redraft_migration_stage{job="loading", instance="a", stage="loading"}', values: 1x30}
      - {series: 'redraft_migration_stage{job="loading", instance="a", stage="streaming"}', values: 0x30}
      - {series: 'redraft_migration_link_up{job="loading", instance="a"}', values: 1x30}
      - {series: 'redraft_migration_lag_seconds{job="loading", instance="a"}', values: 0+60x30}
      - {series: 'redraft_ready{job="loading", instance="a"}', values: 0x30}
      - {series: 'redraft_migration_running{job="done", instance="a"}', values: 1x10 0x20}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMigrationRunning", job="loading"}', value: 1}

  - name: A migration that is down, stopped or slow has one alert for that. A short break or lag has none.
    interval: 1m
    input_series:
      - {series: 'redraft_migration_stage{job="down", instance="a", stage="streaming"}', values: 1x30}
      - {series: 'redraft_migration_stage{job="down", instance="a", stage="stopped"}', values: 0x30}
      - {series: 'redraft_migration_link_up{job="down", instance="a"}', values: 0x30}
      - {series: 'redraft_migration_lag_seconds{job="down", instance="a"}', values: 0+60x30}
      - {series: 'redraft_migration_stage{job="stopped", instance="a", stage="stopped"}', values: 1x30}
      - {series: 'redraft_migration_link_up{job="stopped", instance="a"}', values: 0x30}
      - {series: 'redraft_migration_stage{job="slow", instance="a", stage="streaming"}', values: 1x30}
      - {series: 'redraft_migration_link_up{job="slow", instance="a"}', values: 1x30}
      - {series: 'redraft_migration_lag_seconds{job="slow", instance="a"}', values: 0+60x30}
      - {series: 'redraft_migration_stage{job="brief", instance="a", stage="streaming"}', values: 1x30}
      - {series: 'redraft_migration_link_up{job="brief", instance="a"}', values: 1x19 0}
      - {series: 'redraft_migration_lag_seconds{job="brief", instance="a"}', values: 1x17 60x3}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftMigrationLinkDown", job="down"}', value: 1}
          - {labels: '{alertname="RedraftMigrationStopped", job="stopped"}', value: 1}
          - {labels: '{alertname="RedraftMigrationLag", job="slow"}', value: 1}

  - name: All nodes of one cluster are down.
    interval: 1m
    input_series:
      - {series: 'up{job="redraft", instance="a"}', values: 1 0x30}
      - {series: 'up{job="redraft", instance="b"}', values: 1 0x30}
      - {series: 'up{job="redraft-up", instance="c"}', values: 1x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftClusterDown", job="redraft"}', value: 1}
          - {labels: '{alertname="RedraftNodeDown", job="redraft", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftNodeDown", job="redraft", instance="b"}', value: 1}

  - name: All targets of one cluster disappear. A replaced target and other jobs do not count.
    interval: 1m
    input_series:
      - {series: 'up{job="redraft", instance="a"}', values: 1 1 stale}
      - {series: 'up{job="redraft-moved", instance="b"}', values: 1 1 stale}
      - {series: 'up{job="redraft-moved", instance="c"}', values: _ _ 1x30}
      - {series: 'up{job="web", instance="d"}', values: 1 1 stale}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftClusterMissing", job="redraft"}', value: 1}

  - name: A voter has no target.
    interval: 1m
    input_series:
      - {series: 'up{job="redraft", instance="a"}', values: 1x30}
      - {series: 'up{job="redraft", instance="b"}', values: 1x30}
      - {series: 'up{job="redraft", instance="c"}', values: 1 stale}
      - {series: 'redraft_raft_voters{job="redraft", instance="a"}', values: 3x30}
      - {series: 'up{job="redraft-single", instance="d"}', values: 1x30}
      - {series: 'redraft_raft_voters{job="redraft-single", instance="d"}', values: 1x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftNodeMissing", job="redraft"}', value: 1}

  - name: A cluster has two voters for longer than a replacement takes.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_voters{job="redraft", instance="a"}', values: 2x30}
      - {series: 'redraft_raft_voters{job="redraft-replacing", instance="b"}', values: 3x15 2x5}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftTwoVoters", job="redraft"}', value: 1}

  - name: Data group 1 has two voters. Groups 2 and 3 pass through two voters in turn, group 4 moves, and group 5 has no slots.
    interval: 1m
    input_series:
      - {series: 'redraft_raft_voters{job="redraft", instance="a"}', values: 3x30}
      - {series: 'redraft_group_voters{job="redraft", instance="a", group="1"}', values: 2x30}
      - {series: 'redraft_group_voters{job="redraft", instance="a", group="2"}', values: 2x10 3x20}
      - {series: 'redraft_group_voters{job="redraft", instance="a", group="3"}', values: 1x9 2x12 3x8}
      - {series: 'redraft_group_voters{job="redraft", instance="a", group="4"}', values: 3 4x25 3x4}
      - {series: 'redraft_group_voters{job="redraft", instance="a", group="5"}', values: 2x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="1"}', values: 4096x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="2"}', values: 4096x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="3"}', values: 4096x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="4"}', values: 4096x30}
      - {series: 'redraft_group_slots{job="redraft", instance="a", group="5"}', values: 0x30}
      # A cluster of two nodes gets one alert, not one for each group.
      - {series: 'redraft_raft_voters{job="redraft-small", instance="b"}', values: 2x30}
      - {series: 'redraft_group_voters{job="redraft-small", instance="b", group="1"}', values: 2x30}
      - {series: 'redraft_group_slots{job="redraft-small", instance="b", group="1"}', values: 16384x30}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing", alertname="RedraftTwoVoters"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftTwoVoters", job="redraft", group="1"}', value: 1}
          - {labels: '{alertname="RedraftTwoVoters", job="redraft-small"}', value: 1}

  - name: Certificates expire in 29 and in 31 days. One has expired and broken the scrapes, one was renewed, and one belongs to a removed node.
    interval: 1m
    input_series:
      - {series: 'redraft_tls_certificate_expiry_timestamp_seconds{job="redraft", instance="a", parameter="p"}', values: 2505600x30}
      - {series: 'redraft_tls_certificate_expiry_timestamp_seconds{job="redraft", instance="b", parameter="p"}', values: 2678400x30}
      - {series: 'redraft_tls_certificate_expiry_timestamp_seconds{job="redraft", instance="c", parameter="p"}', values: 300x5 stale}
      - {series: 'up{job="redraft", instance="c"}', values: 1x5 0x25}
      - {series: 'redraft_tls_certificate_expiry_timestamp_seconds{job="redraft", instance="d", parameter="p"}', values: 300x10 9000000x20}
      - {series: 'up{job="redraft", instance="d"}', values: 1x30}
      - {series: 'redraft_tls_certificate_expiry_timestamp_seconds{job="redraft", instance="e", parameter="p"}', values: 300 stale}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftCertificateExpiring", job="redraft", instance="a", parameter="p"}', value: 1}
          - {labels: '{alertname="RedraftCertificateExpired", job="redraft", instance="c", parameter="p"}', value: 1}
          - {labels: '{alertname="RedraftNodeDown", job="redraft", instance="c"}', value: 1}

  - name: One certificate is invalid, and one node cannot reload its files. At a third node, the key arrives a minute after the certificate.
    interval: 1m
    input_series:
      - {series: 'redraft_tls_certificate_invalid{job="redraft", instance="a"}', values: 1x30}
      - {series: 'redraft_tls_certificate_invalid{job="redraft", instance="b"}', values: 0x30}
      - {series: 'redraft_tls_reload_failing{job="redraft", instance="b"}', values: 1x30}
      - {series: 'redraft_tls_reload_failing{job="redraft", instance="c"}', values: 0x18 1 1 0x10}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedraftCertificateInvalid", job="redraft", instance="a"}', value: 1}
          - {labels: '{alertname="RedraftCertificateReloadFailing", job="redraft", instance="b"}', value: 1}
