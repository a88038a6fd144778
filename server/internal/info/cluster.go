package info

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/resp"
)

// replicationLines writes Redis' Replication section: the leader is a master, and a follower is a slave. A node that has not joined a
// cluster yet appears as a slave without a link to its master.
func replicationLines(v *view, line func(name, value string)) {
	r := &v.replication
	switch {
	case r.leads:
		line("role", "master")
	case v.reporter.Leaders.AlwaysSaysMaster(v.caller.Client().Options.Clustered):
		line("role", "master")
		line("forwards_writes", "1")
	default:
		followerLines(v, line)
		line("slave_priority", v.reporter.Node.Config.Get("replica-priority"))
		line("slave_read_only", yesNo(v.reporter.Node.Config.Bool("replica-read-only")))
		line("replica_announced", "1")
	}
	line("connected_slaves", decimalOf(r.waitable))
	if required, seconds := v.reporter.Node.Machine.MinReplicas(); required > 0 && r.leads {
		line("min_slaves_good_slaves", decimalOf(v.reporter.Groups.Root.GoodReplicas(seconds)))
	}
	for i, p := range slices.Concat(r.members, r.feed.Replicas) {
		line(fmt.Sprintf("slave%d", i), fmt.Sprintf("ip=%s,port=%s,state=%s,offset=%d,lag=%d",
			resp.InfoHost(p.Host), p.Port, p.State, p.Offset, p.Lag/time.Second))
	}
	line("connected_redis_replicas", decimalOf(len(r.feed.Replicas)))
	line("master_failover_state", "no-failover")
	backlogLines(v, line)
}

// backlogLines describes the replication stream, or the log while the stream is off.
func backlogLines(v *view, line func(name, value string)) {
	r := &v.replication
	id := replID(v.reporter.Node.ClusterID())
	first := int64(r.status.FirstIndex)
	length := max(first, int64(r.status.LastIndex)+1) - first
	if r.streaming() {
		id = r.feed.End.ID
		first = r.offset - r.feed.Backlog + 1
		length = r.feed.Backlog
	}
	line("master_replid", id)
	line("master_replid2", replID(""))
	line("master_repl_offset", decimalOf(r.offset))
	line("second_repl_offset", "-1")
	line("repl_backlog_active", yesNo(r.known))
	line("repl_backlog_size", v.reporter.Node.Config.Get("repl-backlog-size"))
	line("repl_backlog_first_byte_offset", decimalOf(first))
	line("repl_backlog_histlen", decimalOf(length))
}

func followerLines(v *view, line func(name, value string)) {
	r := &v.replication
	status := "down"
	heard := int64(-1)
	silent := int64(-1)
	if r.status.Contact >= 0 {
		silent = int64(r.status.Contact / time.Second)
	}
	if r.link() == "connected" {
		status, heard = "up", silent
	}
	line("role", "slave")
	line("master_host", r.leaderHost)
	line("master_port", r.leaderPort)
	line("master_link_status", status)
	line("master_last_io_seconds_ago", decimalOf(heard))
	syncLines(v, line)
	if status == "down" {
		line("master_link_down_since_seconds", decimalOf(silent))
	}
	line("slave_read_repl_offset", decimalOf(r.offset))
	line("slave_repl_offset", decimalOf(r.offset))
}

// replID returns an ID in the form of Redis' replication IDs, which have 40 digits.
func replID(id string) string {
	const zeros = "0000000000000000000000000000000000000000"
	return (id + zeros)[:len(zeros)]
}

func commandstatsLines(v *view, line func(name, value string)) {
	for _, e := range v.reporter.Node.Commands.All {
		calls, took := e.Stats.Calls()
		rejected := e.Stats.Shared.Rejected.Load()
		failed := e.Stats.Shared.Failed.Load()
		if calls == 0 && rejected == 0 && failed == 0 {
			continue
		}
		usec := took.Microseconds()
		perCall := 0.0
		if calls > 0 {
			perCall = float64(usec) / float64(calls)
		}
		line("cmdstat_"+e.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, usec, perCall, rejected, failed))
	}
}

// errorstatsLines writes the error counts by code. Scripts can choose any code, so several codes may map to the same field name in INFO.
// Their counts are added up.
func errorstatsLines(v *view, line func(name, value string)) {
	counts := map[string]uint64{}
	for kind, count := range v.reporter.Node.Stats.Errors.ByKind() {
		counts[resp.InfoName(kind)] += count
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		line("errorstat_"+name, fmt.Sprintf("count=%d", counts[name]))
	}
}

// latencystatsLines writes percentiles of the execution times of each command.
func latencystatsLines(v *view, line func(name, value string)) {
	if !v.reporter.Node.Stats.TracksLatency.Load() {
		return
	}
	for _, e := range v.reporter.Node.Commands.All {
		d := e.Stats.Shared.Durations()
		if d == nil {
			continue
		}
		var fields []string
		for _, p := range *v.reporter.Node.Stats.Percentiles.Load() {
			fields = append(fields, fmt.Sprintf("p%s=%.3f", p, float64(d.Percentile(float64(p)))/1000))
		}
		line("latency_percentiles_usec_"+e.Name, strings.Join(fields, ","))
	}
}

// raftFields returns the fields of INFO raft, a section that Redis does not have. RAFT STATUS replies with the same fields.
func raftFields() []field {
	status := func(v *view) *core.Status { return &v.replication.status }
	return []field{
		{"raft_node_id", func(v *view) string { return status(v).NodeID }},
		{"raft_cluster_id", func(v *view) string { return status(v).ClusterID }},
		{"raft_joined", func(v *view) string { return yesNo(v.replication.known) }},
		{"raft_state", func(v *view) string { return status(v).State }},
		{"raft_voter", func(v *view) string { return yesNo(status(v).Voter) }},
		{"raft_leader_id", func(v *view) string { return status(v).LeaderID }},
		{"raft_leader_addr", func(v *view) string { return v.reporter.Node.ClientAddr(status(v).LeaderID) }},
		{"raft_term", func(v *view) string { return decimalOf(status(v).Term) }},
		{"raft_last_index", func(v *view) string { return decimalOf(status(v).LastIndex) }},
		{"raft_last_term", func(v *view) string { return decimalOf(status(v).LastTerm) }},
		{"raft_commit_index", func(v *view) string { return decimalOf(status(v).Commit) }},
		{"raft_applied_index", func(v *view) string { return decimalOf(status(v).Applied) }},
		{"raft_snapshot_index", func(v *view) string { return decimalOf(status(v).SnapshotIndex) }},
		{"raft_snapshot_bytes", func(v *view) string { return decimalOf(status(v).SnapshotBytes) }},
		{"raft_since_snapshot_entries", func(v *view) string { return decimalOf(status(v).SinceEntries) }},
		{"raft_since_snapshot_bytes", func(v *view) string { return decimalOf(status(v).SinceBytes) }},
		{"raft_log_bytes", func(v *view) string { return decimalOf(v.logBytes) }},
		{"raft_clock_ms", func(v *view) string { return decimalOf(v.reporter.Node.Machine.Clock()) }},
		{"raft_clock_offset_ms", func(v *view) string { return decimalOf(status(v).ClockOffset.Milliseconds()) }},
		{"raft_log_clock_offset_ms", func(v *view) string { return decimalOf(status(v).LogClockOffset.Milliseconds()) }},
		{"raft_wrong_clocks", func(v *view) string { return status(v).WrongClocks }},
		{"raft_feature_level", func(v *view) string { level, _ := v.reporter.Node.Machine.FeatureLevels(); return decimalOf(level) }},
		{"raft_digest_index", func(v *view) string { index, _ := v.reporter.Node.Machine.Digest(); return decimalOf(index) }},
		{"raft_digest", func(v *view) string { _, hex := v.reporter.Node.Machine.Digest(); return hex }},
		{"raft_state_digest", func(v *view) string { _, hex := fsm.StateDigest(v.reporter.Node.Machine); return hex }},
		{"raft_wait_reason", func(v *view) string { return v.reporter.Node.Start.WaitReason() }},
	}
}

// digestLines shows the results of RAFT DIGEST for this node's copies of data groups.
func digestLines(v *view, line func(name, value string)) {
	for _, g := range v.reporter.Groups.HostedGroups() {
		if index, hex := g.Machine.Digest(); g.Number != core.RootGroup && index != 0 {
			line("raft_digest_group"+decimalOf(g.Number), "index="+decimalOf(index)+",digest="+hex)
		}
		if index, hex := fsm.StateDigest(g.Machine); g.Number != core.RootGroup && hex != "" {
			line("raft_state_digest_group"+decimalOf(g.Number), "index="+decimalOf(index)+",digest="+hex)
		}
	}
}

// RaftStatus implements RAFT STATUS, which has the fields of INFO raft.
func (rep *Reporter) RaftStatus(caller session.Caller, _ [][]byte, out reply.Sink) {
	fields := raftFields()
	v := rep.viewFor(caller)
	out.Map(len(fields))
	for _, f := range fields {
		out.Text(strings.TrimPrefix(f.name, "raft_"))
		out.Text(f.value(v))
	}
}
