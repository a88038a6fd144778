package migrate

import (
	"context"
	"net"
	"slices"
	"strings"
)

// This file checks that the two sides can connect to each other. The nodes use the address in --from. The old server uses the addresses
// that the nodes announce.

// isLoopback reports whether host:port leads to the machine that uses it.
func isLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// spansMachines reports whether some of the addresses are on different machines, as far as their hosts tell.
func spansMachines(addrs []string) bool {
	hosts := map[string]bool{}
	for _, addr := range addrs {
		if !isLoopback(addr) {
			host, _, _ := net.SplitHostPort(addr)
			hosts[host] = true
		}
	}
	return len(hosts) > 1
}

// checkAddresses finds the mistakes that addresses and parameters show without a connection.
func (c *checker) checkAddresses(context.Context) error {
	local := isLoopback(c.old.addr)
	switch {
	case local && spansMachines(c.cluster.members):
		c.fail("%s leads each node to its own machine; name the old server by an address that all nodes can reach", c.old.addr)
	case !local && slices.ContainsFunc(c.cluster.members, isLoopback):
		c.fail("the nodes announce loopback addresses, which the old server cannot reach; set bind or announce-host. " +
			"If both sides are on this machine, name the old server by a loopback address")
	case !local && c.clusterIsOpen() && c.config["protected-mode"] == "yes":
		c.fail("the cluster is in protected mode, and would reject the old server; give it a password with requirepass")
	}
	switch nodesUseTLS := c.config["tls-replication"] == "yes"; {
	case nodesUseTLS && !c.Sides.Source.Secure:
		c.fail("the nodes have tls-replication yes, so they only replicate with TLS; name the old server's TLS port with rediss://, or %s",
			importAdvice)
	case !nodesUseTLS && c.Sides.Source.Secure:
		c.fail("the nodes have tls-replication no, so they only replicate without TLS; name the old server's plain port with redis://, or %s",
			importAdvice)
	}
	return nil
}

// checkWayBack checks that the old server can connect to the leader, as it must for the cut-over.
func (c *checker) checkWayBack(ctx context.Context) error {
	rejectsKey := c.resumes || !c.clusterIsOpen()
	if !rejectsKey { // the probe would write to the cluster, so it waits until the cut-over
		return nil
	}
	leader := c.info["raft_leader_addr"]
	tested, problem := c.probeWayBack(ctx, c.survey, leader)
	switch {
	case problem != "":
		c.fail("%s", problem)
	case tested:
		c.pass("the old server can reach the cluster at %s", leader)
	}
	return context.Cause(ctx)
}

// probeWayBack makes the old server connect to a node. tested is false if that was not possible. problem is empty unless the connection has
// failed.
//
// The only command that opens a connection without changing the server's role is MIGRATE. The probe copies a small key without logging in,
// so the caller must know that the node refuses the key: because it needs a password, or because it is replicating.
func (m *migration) probeWayBack(ctx context.Context, s *survey, addr string) (tested bool, problem string) {
	migrateUsesTLS := s.oldConfig["tls-cluster"] == "yes"
	key, found := m.smallKey(ctx)
	host, port, err := net.SplitHostPort(addr)
	if err != nil || !found || migrateUsesTLS != m.Sides.Source.Secure {
		return false, ""
	}
	const attempts, timeoutMS = 2, "1000" // the old server blocks while it waits
	for range attempts {
		_, err = m.old.do(ctx, "MIGRATE", host, port, key, "0", timeoutMS, "COPY")
		if !hasCode(err, "IOERR") {
			return strings.Contains(replyText(err), "Target instance replied"), ""
		}
	}
	return true, "the old server cannot connect to the node at " + addr + " (" + err.Error() + "). It must reach every node at its " +
		"announced address; check DNS, firewalls and network policies, or " + importAdvice
}

// smallKey returns a key in database 0 that the old server can serialize without delaying its clients.
func (m *migration) smallKey(ctx context.Context) (key string, found bool) {
	const attempts, maxBytes = 10, 4 << 10 // a node hangs up if a client sends much more before it has logged in
	for range attempts {
		reply, _ := m.old.do(ctx, "RANDOMKEY")
		key, found = reply.(string)
		if !found {
			break
		}
		reply, _ = m.old.do(ctx, "MEMORY", "USAGE", key)
		if size, known := reply.(int64); known && size <= maxBytes {
			return key, true
		}
	}
	return "", false
}
