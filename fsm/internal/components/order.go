package components

// releasedOrder lists parameters in the order in which released versions write them to snapshots, so that all versions write the same
// bytes. A new parameter need not be listed here: it is written after the listed ones.
func releasedOrder() []string {
	return []string{
		"databases", "redis-version", "requirepass", "acl-pubsub-default", "rename-command", "proto-max-bulk-len",
		"maxmemory", "maxmemory-policy", "maxmemory-samples", "maxmemory-eviction-tenacity", "lfu-log-factor", "lfu-decay-time",
		"lazyexpire-nested-arbitrary-keys", "import-mode", "min-replicas-to-write", "min-replicas-max-lag",
		"repl-ping-replica-period", "repl-backlog-ttl", "repl-redis-version", "cluster-auto-balance", "cluster-move-rate",
		"notify-keyspace-events", "rdb-version", "changes-keep-bytes", "changes-keep-seconds",
		"hash-max-listpack-entries", "hash-max-listpack-value", "list-max-listpack-size", "list-compress-depth",
		"quicklist-packed-threshold", "set-max-intset-entries", "set-max-listpack-entries", "set-max-listpack-value",
		"zset-max-listpack-entries", "zset-max-listpack-value", "hll-sparse-max-bytes",
		"stream-node-max-bytes", "stream-node-max-entries", "stream-idmp-duration", "stream-idmp-maxsize",
		"max-command-work", "max-upload-bytes", "once-keep-seconds", "lua-max-steps", "lua-max-memory",
		"allow-scripts", "active-expire", "access-expired",
		"masteruser", "masterauth", "migration-skip-unsupported", "migration-one-shard",
	}
}
