package config

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// constants lists the Redis parameters whose value follows from how redraft works. CONFIG GET shows that value, and CONFIG SET rejects any
// other value, giving the reason. In a file or a flag, any other value is ignored or rejected; see Class.
func constants() []*parameter.Spec {
	list := []*parameter.Spec{
		constant("replica-ignore-maxmemory", parameter.Bool, "yes", "the leader evicts for all nodes, by its own memory", "slave-ignore-maxmemory"),
		constant("lazyfree-lazy-eviction", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-expire", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-server-del", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-user-del", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-user-flush", parameter.Bool, "yes", lazyFree),
		constant("activedefrag", parameter.Bool, "no", "there is no defragmentation to enable"),
		constant("hz", parameter.Int, "10", "periodic work is done ten times a second; a node without active clients may skip every other run"),
		constant("io-threads", parameter.Int, "1", ioThreads),
		constant("io-threads-do-reads", parameter.Bool, "no", ioThreads),
		constant("bind-source-addr", parameter.String, "", "the system chooses the source address of connections to other nodes"),
		constant("syslog-enabled", parameter.Bool, "no", noSyslog),
		constant("enable-protected-configs", parameter.String, "no", "protected parameters cannot be set while the server runs"),
		constant("enable-module-command", parameter.String, "no", "no module can be loaded"),
		constant("always-show-logo", parameter.Bool, "no", "there is no logo"),
		constant("oom-score-adj", parameter.String, "no", "the system sets the score"),
		constant("crash-memcheck-enabled", parameter.Bool, "no", "a crash does not test the machine's memory"),
	}
	return slices.Concat(list, processConstants(), memoryConstants(), persistenceConstants(), replicationConstants(), clusterConstants(),
		tlsConstants(), hiddenConstants(), laterConstants())
}

// Reasons that several constants share.
const (
	lazyFree    = "later entries free the memory of deleted keys"
	ioThreads   = "the node chooses how many threads serve its clients"
	logTruncate = "snapshot-entries and snapshot-bytes say when the log is truncated"
	logEntries  = "followers receive entries of the log"
	noAOF       = "there is no append-only file: the log begins where a snapshot ends"
	noSyslog    = "log messages go to logfile, or to standard output"
	noDefrag    = "there is no defragmentation"
	anyCPU      = "the system chooses the CPUs; use taskset, or CPUAffinity of systemd"
	threeCopies = "the cluster keeps three members in each group by itself"

	announcesHost = "a node announces the host in announce-host"
)

// constant declares a parameter that has one value.
func constant(name string, kind parameter.Kind, value, reason string, aliases ...string) *parameter.Spec {
	shown := value
	if shown == "" {
		shown = "empty"
	}
	return &parameter.Spec{Name: name, Aliases: aliases, Kind: kind, Default: value, Min: -1, Max: max64,
		Accepted: []string{value}, Reason: reason, Help: "always " + shown + ": " + reason}
}

// enumConstant declares a constant that is an enum in Redis. values lists the words that Redis accepts, and values[0] is the actual value.
func enumConstant(name, reason string, values ...string) *parameter.Spec {
	p := constant(name, parameter.Enum, values[0], reason)
	p.Values = values
	return p
}

// withFlags adds flags to a parameter.
func withFlags(flags parameter.Flags, p *parameter.Spec) *parameter.Spec {
	p.Flags |= flags
	return p
}

// derived turns a constant into a parameter whose actual value is the result of derive. help describes that value.
func derived(p *parameter.Spec, help string, derive func(parameter.Settings) string) *parameter.Spec {
	p.Help = help
	p.Derive = derive
	return p
}

func persistenceConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("stop-writes-on-bgsave-error", parameter.Bool, "no", "the log has every write, even if a snapshot fails"),
		constant("rdbcompression", parameter.Bool, "no", "snapshots are not compressed"),
		constant("rdbchecksum", parameter.Bool, "yes", "snapshots have a checksum"),
		constant("rdb-del-sync-files", parameter.Bool, "no", "a snapshot is kept until there is a newer one"),
		enumConstant("sanitize-dump-payload", "payloads are always checked", "yes", "no", "clients"),
		constant("no-appendfsync-on-rewrite", parameter.Bool, "no", "every write is synced, also while a snapshot is taken"),
		constant("auto-aof-rewrite-percentage", parameter.Int, "100", logTruncate),
		constant("auto-aof-rewrite-min-size", parameter.Memory, "67108864", logTruncate),
		constant("aof-load-truncated", parameter.Bool, "yes", "an entry that was not completely written was never acknowledged"),
		constant("aof-rewrite-incremental-fsync", parameter.Bool, "no", noAOF),
		constant("aof-disable-auto-gc", parameter.Bool, "no", noAOF),
		constant("rdb-save-incremental-fsync", parameter.Bool, "no", "the node decides when it syncs a snapshot"),
		constant("aof-timestamp-enabled", parameter.Bool, "no", "each entry has a timestamp, in a format of its own"),
	}
}

func replicationConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("replica-serve-stale-data", parameter.Bool, "yes", "read-consistency says what reads on a follower return", "slave-serve-stale-data"),
		replicaReadOnly(),
		replicaPriority(),
		announcedPort("replica-announce-port", "slave-announce-port"),
		constant("replica-lazy-flush", parameter.Bool, "yes", "the garbage collector frees the data that a snapshot replaces", "slave-lazy-flush"),
		constant("replica-ignore-disk-write-errors", parameter.Bool, "no", "a follower acknowledges only what it has on disk"),
		enumConstant("propagation-error-behavior", "a command that fails on one node fails on all", "ignore", "panic", "panic-on-replicas"),
		constant("replica-announced", parameter.Bool, "yes", "all members of the cluster are known"),
		enumConstant("repl-diskless-load", "a follower writes a snapshot to its disk before it loads it", "disabled", "on-empty-db", "swapdb",
			"flushdb", "flush-before-load"),
		constant("repl-disable-tcp-nodelay", parameter.Bool, "no", logEntries+" at once"),
	}
}

// tlsConstants lists settings that crypto/tls does not make configurable.
func tlsConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("tls-session-cache-size", parameter.Int, "0", "clients keep the sessions, in tickets"),
		cipherSuites(),
		constant("tls-prefer-server-ciphers", parameter.Bool, "yes", "the server chooses among the suites that both sides support"),
		constant("tls-dh-params-file", parameter.String, "", "key exchanges use elliptic curves"),
	}
}
