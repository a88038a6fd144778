package config

import "github.com/redraftdb/redraft/fsm/parameter"

// constants lists parameters of Redis whose value follows from how redraft works. Setting one to that value is accepted,
// which is Redis' default wherever possible, so that files written for Redis work. Any other value is refused with the
// reason.
func constants() []*parameter.Spec {
	loading := constant("key-load-delay", parameter.Int, "0", "loading is never slowed down")
	loading.Flags |= parameter.Hidden
	list := []*parameter.Spec{
		constant("replica-ignore-maxmemory", parameter.Bool, "yes", "the leader evicts for all nodes, by its own memory", "slave-ignore-maxmemory"),
		constant("lazyfree-lazy-eviction", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-expire", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-server-del", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-user-del", parameter.Bool, "yes", lazyFree),
		constant("lazyfree-lazy-user-flush", parameter.Bool, "yes", lazyFree),
		constant("activedefrag", parameter.Bool, "no", "there is no defragmentation to enable"),
		constant("hz", parameter.Int, "10", "periodic work is done ten times a second; a node without active clients may skip every other run"),
		constant("io-threads", parameter.Int, "1", goroutines),
		constant("io-threads-do-reads", parameter.Bool, "no", goroutines),
		constant("bind-source-addr", parameter.String, "", "the system chooses the source address of connections to other nodes"),
		constant("supervised", parameter.String, "no", "the node does not report its state to a supervisor"),
		constant("syslog-enabled", parameter.Bool, "no", "log messages go to logfile, or to standard output"),
		constant("enable-protected-configs", parameter.String, "no", "protected parameters cannot be set while the server runs"),
		constant("enable-module-command", parameter.String, "no", "there are no modules"),
		constant("always-show-logo", parameter.Bool, "no", "there is no logo"),
		constant("oom-score-adj", parameter.String, "no", "the system sets the score"),
		constant("crash-memcheck-enabled", parameter.Bool, "no", "a crash does not test the machine's memory"),
		loading,
	}
	return append(append(append(list, persistenceConstants()...), replicationConstants()...), tlsConstants()...)
}

// Reasons that several constants share.
const (
	lazyFree    = "later entries free the memory of deleted keys"
	goroutines  = "each client has a goroutine of its own"
	logTruncate = "snapshot-entries and snapshot-bytes say when the log is truncated"
	logEntries  = "followers receive entries of the log"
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

func persistenceConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("stop-writes-on-bgsave-error", parameter.Bool, "no", "the log has every write, even if a snapshot fails"),
		constant("rdbcompression", parameter.Bool, "no", "snapshots are not compressed"),
		constant("rdbchecksum", parameter.Bool, "yes", "snapshots have a checksum"),
		constant("rdb-del-sync-files", parameter.Bool, "no", "a snapshot is kept until there is a newer one"),
		constant("sanitize-dump-payload", parameter.Bool, "yes", "payloads are always checked"),
		constant("no-appendfsync-on-rewrite", parameter.Bool, "no", "every write is synced, also while a snapshot is taken"),
		constant("auto-aof-rewrite-percentage", parameter.Int, "100", logTruncate),
		constant("auto-aof-rewrite-min-size", parameter.Memory, "67108864", logTruncate),
		constant("aof-load-truncated", parameter.Bool, "yes", "an entry that was not completely written was never acknowledged"),
		constant("aof-timestamp-enabled", parameter.Bool, "no", "each entry has a timestamp, in a format of its own"),
	}
}

func replicationConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("replica-serve-stale-data", parameter.Bool, "yes", "read-consistency says what reads on a follower return", "slave-serve-stale-data"),
		constant("replica-priority", parameter.Int, "100", "all voters are equal; a node that joins with replica yes never leads", "slave-priority"),
		constant("replica-announced", parameter.Bool, "yes", "all members of the cluster are known"),
		constant("repl-diskless-load", parameter.String, "disabled", "a follower writes a snapshot to its disk before it loads it"),
		constant("repl-disable-tcp-nodelay", parameter.Bool, "no", logEntries+" at once"),
	}
}

// tlsConstants lists settings that crypto/tls does not leave open.
func tlsConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("tls-session-cache-size", parameter.Int, "0", "clients keep the sessions, in tickets"),
		constant("tls-ciphersuites", parameter.String, "", "TLS 1.3 always offers its three common suites"),
		constant("tls-prefer-server-ciphers", parameter.Bool, "yes", "the server chooses among the suites that both sides support"),
		constant("tls-dh-params-file", parameter.String, "", "key exchanges use elliptic curves"),
	}
}
