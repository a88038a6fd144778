package metrics

// This file contains the metrics of live migrations.

func (s *sample) migrates() bool { return s.attached && s.migration.Running }

func migrationStateMetrics() []metric {
	return []metric{
		boolean("migration_running", "1 from REPLICAOF until the cut-over. The cluster rejects client writes during that time.",
			(*sample).migrates),
	}
}

func migrationProgressMetrics() []metric {
	return []metric{
		{gauge, "migration_stage", "1 for the current stage and 0 for the others. The stages are waiting, loading, streaming and stopped.",
			[]string{"stage"}, migrationStage},
		number(gauge, "migration_loaded_bytes", "How much of the old server's snapshot has been loaded.",
			func(s *sample) int64 { return s.migration.Loaded }),
		number(gauge, "migration_snapshot_bytes", "Size of the old server's snapshot; 0 if that server does not report it.",
			func(s *sample) int64 { return s.migration.Total }),
		number(gauge, "migration_offset_bytes",
			"Offset up to which the old server's replication stream has been applied. Compare it with that server's master_repl_offset.",
			func(s *sample) int64 { return s.migration.Offset }),
		number(gauge, "migration_skipped_keys", "Keys in the snapshot that were skipped.",
			func(s *sample) int64 { return s.migration.Skipped }),
	}
}

func migrationStage(s *sample, out series) {
	for _, stage := range []string{"waiting", "loading", "streaming", "stopped"} {
		out.add(oneIf(stage == s.migration.Stage), stage)
	}
}

func migrationLinkMetrics() []metric {
	return []metric{
		boolean("migration_link_up", "1 if the leader is connected to the old server.",
			func(s *sample) bool { return s.migration.Link == "up" }),
		number(gauge, "migration_lag_seconds",
			"How long the link has been down, the snapshot has been loading, or writes have been arriving faster than they are applied.",
			func(s *sample) float64 { return s.migration.Lag.Seconds() }),
	}
}
