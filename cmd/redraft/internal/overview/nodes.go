package overview

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/server/placement"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// newNode builds a Node from its record. j.Groups must be set.
func newNode(j *judgement, r record) Node {
	n := Node{ID: r["id"], Addr: r["addr"], ClusterAddr: r["cluster_addr"], Self: r.is("self"), Role: roleOf(j, r), Voter: r.is("voter"),
		Up: r.is("up"), Ready: r.is("ready"), Draining: r.is("draining"), Lag: Unknown,
		Zone: r["zone"], Machine: r["machine"], Preferred: r.is("preferred"),
		Detailed: r.is("detailed"), Version: r["redraft_version"], UptimeSeconds: r.number("uptime_in_seconds"),
		Rejoins: r.is("rejoins"), ClockOffsetMillis: r.number("raft_clock_offset_ms"),
		DiskFree: r.number("disk_free_bytes"), DiskReserved: r.number("disk_reserved_bytes"),
		Memory: r.number("used_memory"), MaxMemory: r.number("maxmemory"),
		Clients: r.number("connected_clients"), CommandsPerSecond: r.number("instantaneous_ops_per_sec"), ReadMicros: r.number("read_usec")}
	if url := r["console"]; strings.HasPrefix(url, "http://") || strings.HasPrefix(url, "https://") {
		n.ConsoleURL = url
	}
	for _, m := range memberships(j.Groups, n.ID) {
		n.Lag = max(n.Lag, m.Lag)
	}
	n.Health, n.Severity = nodeHealth(j, &n)
	return n
}

// compareAddrs orders IP addresses numerically, and host names alphabetically.
func compareAddrs(a, b string) int {
	x, _ := netip.ParseAddrPort(a) // the zero value for a name
	y, _ := netip.ParseAddrPort(b)
	return cmp.Or(x.Compare(y), cmp.Compare(a, b))
}

// memberships returns a node's Member in each of its groups, starting with group 0.
func memberships(groups []Group, id string) (list []Member) {
	for _, g := range groups {
		if i := slices.IndexFunc(g.Members, func(m Member) bool { return m.ID == id }); i >= 0 {
			list = append(list, g.Members[i])
		}
	}
	return list
}

func roleOf(j *judgement, r record) Role {
	switch {
	case !r.is("voter") && r.is("replica"):
		return Replica
	case !r.is("voter"):
		return NonVoter
	case r["id"] == j.root().Leader:
		return Leader
	case !r.is("up"):
		return Voter
	case j.copyAt(r["id"], 0)["role"] == "candidate":
		return Candidate
	}
	return Follower
}

func nodeHealth(j *judgement, n *Node) (string, Severity) {
	r := j.node(n.ID)
	switch {
	case !n.Up:
		return "down", Critical
	case r.is("removed"):
		return "removed", Critical
	case n.isDiskFull():
		return "disk full", Critical
	case r.is("busy"):
		return "busy", Critical
	case r.is("loading"):
		return "loading", Warning
	case !n.Ready:
		return "not ready", Warning
	case isBehind(j, n):
		return "behind", Warning
	case n.Draining && len(memberships(j.Groups, n.ID)) > 1:
		return "draining", OK
	case n.Draining:
		return "drained", OK
	}
	return "up", OK
}

func (n *Node) isDiskFull() bool { return n.DiskReserved > 0 && n.DiskFree <= n.DiskReserved }

// isBehind reports whether a node lags in group 0, or in a data group with slots in which it is a voter and is not leaving. Groups without
// a leader do not count.
func isBehind(j *judgement, n *Node) bool {
	for _, g := range j.Groups {
		lags := func(m Member) bool {
			matters := !m.Leaving && (m.Voter || g.Number == 0)
			return m.ID == n.ID && matters && !m.CaughtUp
		}
		if g.isNeeded() && g.Leader != "" && slices.ContainsFunc(g.Members, lags) {
			return true
		}
	}
	return false
}

// hasOldAddress reports whether n has changed its address, and the asked node may still know it by the old address.
func hasOldAddress(j *judgement, n *Node) bool {
	r := j.node(n.ID)
	return r.is("moving") || (r["own_addr"] != "" && r["own_addr"] != n.Addr)
}

// isDemoted reports whether a node remains a non-voter until the operator promotes it. A sharded cluster chooses its voters itself.
func isDemoted(j *judgement, n *Node) bool {
	return j.Mode == Single && !n.Voter && j.node(n.ID).is("demoted")
}

// lacksVote reports whether a node should be a voter in group 0, but is not. A sharded cluster needs only some voters there.
func lacksVote(j *judgement, n *Node) bool {
	if n.Voter || isDemoted(j, n) || j.node(n.ID)["replica"] != "0" { // if the field is missing, n may be a replica
		return false
	}
	root := j.root()
	return j.Mode != Spread || !j.isPlaced(n) || root.voters() < j.VoterLimit()
}

// isPlaced reports whether a node is drained, or has a copy of a data group.
func (c *Cluster) isPlaced(n *Node) bool { return n.Draining || len(memberships(c.Groups, n.ID)) > 1 }

// VoterLimit returns the largest number of voters that group 0 keeps while the cluster is sharded.
func (c *Cluster) VoterLimit() int {
	var nodes []placement.Node
	for _, n := range c.Nodes {
		nodes = append(nodes, placement.Node{Zone: n.Zone, ReadOnlyReplica: !n.Voter && !c.isPlaced(&n)})
	}
	return placement.VoterLimit(nodes)
}

// checkNodes adds the warnings about individual nodes.
func checkNodes(j *judgement) {
	for _, check := range []func(*judgement, *Node){checkPresence, checkCertificates, checkResources, checkFailures} {
		for i := range j.Nodes {
			check(j, &j.Nodes[i])
		}
	}
}

// checkPresence warns of a node that is not fully participating in the cluster.
func checkPresence(j *judgement, n *Node) {
	r, name := j.node(n.ID), n.Name()
	switch {
	case !n.Up:
		j.warn("node-down", n.ID, downAdvice(j, n))
	case !j.Writable && !anyReady(j): // no node is ready, and a critical problem already says why
	case r.is("moving"):
		j.warn("node-moving", n.ID, name+" has a new address, which the leader has not confirmed yet. If that lasts, read its log.")
	case !n.Ready:
		j.warn("node-not-ready", n.ID, fmt.Sprintf("%s is not ready: %s. If that lasts, read its log.", name,
			cmp.Or(r["not_ready"], "it is starting or stopping")))
	case isBehind(j, n):
		j.warn("node-behind", n.ID, name+" has not caught up. If that lasts, check its disk, its processor and its network.")
	case lacksVote(j, n):
		j.warn("no-vote", n.ID, fmt.Sprintf("%s has no vote. A new node gets one by itself. Otherwise run `redraft member promote %[1]s`, "+
			"or give the node `replica yes` if it is to have none.", name))
	case r["paused_actions"] == "write" || r["paused_actions"] == "all":
		j.warn("paused", n.ID, "CLIENT PAUSE holds up the writes at "+name+". Wait, or send CLIENT UNPAUSE to that node.")
	case isDemoted(j, n):
		j.warn("demoted", n.ID, fmt.Sprintf("%s was demoted, and does not count for the majority. Run `redraft member promote %[1]s`, "+
			"or give the node `replica yes` if it is to stay so.", name))
	}
}

// downAdvice says what to do about a node that does not answer.
func downAdvice(j *judgement, n *Node) string {
	text := fmt.Sprintf("%s does not answer. Start it, or check the network to %s.", n.Name(), n.ClusterAddr)
	if j.Successor(n) != nil {
		text = fmt.Sprintf("The earlier node at %s (id %s) does not answer, and a new node has its address.", n.Name(), n.ID)
	}
	for _, g := range j.Groups {
		isMember := slices.ContainsFunc(g.Members, func(m Member) bool { return m.ID == n.ID })
		if isMember && g.isNeeded() && !g.Abandoned && g.votersUp() < g.majority() {
			return text // the node cannot be replaced, and a critical problem names the recovery guide
		}
	}
	return text + " If it is gone for good, run `redraft member replace " + n.Name() + "`."
}

// Successor returns the running member that has taken the client address of n, which is down. It returns nil if there is no such member.
func (c *Cluster) Successor(n *Node) *Node {
	i := slices.IndexFunc(c.Nodes, func(other Node) bool { return other.Up && other.Addr == n.Addr })
	if n.Up || n.Addr == "" || i < 0 {
		return nil
	}
	return &c.Nodes[i]
}

func anyReady(j *judgement) bool { return j.nodes.find("ready", "1") != nil }

// checkCertificates warns of a node whose TLS certificates are about to expire, have expired, are invalid, or cannot be reloaded.
func checkCertificates(j *judgement, n *Node) {
	r := j.node(n.ID)
	subject := fmt.Sprintf("A certificate in %s of %s", r["certificate_parameter"], n.Name())
	const advice = "Renew it, and reload it with CONFIG SET tls-cert-file or tls-auto-reload-interval."
	switch r["certificate"] {
	case "expiring":
		j.warn("certificate-expiring", n.ID, fmt.Sprintf("%s expires at %s. %s", subject, r["certificate_expiry"], advice))
	case "expired":
		j.warn("certificate-expired", n.ID, fmt.Sprintf("%s expired at %s, so new connections fail. %s Don't restart any node until then.",
			subject, r["certificate_expiry"], advice))
	}
	if reason := r["certificate_error"]; reason != "" {
		j.warn("certificate-invalid", n.ID, fmt.Sprintf("%s has an invalid certificate (%s), so new connections fail. %s "+
			"Don't restart any node until then.", n.Name(), reason, advice))
	}
	if reason := r["certificate_reload_error"]; reason != "" {
		j.warn("certificate-reload-failed", n.ID, fmt.Sprintf("%s cannot reload its TLS files: %s. Fix them before the node restarts.",
			n.Name(), reason))
	}
}

// checkResources warns of a node that is short of disk space or memory.
func checkResources(j *judgement, n *Node) {
	if n.DiskFree < n.DiskReserved+n.DiskReserved/4 {
		j.warn("disk-short", n.ID, fmt.Sprintf("The disk of %s has %s free, and the next snapshot and the log need %s. "+
			"Enlarge it, or delete keys.", n.Name(), meter.Size(n.DiskFree), meter.Size(n.DiskReserved)))
	}
	nearMaxMemory := n.MaxMemory > 0 && n.Memory > n.MaxMemory/10*9
	if nearMaxMemory && !j.node(n.ID).is("evicts") && j.copies.find("refuses", "maxmemory") == nil {
		j.warn("memory-short", n.ID, fmt.Sprintf("%s uses %s, and writes are refused at %s. Raise maxmemory, or delete keys.",
			n.Name(), meter.Size(n.Memory), meter.Size(n.MaxMemory)))
	}
}

// checkFailures warns of a node that cannot write its snapshots, its backups or its archive.
func checkFailures(j *judgement, n *Node) {
	r := j.node(n.ID)
	if r["rdb_last_bgsave_status"] == "err" {
		j.warn("snapshot-failed", n.ID, "The last snapshot of "+n.Name()+" has failed. Read its log, and then send RAFT SNAPSHOT to it.")
	}
	if reason := r["backup_last_error"]; reason != "" {
		j.warn("backup-failed", n.ID, fmt.Sprintf("The last backup of %s has failed: %s. Check its backup-dir.", n.Name(), reason))
	}
	if reason := r["archive_last_error"]; reason != "" {
		j.warn("archive-failed", n.ID, fmt.Sprintf("%s cannot write its archive: %s. Check its archive-dir.", n.Name(), reason))
	}
}

// checkClocks warns about clocks that the asked node has found to be wrong, and about leaders whose log time is wrong.
func checkClocks(j *judgement) {
	wrong := strings.Split(j.self()["raft_wrong_clocks"], ",")
	for _, n := range j.Nodes {
		if n.Up && slices.Contains(wrong, n.Name()) {
			j.warn("clock-wrong", n.ID, "The clock of "+n.Name()+" differs from the others. Check the synchronisation of time on that host.")
		}
		offset := time.Duration(j.node(n.ID).number("raft_log_clock_offset_ms")) * time.Millisecond
		if offset.Abs() > time.Second {
			j.warn("log-time-wrong", n.ID, fmt.Sprintf("The time in a log that %s leads is %v from the nodes' clocks, so keys may expire "+
				"at the wrong time. Check the clocks of all hosts.", n.Name(), offset.Abs()))
		}
	}
}
