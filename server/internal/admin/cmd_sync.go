package admin

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/replicas"
)

const maxReplicaHost = 255 // bytes of REPLCONF ip-address

// SyncCommands declares SYNC, PSYNC and REPLCONF.
func (rp *Replication) SyncCommands() []*command.Spec {
	const flags = command.Admin | command.NoScript | command.NoAsyncLoading | command.NoMulti
	hooks := session.Hooks{StartsMessages: true, Refusal: syncRefusal}
	return []*command.Spec{
		{Name: "sync", Summary: "Get a snapshot, and then all writes", Since: "1.0.0", Group: "server", Flags: flags,
			Level: fsm.LevelMigration, Handler: session.Handler(rp.syncCommand), Hooks: hooks},
		{Name: "psync", Usage: "replicationid offset [arg [arg ...]]", Since: "2.8.0", Group: "server", Flags: flags,
			Summary: "Get all writes from an offset on, or else a snapshot first",
			Level:   fsm.LevelMigration, Handler: session.Handler(rp.psyncCommand), Hooks: hooks,
			Differs: "Every node accepts it, with the same replication ID and the same offsets."},
		{Name: "replconf", Usage: "[option value [option value ...]]", Summary: "Describe a replica, or acknowledge its offset",
			Since: "3.0.0", Group: "server", Complexity: "O(1)", Level: fsm.LevelMigration, Handler: session.Handler(replconfCommand),
			Flags: command.Admin | command.NoScript | command.Loading | command.Stale | command.AllowBusy},
	}
}

// syncRefusal turns an error that is temporary, or specific to this node, into NOMASTERLINK. A Redis replica retries after that error.
// After any other error except LOADING, the replica forgets its offset and sends SYNC.
func syncRefusal(problem string) string {
	kind, reason, _ := strings.Cut(problem, " ")
	switch kind {
	case "CLUSTERDOWN", "TRYAGAIN", "UNCERTAIN", "BUSY":
		return errs.NoSync + reason
	}
	return problem
}

// syncCommand implements SYNC. A master in a sharded cluster has no replication stream, but it sends a snapshot of its slots to tools such
// as redis-cli --cluster backup. A Redis server, recognized by the listening port that it has announced, is refused: it would replace its
// data with that snapshot over and over.
func (rp *Replication) syncCommand(caller session.Caller, _ [][]byte, out reply.Sink) {
	q := *caller.Handshake()
	shard := rp.Leaders.OwnShard(caller.Client().Options.Clustered)
	if shard != nil && shard.Leader == rp.Node.ID && q.Port == "" && q.Content == replicas.Everything {
		q.Content = replicas.OwnShard
		q.OnlySnapshot = true
	}
	rp.synchronize(caller, q, out)
}

func (rp *Replication) psyncCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	next, ok := fsm.ParseInt(args[2]) // counts from 1
	if !ok {
		out.Error(errs.NotInteger)
		return
	}
	q := *caller.Handshake()
	q.PSYNC = true
	from := replicas.Position{ID: string(args[1][:min(len(args[1]), 64)]), Offset: max(next, 0) - 1}
	if len(args) == 3 || !command.IsWord(args[3], "FAILOVER") {
		q.From = from
		rp.synchronize(caller, q, out)
	} else if rp.cutOver(caller, from, q, out) { // from is a position in the old master's own stream, so q.From stays empty: a full sync
		q.Urgent = true // the old master waits for the answer, and so do its clients
		rp.attachReplica(caller, q)
	}
}

// synchronize makes the client a replica, or replies with an error. As in Redis, replicas and monitors get no reply.
func (rp *Replication) synchronize(caller session.Caller, q replicas.Request, out reply.Sink) {
	if caller.IsReplicaOrMonitor() {
		return
	}
	problem := caller.Client().Untimed(func() string { return rp.prepareSync(caller, q) })
	if problem != "" {
		out.Error(syncRefusal(problem))
		return
	}
	rp.attachReplica(caller, q)
}

// attachReplica makes the client a replica, after prepareSync.
func (rp *Replication) attachReplica(caller session.Caller, q replicas.Request) {
	host, _, _ := net.SplitHostPort(caller.Client().Addr)
	q.Host, q.Port = cmp.Or(q.Host, host), cmp.Or(q.Port, "0")
	caller.BecomeReplica(rp.Feed, q)
}

// prepareSync waits until this node can answer a replica's request. It returns an error text if it cannot.
//
// The node catches up first: the replica may have been connected to a node that is further ahead. A client that only wants a snapshot is a
// reader like any other, and gets its own consistency level.
func (rp *Replication) prepareSync(caller session.Caller, q replicas.Request) string {
	if rp.Node.Removed.Load() {
		return errs.Removed
	}
	level := caller.Client().ReadLevel(rp.Node.Leads())
	if !q.OnlySnapshot {
		level = consistency.Level{Kind: max(level.Kind, consistency.Linearizable)}
	}
	if problem := caller.Client().AwaitLevel(rp.Groups.Root, level, rp.Node.Settings.RequestTimeout()); problem != "" {
		return problem
	}
	switch {
	case !rp.Node.Machine.HasLevel(fsm.LevelMigration):
		return errs.SyncLevel
	case rp.Node.ClusterMap().IsSpread() && q.Content == replicas.Everything:
		return fsm.ErrSpreadSync
	case rp.Node.Machine.Source().Incomplete():
		return errs.Loading
	case q.OnlySnapshot || rp.Feed.CanContinue(q):
		return ""
	}
	answer, problem := caller.ProposeItem(fsm.StartReplication())
	if problem != "" {
		return problem
	}
	if answer[0] == '-' {
		return output.FirstLine(answer)
	}
	return caller.AwaitOwnWrites()
}

// replconfCommand implements REPLCONF. ACK and GETACK get no reply, except in a transaction, where EXEC's reply needs an element for each
// command.
func replconfCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	if len(args)%2 == 0 {
		out.Error(errs.Syntax)
		return
	}
	for args = args[1:]; len(args) > 0; args = args[2:] {
		ack := command.IsWord(args[0], "ACK")
		if ack || command.IsWord(args[0], "GETACK") {
			if offset, ok := fsm.ParseInt(args[1]); ack && ok && caller.Replica() != nil {
				caller.Replica().Acknowledge(offset)
			}
			if !caller.InExec() {
				return
			}
			break
		}
		if problem := setReplicaOption(caller.Handshake(), args[0], args[1]); problem != "" {
			out.Error(problem)
			return
		}
	}
	out.Status("OK")
}

// setReplicaOption applies an option of REPLCONF, or returns an error text.
func setReplicaOption(q *replicas.Request, option, value []byte) string {
	n, isNumber := fsm.ParseInt(value)
	switch strings.ToLower(string(option)) {
	case "listening-port":
		if !isNumber {
			return errs.NotInteger
		}
		q.Port = strconv.FormatInt(n, 10)
	case "ip-address":
		return setReplicaHost(q, string(value))
	case "capa": // other capabilities, such as eof and dual-channel, are never used
		q.PSYNC2 = q.PSYNC2 || command.IsWord(value, "PSYNC2")
	case "rdb-only":
		if !isNumber {
			return errs.NotInteger
		}
		if n != 0 && n != 1 {
			return errs.ZeroOrOne
		}
		q.OnlySnapshot = n == 1
	case "rdb-filter-only":
		return setSnapshotFilter(q, value)
	case "version", "rdb-no-compress", "rdb-no-checksum": // from Valkey and Redis 8; rdb-version alone decides the format
	default:
		return "ERR Unrecognized REPLCONF option: " + commandinfo.CText(option, commandinfo.QuotedBytes)
	}
	return ""
}

// setReplicaHost applies REPLCONF ip-address, or returns an error text.
func setReplicaHost(q *replicas.Request, host string) string {
	switch {
	case len(host) > maxReplicaHost:
		return fmt.Sprintf("ERR REPLCONF ip-address provided by replica instance is too long: %d bytes", len(host))
	case strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == ',' }): // these could inject fields or lines into INFO
		return errs.Syntax
	}
	q.Host = host
	return ""
}

// setSnapshotFilter applies REPLCONF rdb-filter-only, or returns an error text.
func setSnapshotFilter(q *replicas.Request, list []byte) string {
	words, ok := command.SplitLine(list)
	if !ok {
		return errs.FilterValues
	}
	content := replicas.Nothing
	for _, word := range words {
		if !command.IsWord(word, "FUNCTIONS") {
			return "ERR Unsupported rdb-filter-only option: " + commandinfo.CText(word, commandinfo.QuotedBytes)
		}
		content = replicas.OnlyFunctions
	}
	q.Content = content
	return ""
}
