package config

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// This file declares the Redis directives that a node rejects, at least with some values.

// withRefusal adds a parameter.Refusal to a constant. If applies is nil, every value except the actual one is rejected.
func withRefusal(p *parameter.Spec, when, advice string, applies func(value string, s parameter.Settings) bool) *parameter.Spec {
	p.Refusal = &parameter.Refusal{When: when, Applies: applies, Advice: advice}
	return p
}

// cacheRefusal refuses `appendonly no` together with `save ""`. `appendonly no` alone is not refused: it is the default in Redis, which
// then still writes snapshots.
func cacheRefusal() *parameter.Refusal {
	return &parameter.Refusal{When: "`no`, together with `save \"\"`",
		Applies: func(_ string, s parameter.Settings) bool { return s.Given("save") && s.Get("save") == "" },
		Advice: "with `save \"\"` this asks for a cache that writes nothing to disk and starts empty. But a node logs every write, and " +
			"has the data again after a restart. Write `appendonly yes` to accept that. If the data must not reach a disk, also put dir on a tmpfs"}
}

// unsupported lists directives that are not parameters in Redis either: CONFIG GET does not know them.
func unsupported() []*parameter.Spec {
	directive := func(name, reason string) *parameter.Spec {
		p := withFlags(parameter.Secret|parameter.Immutable, constant(name, parameter.String, "", reason))
		p.Help = reason
		return p
	}
	refused := func(name, reason, advice string) *parameter.Spec {
		p := withRefusal(directive(name, "refused: "+reason), "always", reason+". "+advice, nil)
		p.Line = func(words []string) string { return strings.Join(words, " ") } // so that each line is reported
		return p
	}
	const obsolete = "Redis 7 ignores it too"
	return []*parameter.Spec{
		refused("sentinel", "this is the file of a Sentinel, and a node would serve data at its port",
			"Start the node with the file of the data server, and write `sentinel-port 26379` there"),
		directive("gopher-enabled", "there is no Gopher protocol"),
		directive("lua-replicate-commands", obsolete),
		directive("list-max-ziplist-entries", obsolete+"; see list-max-listpack-size"),
		directive("list-max-ziplist-value", obsolete+"; see list-max-listpack-size"),
	}
}

const neverLeads = "this line keeps the node from becoming the master, but every voter may be elected. " +
	"Add `replica yes` before the node joins, so that it has no vote and never leads, or remove the line"

func replicaPriority() *parameter.Spec {
	p := constant("replica-priority", parameter.Int, "100", "all voters are equal; a node that joins with `replica yes` never leads", "slave-priority")
	derived(p, "0 with `replica yes`, and otherwise 100", func(s parameter.Settings) string {
		if s.Get("replica") == "yes" {
			return "0"
		}
		return "100"
	})
	return withRefusal(p, "`0`, without `replica yes`", neverLeads, func(value string, _ parameter.Settings) bool { return value == "0" })
}

func noFailover() *parameter.Spec {
	p := constant("cluster-replica-no-failover", parameter.Bool, "no", "only a node that joins with `replica yes` never leads", "cluster-slave-no-failover")
	derived(p, "the value of the parameter `replica`", func(s parameter.Settings) string { return s.Get("replica") })
	return withRefusal(p, "`yes`, without `replica yes`", neverLeads, func(value string, _ parameter.Settings) bool { return value == "yes" })
}

// announcedPort declares a parameter with which Redis announces a port that differs from the one it listens on.
func announcedPort(name string, aliases ...string) *parameter.Spec {
	return withRefusal(constant(name, parameter.Int, "0", "a node announces the ports that it listens on", aliases...),
		"a port that the node does not listen on",
		"a node announces the ports that it listens on, so clients and nodes could be sent to another server. "+
			"Remove the line, and set port, tls-port and raft-port to the numbers that others connect to",
		func(value string, s parameter.Settings) bool {
			number := func(text string) int { n, _ := strconv.Atoi(text); return n } // all of these values have been validated
			port := number(s.Get("port"))
			tlsPort := number(s.Get("tls-port"))
			raftPort := cmp.Or(number(s.Get("raft-port")), cmp.Or(port, tlsPort)+ClusterPortOffset)
			return !slices.Contains([]int{port, tlsPort, raftPort}, number(value))
		})
}

// ClusterPortOffset is the distance between the client port and the default cluster port, as in Redis Cluster.
const ClusterPortOffset = 10000

func socketMark() *parameter.Spec {
	return withRefusal(constant("socket-mark-id", parameter.Int, "0", "sockets have no mark"), "not `0`",
		"sockets have no mark, so rules of the firewall or routes that depend on it would not apply. "+
			"Remove the line, and let those rules match the ports or the user", nil)
}

func cipherSuites() *parameter.Spec {
	const reason = "TLS 1.3 always offers its three common suites"
	return withRefusal(constant("tls-ciphersuites", parameter.String, "", reason), "a list without one of the three suites",
		reason+", also those that this line excludes. Remove the line, or write `tls-protocols TLSv1.2` and choose suites with tls-ciphers",
		func(value string, _ parameter.Settings) bool {
			listed := strings.Split(value, ":")
			return slices.ContainsFunc([]string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"},
				func(suite string) bool { return !slices.Contains(listed, suite) })
		})
}

func socketGroup() *parameter.Spec {
	const reason = "the Unix socket has the group that the system gives it"
	return withRefusal(constant("unixsocketgroup", parameter.String, "", reason), "any group, with `unixsocket`",
		reason+", so unixsocketperm would apply to other users. Remove the line, and put the socket into a setgid directory of that group",
		func(_ string, s parameter.Settings) bool { return s.Get("unixsocket") != "" })
}

func certificateUser() *parameter.Spec {
	const reason = "a certificate does not log a client in"
	return withRefusal(enumConstant("tls-auth-clients-user", reason, "off", "cn", "uri"), "not `off`",
		reason+", so clients would have the rights of the default user. Remove the line, and let clients send AUTH", nil)
}

func clusterDatabases() *parameter.Spec {
	const reason = "cluster mode has only database 0"
	return withRefusal(constant("cluster-databases", parameter.Int, "1", reason), "not `1`, with `cluster-enabled yes`",
		reason+", so clients could not reach the keys of the others. Remove the line; clients at plain-port can use all databases",
		func(_ string, s parameter.Settings) bool { return s.Get("cluster-enabled") == "yes" })
}
