package config

import (
	"math"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// Parameters lists all parameters, group by group, in the order of help and of docs/configuration.md.
func Parameters() []*parameter.Spec {
	var all []*parameter.Spec
	for _, g := range []struct {
		name       string
		parameters []*parameter.Spec
	}{
		{"Network", networkParameters()},
		{"TLS", tlsParameters()},
		{"Clients", clientParameters()},
		{"General", generalParameters()},
		{"Users", userParameters()},
		{"Cluster", append(clusterParameters(), timeoutParameters()...)},
		{"Sentinel", sentinelParameters()},
		{"Consistency", consistencyParameters()},
		{"Monitoring", monitoringParameters()},
		{"HTTP", httpParameters()},
		{"Persistence", persistenceParameters()},
		{"Redis servers as replicas", replicaParameters()},
		{"Backups", backupParameters()},
		{"Replicated: CONFIG SET changes them on all nodes; file and flags count for a new cluster only", replicatedParameters()},
		{"Files of Redis", redisFileParameters()},
		{"Constants: parameters of Redis with one possible value, so that existing files work", append(constants(), unsupported()...)},
	} {
		for _, p := range g.parameters {
			p.Group = g.name
		}
		all = append(all, g.parameters...)
	}
	return all
}

// Upper limits of numbers.
const (
	max32 = math.MaxInt32
	max64 = math.MaxInt64
)

func networkParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "port", Kind: parameter.Int, Default: "6379", Max: 65535, Usage: "port",
			Help: "TCP port for clients; 0 for none"},
		{Name: "tls-port", Kind: parameter.Int, Default: "0", Max: 65535, Usage: "port",
			Help: "TCP port for clients that use TLS; 0 for none"},
		{Name: "bind", Default: "127.0.0.1 -::1", Flags: parameter.MultiArg | parameter.LastWins, Usage: "address…",
			Help: "addresses to listen on for clients; one with a leading - may be missing on this machine. " +
				"0.0.0.0 means all IPv4 addresses, and :: all IPv6 addresses. " +
				"CONFIG SET cannot change the first, nor any while http-port or sentinel-port is set"},
		{Name: "availability-zone", Usage: "name", Help: "zone that HELLO and INFO show, for clients that prefer to read from nearby nodes"},
		{Name: "unixsocket", Flags: parameter.Immutable, Usage: "path",
			Help: "Unix socket for clients; empty for none"},
		{Name: "unixsocketperm", Kind: parameter.Octal, Default: "0", Flags: parameter.Immutable, Usage: "mode",
			Help: "permissions of the Unix socket, octal; 0 for those that the umask leaves"},
		{Name: "protected-mode", Kind: parameter.Bool, Default: "yes",
			Help: "refuse clients from other machines while the default user has no password"},
		{Name: "tcp-keepalive", Kind: parameter.Int, Default: "300", Max: max32, Usage: "seconds",
			Help: "idle seconds before a client's connection is probed; 0 for never; applies to new connections"},
	}
}

func clientParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "maxclients", Kind: parameter.Int, Default: "10000", Min: 1, Max: math.MaxUint32, Usage: "number",
			Help: "connected clients above which new ones are refused"},
		{Name: "tracking-table-max-keys", Kind: parameter.Int, Default: "1000000", Max: max64, Usage: "number",
			Help: "keys that are tracked for client-side caching; above it some are invalidated early; 0 for no limit"},
		{Name: "timeout", Kind: parameter.Int, Default: "0", Max: max32, Usage: "seconds",
			Help: "idle seconds after which a client is disconnected; 0 for never"},
		{Name: "client-output-buffer-limit", Default: defaultOutputLimits, Flags: parameter.Partial, Check: checkOutputLimits,
			Usage: "class hard soft seconds",
			Help:  "output in bytes above which a client of a class (normal, replica, pubsub) is disconnected: at once above the hard limit, after some seconds above the soft limit; 0 for no limit"},
		{Name: "cgroup-memory-percent", Kind: parameter.Int, Default: "90", Max: 100, Usage: "percent",
			Help: "share of the memory limit of this node's cgroup or container above which writes get OOM; 0 ignores that limit"},
		{Name: "maxmemory-clients", Default: "0", Check: checkClientMemory, Usage: "bytes or percent",
			Help: "memory of all clients of this node, in bytes or percent of maxmemory, above which the largest are disconnected; 0 for no limit"},
		{Name: "client-query-buffer-limit", Kind: parameter.Memory, Default: "1073741824", Min: 1 << 20, Max: max64, Usage: "bytes",
			Help: "size of an incomplete request above which a client is disconnected"},
		{Name: "request-timeout", Kind: parameter.Int, Default: "10000", Min: 1, Max: max32, Usage: "ms",
			Help: "how long a command waits for the cluster; then it is answered -CLUSTERDOWN or -TRYAGAIN, or -UNCERTAIN if it is a write that may have been applied"},
		{Name: "unavailable-reply", Kind: parameter.Enum, Default: "error", Values: []string{"error", "close"},
			Help: "what a client gets if the cluster is unavailable: an error such as -CLUSTERDOWN or -UNCERTAIN, or a closed connection"},
		{Name: "busy-reply-threshold", Aliases: []string{"lua-time-limit"}, Kind: parameter.Int, Default: "5000", Max: max64, Usage: "ms",
			Help: "how long a script runs before other clients are answered -BUSY; 0 for no limit"},
		{Name: "max-item-bytes", Kind: parameter.Memory, Default: "16777216", Min: 1 << 20, Max: 48 << 20, Flags: parameter.Immutable,
			Usage: "bytes", Help: "longest write other than RESTORE below feature level 8; the same on all nodes. From that level on, long writes go in parts"},
	}
}

func generalParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "dir", Default: ".", Flags: parameter.Immutable, Usage: "path",
			Help: "data directory of the node"},
		{Name: "logfile", Flags: parameter.Immutable, Usage: "path",
			Help: "file for log messages; empty for standard output"},
		{Name: "loglevel", Kind: parameter.Enum, Default: "notice", Values: []string{"debug", "verbose", "notice", "warning", "nothing"},
			Help: "lowest level of messages that are logged"},
		{Name: "shutdown-timeout", Kind: parameter.Int, Default: "10", Max: max32, Usage: "seconds",
			Help: "how long a leader that shuts down tries to transfer its leadership; SHUTDOWN NOW does not wait"},
		{Name: "daemonize", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "run in the background; the command returns when the node has started, or with its error; no effect under systemd"},
		{Name: "supervised", Kind: parameter.Enum, Default: "no", Values: []string{"no", "auto", "systemd"}, Flags: parameter.Immutable,
			Help: "report the start and the state to systemd, for a unit with Type=notify; auto does so if systemd has started the node"},
		{Name: "pidfile", Flags: parameter.Immutable, Usage: "path",
			Help: "file for the process id; empty for none"},
		{Name: "enable-debug-command", Kind: parameter.Enum, Default: "no", Values: []string{"no", "local", "yes"}, Flags: parameter.Immutable,
			Help: "who may use DEBUG: nobody, clients on this machine, everybody"},
	}
}

func userParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "aclfile", Flags: parameter.Immutable, Usage: "path",
			Help: "file with the users of a new cluster; ACL LOAD replaces all users by its users, and ACL SAVE writes it; empty for none"},
		{Name: "user", Flags: parameter.Immutable | parameter.Secret, Line: userLine, Usage: "name rule…",
			Help: "a user of a new cluster; may be repeated; excludes aclfile"},
		{Name: "rename-command-override", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable | parameter.Secret,
			Help: "at the start, replace the cluster's lines of rename-command by this node's, also if it has none"},
		{Name: "acllog-max-len", Kind: parameter.Int, Default: "128", Max: max64, Usage: "number",
			Help: "length of ACL LOG"},
	}
}

func clusterParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "node-id", Flags: parameter.Immutable, Usage: "id",
			Help: "name of this node in the cluster; empty for the one in the data directory, or a random one for a new node"},
		{Name: "raft-port", Aliases: []string{"cluster-port"}, Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "port for the other nodes; 0 for the client port plus 10000"},
		{Name: "announce-host", Aliases: []string{"replica-announce-ip", "slave-announce-ip", "cluster-announce-ip"},
			Flags: parameter.Immutable, Check: checkHost, Usage: "host",
			Help: "host name or address at which clients and nodes reach this node; empty for the first address that it listens on"},
		{Name: "join", Aliases: []string{"replicaof", "slaveof"}, Flags: parameter.Immutable | parameter.AliasMultiArg, Check: checkJoin,
			Usage: "host:port[,host:port…]",
			Help:  "client addresses of members of the cluster to join; empty to create a cluster or to resume one"},
		{Name: "bootstrap-expect", Kind: parameter.Int, Default: "0", Max: 99, Flags: parameter.Immutable, Usage: "nodes",
			Help: "found a cluster when exactly this many empty nodes see each other at the addresses of join, and replace members that are gone; 0 for off"},
		{Name: "replace-timeout", Kind: parameter.Int, Default: "30000", Min: 1000, Max: 86400000, Flags: parameter.Immutable, Usage: "ms",
			Help: "with bootstrap-expect: how long a member must be silent before the leader removes it, if other nodes have taken its place"},
		{Name: "force-new-cluster", Flags: parameter.Immutable, Usage: "cluster-id",
			Help: "after the loss of a majority: create a new cluster from this node's data, which belong to the cluster with this id"},
		{Name: "replica", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "join as a non-voting member, which never leads"},
		{Name: "cluster-secret", Flags: parameter.Immutable | parameter.Secret, Usage: "secret",
			Help: "shared secret by which nodes authenticate each other; the same on all nodes; empty for none"},
		{Name: "cluster-enabled", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "speak the protocol of Redis Cluster to clients: MOVED, CROSSSLOT, database 0 only; nodes replicate with either value"},
		{Name: "plain-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "with cluster-enabled, a second TCP port for clients of a single server; " +
				"with TLS if the node has only tls-port; 0 for none"},
		{Name: "cluster-secret-file", Flags: parameter.Immutable, Usage: "path",
			Help: "file with the cluster secret; without it and cluster-secret, the variable REDRAFT_CLUSTER_SECRET is read"},
		{Name: "log-store", Kind: parameter.Enum, Default: "wal", Values: []string{"wal", "boltdb"}, Flags: parameter.Immutable,
			Help: "storage engine of the log"},
		{Name: "queue-bytes", Kind: parameter.Memory, Default: "67108864", Min: 1 << 20, Max: max64, Flags: parameter.Immutable, Usage: "bytes",
			Help: "size of the queue of writes for the log; when it is full, writes wait, and are answered -TRYAGAIN after request-timeout"},
	}
}

func consistencyParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "read-consistency", Default: "linearizable", Check: checkLevel, Usage: "level",
			Help: "consistency of reads on a follower: stale, bounded:MS, session, linearizable, linearizable-strict"},
		{Name: "replica-writes", Kind: parameter.Enum, Default: "forward", Values: []string{"forward", "moved", "readonly"},
			Help: "what a follower does with a write: forward it to the leader, answer -MOVED, or answer -READONLY"},
		{Name: "replica-role", Kind: parameter.Enum, Default: "slave", Values: []string{"slave", "master"},
			Help: "what a follower that forwards writes calls itself in ROLE, INFO and HELLO, outside of cluster mode"},
	}
}

func monitoringParameters() []*parameter.Spec {
	return append([]*parameter.Spec{
		{Name: "slowlog-log-slower-than", Kind: parameter.Int, Default: "10000", Min: -1, Max: max64, Usage: "µs",
			Aliases: []string{"commandlog-execution-slower-than"},
			Help:    "execution time from which on a command is in the slow log; 0 for every command, -1 for none"},
		{Name: "slowlog-max-len", Kind: parameter.Int, Default: "128", Max: max64, Usage: "entries",
			Aliases: []string{"commandlog-slow-execution-max-len"}, Help: "length of the slow log"},
		{Name: "latency-monitor-threshold", Kind: parameter.Int, Default: "0", Max: max64, Usage: "ms",
			Help: "duration from which on LATENCY records an event; 0 to record none"},
		{Name: "latency-tracking", Kind: parameter.Bool, Default: "yes",
			Help: "count the durations of commands for LATENCY HISTOGRAM and INFO latencystats"},
		{Name: "latency-tracking-info-percentiles", Default: "50 99 99.9", Check: checkPercentiles, Usage: "percentile…",
			Help: "percentiles of durations in INFO latencystats; empty for none"},
	}, trafficParameters()...)
}

func persistenceParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "save", Flags: parameter.MultiArg, Check: checkSavePoints, Usage: "seconds changes…",
			Help: "take a snapshot after this many seconds if there were this many changes, in addition to snapshot-entries and snapshot-bytes; empty for never"},
		{Name: "snapshot-entries", Kind: parameter.Int, Default: "500000", Min: 1, Max: max64, Flags: parameter.Immutable, Usage: "number",
			Help: "log entries after which a snapshot is taken and the log truncated"},
		{Name: "snapshot-bytes", Kind: parameter.Memory, Default: "268435456", Min: 1 << 20, Max: max64, Flags: parameter.Immutable, Usage: "bytes",
			Help: "size of the log after which a snapshot is taken and the log truncated"},
		{Name: "max-log-bytes", Kind: parameter.Memory, Default: "0", Check: checkMaxLog, Max: max64, Usage: "bytes",
			Help: "approximate limit of the log's size on disk, at least 8 MB; in a spread cluster it is divided equally among " +
				"the node's groups; 0 for the size that follows from snapshot-bytes and repl-backlog-size"},
		{Name: "repl-backlog-size", Kind: parameter.Memory, Default: "67108864", Min: 1, Max: max64, Usage: "bytes",
			Help: "approximate size of the log that is kept behind a snapshot, for followers that reconnect; twice the size of the snapshot if that is more; also the memory for the replication stream, for Redis replicas that reconnect"},
		{Name: "appendonly", Kind: parameter.Bool, Default: "yes", Accepted: []string{"yes"}, Refusal: cacheRefusal(),
			Reason: "every write is an entry of the log", Help: "whether writes are logged: always"},
		{Name: "appendfsync", Kind: parameter.Enum, Default: "always", Values: []string{"always", "everysec", "no"}, Accepted: []string{"always"},
			Reason: "a reply means that a majority has the write on disk", Help: "when the log is synced: before the reply"},
		{Name: "aof-use-rdb-preamble", Kind: parameter.Bool, Default: "yes", Reason: noAOF,
			Help: "format of Redis' append-only file; no effect, since there is none: the log begins where a snapshot ends"},
	}
}

func replicaParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "repl-timeout", Kind: parameter.Int, Default: "60", Min: 1, Max: max32, Usage: "seconds",
			Help: "silence of a Redis server at the other end of a replication link, after which the link is closed"},
		{Name: "repl-diskless-sync", Kind: parameter.Bool, Default: "yes",
			Help: "whether repl-diskless-sync-delay applies, as in Redis; the snapshot for replicas is a temporary file in either case"},
		{Name: "repl-diskless-sync-delay", Kind: parameter.Int, Default: "1", Max: max32, Usage: "seconds",
			Help: "how long a Redis replica that needs a snapshot waits for others, which then share it"},
		{Name: "repl-diskless-sync-max-replicas", Kind: parameter.Int, Default: "0", Max: max32, Usage: "number",
			Help: "so many waiting replicas end repl-diskless-sync-delay early; 0 for no such number"},
	}
}

// replicatedParameters lists the parameters of package fsm. Valkey's names are added here, because entries never have them.
func replicatedParameters() []*parameter.Spec {
	inValkey := map[string][]string{fsm.ParamSourceUser: {"primaryuser"}, fsm.ParamSourcePassword: {"primaryauth"}}
	var list []*parameter.Spec
	for _, p := range fsm.Parameters() {
		if !p.Is(parameter.Internal) {
			p.Flags |= parameter.Replicated
			p.Aliases = append(p.Aliases, inValkey[p.Name]...)
			list = append(list, p)
		}
	}
	return list
}
