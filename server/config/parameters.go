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
		{"Files of Redis", append(redisFileParameters(), loadModule())},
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
			Help: "TCP port for clients; 0 to disable"},
		{Name: "tls-port", Kind: parameter.Int, Default: "0", Max: 65535, Usage: "port",
			Help: "TCP port for TLS clients; 0 to disable"},
		{Name: "bind", Default: "127.0.0.1 -::1", Flags: parameter.MultiArg | parameter.LastWins, Usage: "address…",
			Help: "addresses to listen on for clients; an address with a leading - is skipped if this machine does not have it. " +
				"0.0.0.0 means all IPv4 addresses, and :: all IPv6 addresses. CONFIG SET cannot change the first address, or any " +
				"address while http-port or sentinel-port is set"},
		{Name: "availability-zone", Usage: "name", Help: "availability zone of this node. A sharded cluster puts the members of " +
			"each group in different zones. HELLO and INFO report it, for clients that prefer to read from nearby nodes"},
		{Name: "machine-name", Usage: "name", Help: "name of the machine on which this node runs; empty for the announced host. A sharded " +
			"cluster puts the members of each group on different machines"},
		{Name: "unixsocket", Flags: parameter.Immutable, Usage: "path",
			Help: "path of a Unix socket for clients; empty to disable"},
		{Name: "unixsocketperm", Kind: parameter.Octal, Default: "0", Flags: parameter.Immutable, Usage: "mode",
			Help: "permissions of the Unix socket, in octal; 0 leaves them to the umask"},
		{Name: "protected-mode", Kind: parameter.Bool, Default: "yes",
			Help: "reject clients from other machines while the default user has no password"},
		{Name: "tcp-keepalive", Kind: parameter.Int, Default: "300", Max: max32, Usage: "seconds",
			Help: "idle time in seconds before keepalive probes are sent to a client; 0 to disable; applies to new connections"},
	}
}

func clientParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "maxclients", Kind: parameter.Int, Default: "10000", Min: 1, Max: math.MaxUint32, Usage: "number",
			Help: "maximum number of connected clients; further connections are rejected"},
		{Name: "tracking-table-max-keys", Kind: parameter.Int, Default: "1000000", Max: max64, Usage: "number",
			Help: "maximum number of keys tracked for client-side caching; above it, some keys are invalidated early; 0 for no limit"},
		{Name: "timeout", Kind: parameter.Int, Default: "0", Max: max32, Usage: "seconds",
			Help: "idle time in seconds after which a client is disconnected; 0 to disable"},
		{Name: "client-output-buffer-limit", Default: defaultOutputLimits, Flags: parameter.Partial, Check: checkOutputLimits,
			Usage: "class hard soft seconds",
			Help: "limits on pending output, in bytes, for a class of clients (normal, replica, pubsub): a client is disconnected as " +
				"soon as it exceeds the hard limit, or after exceeding the soft limit for the given number of seconds; 0 for no limit"},
		{Name: "cgroup-memory-percent", Kind: parameter.Int, Default: "90", Max: 100, Usage: "percent",
			Help: "percentage of this node's cgroup or container memory limit above which writes fail with OOM; 0 ignores that limit"},
		{Name: "maxmemory-clients", Default: "0", Check: checkClientMemory, Usage: "bytes or percent",
			Help: "limit on the total memory of this node's clients, in bytes or as a percentage of maxmemory; above it, the largest " +
				"clients are disconnected; 0 for no limit"},
		{Name: "client-query-buffer-limit", Kind: parameter.Memory, Default: "1073741824", Min: 1 << 20, Max: max64, Usage: "bytes",
			Help: "maximum size of an incomplete request; a client that exceeds it is disconnected"},
		{Name: "request-timeout", Kind: parameter.Int, Default: "10000", Min: 1, Max: max32, Usage: "ms",
			Help: "how long a command waits for the cluster before it fails with -CLUSTERDOWN or -TRYAGAIN, or with -UNCERTAIN if it " +
				"is a write that may have been applied"},
		{Name: "unavailable-reply", Kind: parameter.Enum, Default: "error", Values: []string{"error", "close"},
			Help: "what a client gets when the cluster is unavailable: an error such as -CLUSTERDOWN or -UNCERTAIN, or a closed " +
				"connection"},
		{Name: "busy-reply-threshold", Aliases: []string{"lua-time-limit"}, Kind: parameter.Int, Default: "5000", Max: max64, Usage: "ms",
			Help: "how long a script may run before other clients get -BUSY; 0 for no limit"},
		{Name: "max-item-bytes", Kind: parameter.Memory, Default: "16777216", Min: 1 << 20, Max: 48 << 20, Flags: parameter.Immutable,
			Usage: "bytes", Help: "maximum size of a write other than RESTORE, below feature level 8; must be the same on all nodes. " +
				"At level 8 and above, larger writes are replicated in parts"},
	}
}

func generalParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "dir", Default: ".", Flags: parameter.Immutable, Usage: "path",
			Help: "data directory of the node"},
		{Name: "logfile", Flags: parameter.Immutable, Usage: "path",
			Help: "file for log messages; empty for standard output"},
		{Name: "loglevel", Kind: parameter.Enum, Default: "notice", Values: []string{"debug", "verbose", "notice", "warning", "nothing"},
			Help: "minimum level of the messages to log"},
		{Name: "log-format", Kind: parameter.Enum, Default: "logfmt", Values: []string{"legacy", "logfmt", "json"},
			Help: "format of log messages: the traditional lines of Redis, key=value pairs, or one JSON object per line"},
		{Name: "log-timestamp-format", Kind: parameter.Enum, Default: "iso8601", Values: []string{"legacy", "iso8601", "milliseconds"},
			Help: "format of the time in log messages: the traditional date of Redis, ISO 8601, or Unix time in milliseconds"},
		{Name: "shutdown-timeout", Kind: parameter.Int, Default: "10", Max: max32, Usage: "seconds",
			Help: "how long a leader tries to transfer its leadership when it shuts down; SHUTDOWN NOW does not wait"},
		{Name: "shutdown-safe-timeout", Kind: parameter.Int, Default: "0", Max: max32, Usage: "seconds",
			Help: "how long the node keeps running after SIGTERM or SIGINT if it is not safe to stop; SHUTDOWN does not wait"},
		{Name: "daemonize", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "run in the background; the command returns once the node has started or failed to start; has no effect under systemd"},
		{Name: "supervised", Kind: parameter.Enum, Default: "no", Values: []string{"no", "auto", "systemd"}, Flags: parameter.Immutable,
			Help: "report startup and status to systemd, for a unit with Type=notify; auto does so if systemd started the node"},
		{Name: "pidfile", Flags: parameter.Immutable, Usage: "path",
			Help: "file to which the process ID is written; empty to disable"},
		{Name: "enable-debug-command", Kind: parameter.Enum, Default: "no", Values: []string{"no", "local", "yes"}, Flags: parameter.Immutable,
			Help: "who may use DEBUG: nobody, clients on this machine, or everybody"},
	}
}

func userParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "aclfile", Flags: parameter.Immutable, Usage: "path",
			Help: "file that defines the users of a new cluster; ACL LOAD replaces all users with those in the file, and ACL SAVE " +
				"writes it; empty for none"},
		{Name: "user", Flags: parameter.Immutable | parameter.Secret, Line: userLine, Usage: "name rule…",
			Help: "defines a user of a new cluster; may be repeated; cannot be combined with aclfile"},
		{Name: "rename-command-override", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable | parameter.Secret,
			Help: "at startup, replace the cluster's rename-command lines with this node's, even if it has none"},
		{Name: "acllog-max-len", Kind: parameter.Int, Default: "128", Max: max64, Usage: "number",
			Help: "maximum number of entries in ACL LOG"},
	}
}

func clusterParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "node-id", Flags: parameter.Immutable, Usage: "id",
			Help: "name of this node in the cluster; if empty, the name stored in the data directory, or a random name for a new node"},
		{Name: "raft-port", Aliases: []string{"cluster-port"}, Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "port for connections from other nodes; 0 means the client port plus 10000"},
		{Name: "announce-host", Aliases: []string{"replica-announce-ip", "slave-announce-ip", "cluster-announce-ip"},
			Flags: parameter.Immutable, Check: checkHost, Usage: "host",
			Help: "host name or address at which clients and nodes reach this node; if empty, the first address that it listens on"},
		{Name: "join", Aliases: []string{"replicaof", "slaveof"}, Flags: parameter.Immutable | parameter.AliasMultiArg, Check: checkJoin,
			Usage: "host:port[,host:port…]",
			Help: "client addresses of members of the cluster to join; leave empty to create a cluster or to restart an existing " +
				"member"},
		{Name: "bootstrap-expect", Kind: parameter.Int, Default: "0", Max: 99, Flags: parameter.Immutable, Usage: "nodes",
			Help: "create a cluster when exactly this many empty nodes see each other at the join addresses, and replace members that " +
				"are gone; 0 to disable"},
		{Name: "replace-timeout", Kind: parameter.Int, Default: "30000", Min: 1000, Max: 86400000, Flags: parameter.Immutable, Usage: "ms",
			Help: "with bootstrap-expect: how long a member must be unreachable before the leader removes it, provided that other " +
				"nodes have taken its place"},
		{Name: "maintenance", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "keep the process running without opening the data directory, so that redraft recover or restore can work on it in the " +
				"same container; also set by REDRAFT_MAINTENANCE"},
		{Name: "force-new-cluster", Flags: parameter.Immutable, Usage: "cluster-id",
			Help: "after losing the majority: create a new cluster from this node's data; the value is the ID of the cluster that the " +
				"data belongs to"},
		{Name: "replica", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "join as a non-voting member, which never becomes the leader"},
		{Name: "cluster-secret", Flags: parameter.Immutable | parameter.Secret, Usage: "secret",
			Help: "shared secret with which nodes authenticate each other; must be the same on all nodes; empty for none"},
		{Name: "cluster-enabled", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "speak the Redis Cluster protocol to clients (MOVED, CROSSSLOT, database 0 only); nodes replicate regardless of this " +
				"setting"},
		{Name: "plain-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "with cluster-enabled: a second TCP port, for clients that are not cluster-aware; uses TLS if the node has only " +
				"tls-port; 0 to disable"},
		{Name: "cluster-secret-file", Flags: parameter.Immutable, Usage: "path",
			Help: "file that contains the cluster secret; if neither this nor cluster-secret is set, the environment variable " +
				"REDRAFT_CLUSTER_SECRET is used"},
		{Name: "log-store", Kind: parameter.Enum, Default: "wal", Values: []string{"wal", "boltdb"}, Flags: parameter.Immutable,
			Help: "storage engine of the log"},
		{Name: "queue-bytes", Kind: parameter.Memory, Default: "67108864", Min: 1 << 20, Max: max64, Flags: parameter.Immutable, Usage: "bytes",
			Help: "size of the queue of writes for the log; when it is full, writes wait, and fail with -TRYAGAIN after request-timeout"},
	}
}

func consistencyParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "read-consistency", Default: "linearizable", Check: checkLevel, Usage: "level",
			Help: "consistency of reads on a follower: stale, bounded:MS, session, linearizable or linearizable-strict"},
		{Name: "replica-writes", Kind: parameter.Enum, Default: "forward", Values: []string{"forward", "moved", "readonly"},
			Help: "what a follower does with a write: forward it to the leader, reply with -MOVED, or reply with -READONLY"},
		{Name: "replica-role", Kind: parameter.Enum, Default: "slave", Values: []string{"slave", "master"},
			Help: "role that a follower reports in ROLE, INFO and HELLO when it forwards writes, outside cluster mode"},
	}
}

func monitoringParameters() []*parameter.Spec {
	return append([]*parameter.Spec{
		{Name: "slowlog-log-slower-than", Kind: parameter.Int, Default: "10000", Min: -1, Max: max64, Usage: "µs",
			Aliases: []string{"commandlog-execution-slower-than"},
			Help:    "execution time at which a command is recorded in the slow log; 0 records every command, and -1 disables the log"},
		{Name: "slowlog-max-len", Kind: parameter.Int, Default: "128", Max: max64, Usage: "entries",
			Aliases: []string{"commandlog-slow-execution-max-len"}, Help: "maximum number of entries in the slow log"},
		{Name: "latency-monitor-threshold", Kind: parameter.Int, Default: "0", Max: max64, Usage: "ms",
			Help: "duration at which LATENCY records an event; 0 to disable"},
		{Name: "latency-tracking", Kind: parameter.Bool, Default: "yes",
			Help: "track the latency of each command, for LATENCY HISTOGRAM and INFO latencystats"},
		{Name: "latency-tracking-info-percentiles", Default: "50 99 99.9", Check: checkPercentiles, Usage: "percentile…",
			Help: "latency percentiles that INFO latencystats reports; empty for none"},
	}, trafficParameters()...)
}

func persistenceParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "save", Flags: parameter.MultiArg, Check: checkSavePoints, Usage: "seconds changes…",
			Help: "take a snapshot after this many seconds if there were this many changes, in addition to snapshot-entries and " +
				"snapshot-bytes; empty to disable"},
		{Name: "snapshot-entries", Kind: parameter.Int, Default: "500000", Min: 1, Max: max64, Flags: parameter.Immutable, Usage: "number",
			Help: "number of log entries after which a snapshot is taken and the log is truncated"},
		{Name: "snapshot-bytes", Kind: parameter.Memory, Default: "268435456", Min: 1 << 20, Max: max64, Flags: parameter.Immutable, Usage: "bytes",
			Help: "log size at which a snapshot is taken and the log is truncated"},
		{Name: "max-log-bytes", Kind: parameter.Memory, Default: "0", Check: checkMaxLog, Max: max64, Usage: "bytes",
			Help: "approximate limit on the log's size on disk, at least 8 MB; in a sharded cluster it is divided equally among the " +
				"node's groups; 0 derives it from snapshot-bytes and repl-backlog-size"},
		{Name: "repl-backlog-size", Kind: parameter.Memory, Default: "67108864", Min: 1, Max: max64, Usage: "bytes",
			Help: "approximate amount of log to keep after a snapshot, for followers that reconnect, or twice the snapshot's size if " +
				"that is larger; also the size of the in-memory backlog for Redis replicas that reconnect"},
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
			Help: "how long the Redis server at the other end of a replication link may be silent before the link is closed"},
		{Name: "repl-diskless-sync", Kind: parameter.Bool, Default: "yes",
			Help: "whether repl-diskless-sync-delay applies, as in Redis; either way, the snapshot for replicas is written to a " +
				"temporary file"},
		{Name: "repl-diskless-sync-delay", Kind: parameter.Int, Default: "1", Max: max32, Usage: "seconds",
			Help: "how long a Redis replica that needs a snapshot waits for other replicas, so that they can share it"},
		{Name: "repl-diskless-sync-max-replicas", Kind: parameter.Int, Default: "0", Max: max32, Usage: "number",
			Help: "number of waiting replicas that ends repl-diskless-sync-delay early; 0 to always wait for the full delay"},
	}
}

// replicatedParameters lists the parameters of package fsm. Valkey's names are added here, because log entries never contain them.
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
