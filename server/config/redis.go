package config

import (
	"errors"
	"os"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// includeDirective is the name of the include directive. It is not a real parameter: the Reader executes it instead of storing a value.
const includeDirective = "include"

// redisFileParameters lists the directives that name other files of a Redis installation.
func redisFileParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: includeDirective, Flags: parameter.Immutable | parameter.Secret, Usage: "path",
			Help: "another configuration file, or a pattern with *, to read in place of this line; may be repeated"},
		{Name: "appenddirname", Default: "appendonlydir", Flags: parameter.Immutable, Check: checkAOFName, Usage: "name",
			Help: "Redis 7's AOF directory in dir; a node never writes to it; if it exists, a node with `appendonly yes` will not " +
				"create an empty cluster"},
		{Name: "appendfilename", Default: "appendonly.aof", Flags: parameter.Immutable, Check: checkAOFName, Usage: "name",
			Help: "AOF file of earlier Redis versions in dir; treated like appenddirname"},
	}
}

func checkAOFName(value string) (string, error) {
	if strings.ContainsAny(value, `/\`) || value == "." || value == ".." {
		return "", errors.New("argument can't be a path, just a name")
	}
	return value, nil
}

// processConstants lists constants about the process and its sockets.
func processConstants() []*parameter.Spec {
	const likeShutdown = "a signal ends the node like SHUTDOWN without options; the log has every write"
	const keepsTitle = "the process keeps its command line as its title"
	return []*parameter.Spec{
		derived(constant("tcp-backlog", parameter.Int, usualBacklog, "the backlog is the system's limit, net.core.somaxconn"),
			"the system's limit, net.core.somaxconn", systemBacklog),
		socketMark(),
		constant("syslog-ident", parameter.String, "", noSyslog),
		constant("syslog-facility", parameter.String, "local0", noSyslog),
		constant("crash-log-enabled", parameter.Bool, "yes", "a crash prints the stack to the standard error"),
		constant("set-proc-title", parameter.Bool, "no", keepsTitle),
		constant("proc-title-template", parameter.String, "", keepsTitle),
		constant("ignore-warnings", parameter.String, "", "the node makes none of the checks that Redis can skip"),
		constant("dynamic-hz", parameter.Bool, "no", "periodic work does not become more frequent with more clients"),
		withFlags(parameter.MultiArg|parameter.LastWins, constant("shutdown-on-sigint", parameter.String, "default", likeShutdown)),
		withFlags(parameter.MultiArg|parameter.LastWins, constant("shutdown-on-sigterm", parameter.String, "default", likeShutdown)),
		withFlags(parameter.MultiArg|parameter.LastWins, constant("oom-score-adj-values", parameter.String, "0 0 0", "the system sets the score")),
		constant("server_cpulist", parameter.String, "", anyCPU, "server-cpulist"),
		constant("bio_cpulist", parameter.String, "", anyCPU, "bio-cpulist"),
		constant("aof_rewrite_cpulist", parameter.String, "", anyCPU, "aof-rewrite-cpulist"),
		constant("bgsave_cpulist", parameter.String, "", anyCPU, "bgsave-cpulist"),
	}
}

// usualBacklog is the default of net.core.somaxconn since Linux 5.4.
const usualBacklog = "4096"

// systemBacklog returns the backlog that package net gives to listeners.
func systemBacklog(parameter.Settings) string {
	text, err := os.ReadFile("/proc/sys/net/core/somaxconn")
	if err != nil {
		return usualBacklog
	}
	return strings.TrimSpace(string(text))
}

// memoryConstants lists constants about the allocator and about background work. The defragmentation limits have Redis' defaults, which
// mean nothing with activedefrag no.
func memoryConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("activerehashing", parameter.Bool, "no", "tables grow and shrink as commands change them"),
		constant("active-expire-effort", parameter.Int, "1", "an index of deadlines finds expired keys, without sampling"),
		constant("jemalloc-bg-thread", parameter.Bool, "no", "the Go runtime manages the memory"),
		constant("disable-thp", parameter.Bool, "no", "the node never forks, so it leaves huge pages to the system"),
		constant("active-defrag-ignore-bytes", parameter.Memory, "104857600", noDefrag),
		constant("active-defrag-threshold-lower", parameter.Int, "10", noDefrag),
		constant("active-defrag-threshold-upper", parameter.Int, "100", noDefrag),
		constant("active-defrag-cycle-min", parameter.Int, "1", noDefrag),
		constant("active-defrag-cycle-max", parameter.Int, "25", noDefrag),
		constant("active-defrag-max-scan-fields", parameter.Int, "1000", noDefrag),
	}
}

// clusterConstants lists constants about Redis Cluster.
func clusterConstants() []*parameter.Spec {
	return []*parameter.Spec{
		constant("cluster-config-file", parameter.String, "", "the members are recorded in the log, in dir"),
		derived(constant("cluster-node-timeout", parameter.Int, timeouts()[0].lan, "heartbeat-timeout says when followers give up on a leader"),
			"the value of heartbeat-timeout", func(s parameter.Settings) string { return s.Get("heartbeat-timeout") }),
		noFailover(),
		constant("cluster-replica-validity-factor", parameter.Int, "0", "any voter that has all committed entries can be elected",
			"cluster-slave-validity-factor"),
		constant("cluster-migration-barrier", parameter.Int, "1", threeCopies),
		constant("cluster-allow-replica-migration", parameter.Bool, "no", threeCopies),
		constant("cluster-require-full-coverage", parameter.Bool, "yes",
			"every slot always has a group; in a spread cluster the other groups go on while one is down"),
		derived(constant("cluster-allow-reads-when-down", parameter.Bool, "no", "read-consistency says whether reads need a leader"),
			"yes with `read-consistency stale`, and otherwise no", func(s parameter.Settings) string {
				if s.Get("read-consistency") == "stale" {
					return "yes"
				}
				return "no"
			}),
		constant("cluster-allow-pubsubshard-when-down", parameter.Bool, "yes", "shard channels work like other channels"),
		constant("cluster-link-sendbuf-limit", parameter.Memory, "0", "a follower that is slow gets its entries later, from the log"),
		constant("cluster-announce-hostname", parameter.String, "", announcesHost),
		enumConstant("cluster-preferred-endpoint-type", announcesHost, "ip", "hostname", "unknown-endpoint"),
		announcedPort("cluster-announce-port"),
		announcedPort("cluster-announce-tls-port"),
		announcedPort("cluster-announce-bus-port"),
	}
}

// hiddenConstants lists the constants that CONFIG GET * does not show in Redis, where they exist for tests.
func hiddenConstants() []*parameter.Spec {
	const forTests = "it serves the tests of Redis"
	list := []*parameter.Spec{
		constant("key-load-delay", parameter.Int, "0", "loading is never slowed down"),
		constant("rdb-key-save-delay", parameter.Int, "0", "snapshots are never slowed down"),
		constant("loading-process-events-interval-bytes", parameter.Memory, "2097152", "other threads answer clients while data are loaded"),
		constant("use-exit-on-panic", parameter.Bool, "no", forTests),
		constant("watchdog-period", parameter.Int, "0", "there is no watchdog; pprof shows where the time goes"),
		constant("cluster-ping-interval", parameter.Int, "0", "heartbeat-timeout says how often the leader sends heartbeats"),
		constant("req-res-logfile", parameter.String, "", forTests),
		constant("client-default-resp", parameter.Int, "2", "a connection uses RESP2 until HELLO 3"),
	}
	for _, p := range list {
		p.Flags |= parameter.Hidden
	}
	return list
}
