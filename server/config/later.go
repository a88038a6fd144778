package config

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// laterConstants lists the constants that Redis 7.2 to 8.6 and Valkey 8.0 to 9.1 added.
func laterConstants() []*parameter.Spec {
	hidden := laterHiddenConstants()
	for _, p := range hidden {
		p.Flags |= parameter.Hidden
	}
	return slices.Concat(laterProcessConstants(), laterNetworkConstants(), laterDataConstants(), laterClusterConstants(), hidden)
}

const (
	oneChannel = "a Redis replica gets the snapshot and the stream on one connection"
	ownMoves   = "slots move through the logs of their groups; see cluster-move-rate"
	noGossip   = "the members are recorded in the log, and there is no gossip"
	noPrefetch = "the node chooses how many commands of a pipeline it prepares"
)

func laterProcessConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("hide-user-data-from-log", parameter.Bool, "no", "a message about a key or a command that causes a problem may name it"),
		constant("extended-redis-compatibility", parameter.Bool, "yes", "replies always call the server Redis"),
		constant("lookahead", parameter.Int, "16", noPrefetch),
		constant("prefetch-batch-max-size", parameter.Int, "16", noPrefetch),
		constant("active-defrag-cycle-us", parameter.Int, "500", noDefrag),
	}
}

func laterNetworkConstants() []*parameter.Spec {
	const (
		accepts = "a goroutine of its own accepts connections"
		noRDMA  = "there is no RDMA"
		noMPTCP = "the node does not ask for Multipath TCP"
	)
	return []*parameter.Spec{
		constant("max-new-connections-per-cycle", parameter.Int, "10", accepts),
		constant("max-new-tls-connections-per-cycle", parameter.Int, "1", accepts),
		constant("mptcp", parameter.Bool, "no", noMPTCP),
		constant("repl-mptcp", parameter.Bool, "no", noMPTCP),
		constant("rdma-port", parameter.Int, "0", noRDMA),
		withFlags(parameter.MultiArg|parameter.LastWins, constant("rdma-bind", parameter.String, "", noRDMA)),
		constant("rdma-rx-size", parameter.Int, "1048576", noRDMA),
		constant("rdma-completion-vector", parameter.Int, "-1", noRDMA),
		socketGroup(),
		certificateUser(),
	}
}

func laterDataConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("aof-load-corrupt-tail-max-size", parameter.Int, "0", "a damaged AOF of Redis is not loaded"),
		enumConstant("rdb-version-check", "files and payloads of unknown versions are refused", "strict", "relaxed"),
		constant("dual-channel-replication-enabled", parameter.Bool, "no", oneChannel),
		constant("replica-full-sync-buffer-limit", parameter.Memory, "0", "a node reads the stream of a Redis server after its snapshot"),
		constant("hash-seed", parameter.String, "", "the cluster chooses one seed for all nodes"),
		constant("key-memory-histograms", parameter.Bool, "no", "there are no histograms of the memory of keys"),
		constant("locale-collate", parameter.String, "C", "strings are compared byte by byte"),
		{Name: "vset-force-single-threaded-execution", Kind: parameter.Bool, Default: "no",
			Reason: "commands on vector sets have no threads of their own",
			Help:   "whether VADD CAS and VSIM avoid threads; no effect, since they never start one"},
	}
}

func laterClusterConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("cluster-announce-human-nodename", parameter.String, "", "logs name nodes by their addresses"),
		clusterDatabases(),
		constant("cluster-announce-client-ipv4", parameter.String, "", announcesHost),
		constant("cluster-announce-client-ipv6", parameter.String, "", announcesHost),
		announcedPort("cluster-announce-client-port"),
		announcedPort("cluster-announce-client-tls-port"),
		constant("cluster-blacklist-ttl", parameter.Int, "60", noGossip),
		enumConstant("cluster-config-save-behavior", noGossip, "sync", "best-effort"),
		constant("cluster-manual-failover-timeout", parameter.Int, "5000", "the timeouts of Raft limit a transfer of the leadership"),
		constant("cluster-compatibility-sample-ratio", parameter.Int, "0", "commands are not sampled for keys in several slots"),
		constant("cluster-slot-migration-handoff-max-lag-bytes", parameter.Memory, "1048576", ownMoves),
		constant("cluster-slot-migration-write-pause-timeout", parameter.Int, "10000", ownMoves),
		constant("cluster-slot-migration-log-max-len", parameter.Int, "1000", ownMoves),
		constant("slot-migration-max-failover-repl-bytes", parameter.String, "0", ownMoves), // bytes, or -1
	}
}

// laterHiddenConstants lists the constants that CONFIG GET * does not show in those versions of Redis and Valkey.
func laterHiddenConstants() []*parameter.Spec {
	const forTests = "it serves the tests of Valkey"
	const copies = "the node decides when it copies a reply"
	return []*parameter.Spec{
		constant("repl-rdb-channel", parameter.Bool, "no", oneChannel),
		constant("lua-enable-deprecated-api", parameter.Bool, "no", "scripts have the same functions on all nodes", "lua-enable-insecure-api"),
		constant("cluster-slot-migration-max-archived-tasks", parameter.Int, "32", ownMoves),
		constant("cluster-slot-migration-sync-buffer-drain-timeout", parameter.Int, "60000", ownMoves),
		constant("cluster-message-gossip-perc", parameter.Int, "10", noGossip),
		constant("enable-debug-assert", parameter.Bool, "no", forTests),
		constant("debug-context", parameter.String, "", forTests),
		constant("io-threads-always-active", parameter.Bool, "no", ioThreads),
		constant("events-per-io-thread", parameter.Int, "2", ioThreads),
		constant("min-io-threads-avoid-copy-reply", parameter.Int, "7", copies),
		constant("min-string-size-avoid-copy-reply", parameter.Int, "16384", copies),
		constant("min-string-size-avoid-copy-reply-threaded", parameter.Int, "65536", copies),
	}
}
