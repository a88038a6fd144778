package info

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/pubsub"
)

func (rep *Reporter) persistenceFields() []field {
	storage := func(v *view) *groups.Storage { return &v.storage }
	lastDuration := func(v *view) string {
		if d := storage(v).SnapshotTook; v.attached && d >= 0 {
			return decimalOf(int64(d.Seconds()))
		}
		return "-1"
	}
	currentDuration := func(v *view) string {
		if began := storage(v).SnapshotBegan; !began.IsZero() {
			return decimalOf(int64(v.now.Sub(began).Seconds()))
		}
		return "-1"
	}
	failed := func(v *view) string { return okErr(storage(v).SnapshotFailed) }
	running := func(v *view) string { return yesNo(v.saving || !storage(v).SnapshotBegan.IsZero()) }
	return append([]field{
		{"loading", func(v *view) string { return yesNo(v.load.loading) }},
		{"async_loading", func(v *view) string { return yesNo(v.load.async) }},
		{"current_cow_peak", func(*view) string { return "0" }},
		{"current_cow_size", func(*view) string { return "0" }},
		{"current_cow_size_age", func(*view) string { return "0" }},
		{"current_fork_perc", func(v *view) string { return percentOf(v.machine.KeysSaved, v.machine.KeysToSave) }},
		{"current_save_keys_processed", func(v *view) string { return decimalOf(v.machine.KeysSaved) }},
		{"current_save_keys_total", func(v *view) string { return decimalOf(v.machine.KeysToSave) }},
		{"rdb_changes_since_last_save", func(v *view) string { return decimalOf(v.machine.Changes) }},
		{"rdb_bgsave_in_progress", running},
		{"rdb_last_save_time", func(v *view) string { return decimalOf(v.reporter.Snapshots.LastSave().Unix()) }},
		{"rdb_last_bgsave_status", failed},
		{"rdb_last_bgsave_time_sec", lastDuration},
		{"rdb_current_bgsave_time_sec", currentDuration},
		{"rdb_saves", func(v *view) string { return decimalOf(storage(v).Snapshots) }},
		{"rdb_last_cow_size", func(*view) string { return "0" }},
		{"rdb_last_load_keys_expired", func(*view) string { return "0" }},
		{"rdb_last_load_keys_loaded", func(v *view) string { return decimalOf(v.machine.Loaded) }},
		{"aof_enabled", func(*view) string { return "1" }},
		{"aof_rewrite_in_progress", running},
		{"aof_rewrite_scheduled", func(*view) string { return "0" }},
		{"aof_last_rewrite_time_sec", lastDuration},
		{"aof_current_rewrite_time_sec", currentDuration},
		{"aof_last_bgrewrite_status", failed},
		{"aof_rewrites", func(v *view) string { return decimalOf(storage(v).Snapshots) }},
		{"aof_rewrites_consecutive_failures", func(v *view) string { return decimalOf(storage(v).SnapshotFailures) }},
		{"aof_last_write_status", func(*view) string { return "ok" }},
		{"aof_last_cow_size", func(*view) string { return "0" }},
		{"module_fork_in_progress", func(*view) string { return "0" }},
		{"module_fork_last_cow_size", func(*view) string { return "0" }},
		{"aof_current_size", func(v *view) string { return decimalOf(v.storage.LogBytes) }},
		{"aof_base_size", func(v *view) string { return decimalOf(storage(v).SnapshotBytes) }},
		{"aof_pending_rewrite", func(*view) string { return "0" }},
		{"aof_buffer_length", func(*view) string { return "0" }},
		{"aof_pending_bio_fsync", func(*view) string { return "0" }},
		{"aof_delayed_fsync", func(*view) string { return "0" }},
		{"disk_free_bytes", func(v *view) string { return decimalOf(v.storage.Disk.Free) }},
		{"disk_reserved_bytes", func(v *view) string { return decimalOf(v.storage.Disk.Reserved) }},
		{"disk_writes_refused", func(v *view) string { return yesNo(v.storage.DisksFull) }},
		{"disk_short_nodes", func(v *view) string { return strings.Join(v.storage.Disk.Short, ",") }},
		{"changes_kept_bytes", func(*view) string { return decimalOf(rep.Changes.Usage().Kept) }},
		{"changes_missing_bytes", func(*view) string { return decimalOf(rep.Changes.Usage().Missing) }},
		{"changes_disk_bytes", func(*view) string { return decimalOf(rep.Changes.Usage().Disk) }},
		{"max_log_bytes", func(v *view) string { return decimalOf(v.storage.Disk.MaxLog) }},
	}, backupFields()...)
}

func statsFields() []field {
	return []field{
		{"total_connections_received", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Connections.Load()) }},
		{"total_commands_processed", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Traffic.Totals().Commands) }},
		{"instantaneous_ops_per_sec", func(v *view) string { return decimalOf(int64(v.rates.Commands)) }},
		{"total_net_input_bytes", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Traffic.Totals().Received) }},
		{"total_net_output_bytes", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Traffic.Totals().Sent) }},
		{"total_net_repl_input_bytes", func(v *view) string { return decimalOf(v.reporter.replicationBytes().Received) }},
		{"total_net_repl_output_bytes", func(v *view) string { return decimalOf(v.reporter.replicationBytes().Written) }},
		{"instantaneous_input_kbps", func(v *view) string { return kilobytes(v.rates.Received) }},
		{"instantaneous_output_kbps", func(v *view) string { return kilobytes(v.rates.Written) }},
		{"instantaneous_input_repl_kbps", func(v *view) string { return kilobytes(v.reporter.traffic.throughput.Rates().Received) }},
		{"instantaneous_output_repl_kbps", func(v *view) string { return kilobytes(v.reporter.traffic.throughput.Rates().Written) }},
		{"rejected_connections", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Rejected.Load()) }},
		{"sync_full", func(v *view) string { return decimalOf(v.replication.feed.Full) }},
		{"sync_partial_ok", func(v *view) string { return decimalOf(v.replication.feed.Partial) }},
		{"sync_partial_err", func(v *view) string { return decimalOf(v.replication.feed.PartialRefused) }},
		{"sync_snapshots", func(v *view) string { return decimalOf(v.replication.feed.Exports) }},
		{"expired_subkeys", func(v *view) string { return decimalOf(v.since.ExpiredFields) }},
		{"expired_subkeys_active", func(v *view) string { return decimalOf(v.since.ExpiredFieldsActive) }},
		{"expired_fields", func(v *view) string { return decimalOf(v.since.ExpiredFields) }}, // Valkey's name
		{"expired_keys", func(v *view) string { return decimalOf(v.since.Expired) }},
		{"expired_keys_active", func(v *view) string { return decimalOf(v.since.ExpiredActive) }},
		{"expired_stale_perc", expiredStalePercent},
		{"expired_time_cap_reached_count", func(v *view) string { return decimalOf(v.since.ExpireCapped) }},
		{"expire_cycle_cpu_milliseconds", func(v *view) string { return decimalOf(v.since.ExpireNanos / 1e6) }},
		{"evicted_keys", func(v *view) string { return decimalOf(v.since.Evicted) }},
		{"evicted_clients", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Evicted.Load()) }},
		{"total_eviction_exceeded_time", func(v *view) string { return decimalOf(v.exceededTotal.Milliseconds()) }},
		{"current_eviction_exceeded_time", func(v *view) string { return decimalOf(v.exceededNow.Milliseconds()) }},
		{"keyspace_hits", func(v *view) string { return decimalOf(v.since.Hits) }},
		{"keyspace_misses", func(v *view) string { return decimalOf(v.since.Misses) }},
		{"pubsub_channels", func(v *view) string { return decimalOf(v.reporter.Node.Hub.Count(pubsub.Channel)) }},
		{"pubsub_patterns", func(v *view) string { return decimalOf(v.reporter.Node.Hub.Count(pubsub.Pattern)) }},
		{"pubsubshard_channels", func(v *view) string { return decimalOf(v.reporter.Node.Hub.Count(pubsub.ShardChannel)) }},
		{"latest_fork_usec", func(*view) string { return "0" }},
		{"total_forks", func(*view) string { return "0" }},
		{"migrate_cached_sockets", func(*view) string { return "0" }},
		{"slave_expires_tracked_keys", func(*view) string { return "0" }},
		{"active_defrag_hits", func(*view) string { return "0" }},
		{"active_defrag_misses", func(*view) string { return "0" }},
		{"active_defrag_key_hits", func(*view) string { return "0" }},
		{"active_defrag_key_misses", func(*view) string { return "0" }},
		{"total_active_defrag_time", func(*view) string { return "0" }},
		{"current_active_defrag_time", func(*view) string { return "0" }},
		{"tracking_total_keys", func(v *view) string { return decimalOf(v.tracking.Keys) }},
		{"tracking_total_items", func(v *view) string { return decimalOf(v.tracking.Items) }},
		{"tracking_total_prefixes", func(v *view) string { return decimalOf(v.tracking.Prefixes) }},
		{"unexpected_error_replies", func(*view) string { return "0" }},
		{"total_error_replies", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Errors.Total()) }},
		{"dump_payload_sanitizations", func(v *view) string { return decimalOf(v.since.PayloadChecks) }},
		{"total_reads_processed", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Traffic.Totals().Reads) }},
		{"total_writes_processed", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Traffic.Totals().Writes) }},
		{"io_threaded_reads_processed", func(*view) string { return "0" }},
		{"io_threaded_writes_processed", func(*view) string { return "0" }},
		{"reply_buffer_shrinks", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Shrunk.Load()) }},
		{"reply_buffer_expands", func(v *view) string { return decimalOf(v.reporter.Node.Stats.Expanded.Load()) }},
	}
}

// unshardableLines writes how many commands would fail in a sharded cluster, for each reason.
func unshardableLines(v *view, line func(name, value string)) {
	for o := range command.Obstacles() {
		line("unshardable_"+o.String(), decimalOf(v.reporter.Node.Stats.Unshardable.Count(o)))
	}
}

// expiredStalePercent returns the percentage of the keys with a TTL that have expired but have not been deleted yet.
func expiredStalePercent(v *view) string {
	expiring := 0
	for _, db := range v.machine.Databases {
		expiring += db.Expires
	}
	return percentOf(int64(v.machine.ExpiredStale), int64(expiring))
}

func percentOf(part, whole int64) string {
	return strconv.FormatFloat(100*core.Fraction(part, whole), 'f', 2, 64)
}
