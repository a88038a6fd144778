package admin

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/dial"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/migrator"
	"github.com/redraftdb/redraft/server/replicas"
)

// Replication implements Redis' replication in both directions. With REPLICAOF the cluster follows a Redis server, its source. With
// SYNC and PSYNC a Redis server follows this node.
type Replication struct {
	Node           *core.Node
	Groups         *groups.Set
	Leaders        *leaders.View
	Feed           *replicas.Hub
	Migrator       *migrator.Migrator
	SourceSettings func() migrator.Settings // returns the current parameters for a connection to a source
	Dialer         dial.Dialer              // nil means TCP
	Join           func(addr string) error  // joins another cluster; see server.Options. It may be nil
}

// identifyTimeout is how long REPLICAOF tries to find out what kind of server is at an address. After that it assumes a Redis server.
const identifyTimeout = 2 * time.Second

// ReplicaofCommands declares REPLICAOF and SLAVEOF.
func (rp *Replication) ReplicaofCommands() []*command.Spec {
	const differs = "The whole cluster replicates from a Redis or Valkey server, which is allowed only while the cluster holds no keys " +
		"([migration](../migration.md)). Given the address of a member, the command does nothing. Given the address of another " +
		"redraft node, it acts like `--join`. EXEC rejects a transaction that contains it, which is how [Redis " +
		"Sentinel](sentinel.md#switch-redis-sentinel-off) sends it."
	replicaof := func(name, since string) *command.Spec {
		return &command.Spec{Name: name, Usage: "args=<host port | NO ONE>",
			Summary: "Make the server a replica of another one, or a master", Since: since, Group: "server", Complexity: "O(1)",
			Flags: command.Admin | command.NoScript | command.Stale | command.NoAsyncLoading,
			Level: fsm.LevelFailover, Handler: session.Handler(rp.replicaofCommand), Differs: differs,
			Hooks: session.Hooks{AbortsExec: errs.ReplicaofMulti}}
	}
	slaveof := replicaof("slaveof", "1.0.0")
	slaveof.Deprecated = "5.0.0"
	slaveof.ReplacedBy = "`REPLICAOF`"
	return []*command.Spec{replicaof("replicaof", "5.0.0"), slaveof}
}

func (rp *Replication) replicaofCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	if command.IsWord(args[1], "NO") && command.IsWord(args[2], "ONE") {
		rp.leaveSource(caller, out)
		return
	}
	port, ok := fsm.ParseInt(args[2])
	if !ok || port < 0 || port > 65535 {
		out.Error(errs.MasterPort)
		return
	}
	const maxHostLen = 255 // bytes of a host name
	host := strings.ToLower(string(args[1]))
	if host == "" || len(host) > maxHostLen || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == ',' }) {
		out.Error(errs.MasterHost)
		return
	}
	if problem := caller.AwaitCluster(); problem != "" {
		out.Error(problem)
		return
	}
	rp.followServer(caller, net.JoinHostPort(host, strconv.FormatInt(port, 10)), out)
}

// leaveSource implements REPLICAOF NO ONE.
func (rp *Replication) leaveSource(caller session.Caller, out reply.Sink) {
	if !rp.Node.Machine.HasLevel(fsm.LevelMigration) {
		out.Status("OK")
		return
	}
	addr := rp.Node.Machine.Source().Addr
	left := changeSource(caller, fsm.LeaveSource(), out)
	if left && addr != "" {
		rp.Node.Log.Info("the migration has ended: a client has sent REPLICAOF NO ONE", "source", addr, "client", caller.Client().Addr)
	}
}

// followServer implements REPLICAOF with an address.
func (rp *Replication) followServer(caller session.Caller, addr string, out reply.Sink) {
	var cluster string
	var err error
	caller.Client().Untimed(func() string {
		caller.HandOff() // the worker must serve other sessions meanwhile: the address may be this node's
		cluster, err = rp.clusterAt(addr)
		return ""
	})
	switch {
	case errors.Is(err, migrator.ErrStarting):
		out.Error("TRYAGAIN " + err.Error())
	case cluster != "" && cluster == rp.Node.ClusterID():
		out.Status("OK")
	case cluster != "":
		rp.joinOther(addr, out)
	case !rp.Node.Machine.HasLevel(fsm.LevelMigration):
		out.Error(errs.ReplicaofLevel)
	case changeSource(caller, fsm.FollowSource(addr), out):
		rp.Node.Log.Info("the cluster follows another server: a client has sent REPLICAOF", "source", addr, "client", caller.Client().Addr)
		rp.Migrator.Check()
	}
}

// changeSource proposes an item whose reply is a status or an error, and passes that reply on to the client. It reports whether the reply
// was a status.
func changeSource(caller session.Caller, item []byte, out reply.Sink) bool {
	answer, problem := caller.ProposeItem(item)
	if problem == "" && answer[0] == '-' {
		problem = output.FirstLine(answer)
	}
	if problem != "" {
		out.Error(problem)
		return false
	}
	status := output.FirstLine(answer)
	// Wait, so that the client's next command sees the change on this node. An error does not undo the change.
	_ = caller.Client().Untimed(caller.AwaitOwnWrites)
	out.Status(status)
	return true
}

// joinOther makes this node a member of the cluster that the node at addr belongs to.
func (rp *Replication) joinOther(addr string, out reply.Sink) {
	if rp.Join == nil || len(rp.Node.Cluster().Members(core.RootGroup)) > 1 || rp.Node.Machine.Source().Following() {
		out.Error(errs.ReplicaofJoin)
		return
	}
	if err := rp.Join(addr); err != nil {
		out.Error(errs.ReplicaofJoin + "; " + err.Error())
		return
	}
	out.Status("OK")
}

// clusterAt returns the ID of the cluster that the server at addr belongs to. The ID is empty if the server is not a redraft node, or if
// there is an error. Members are recognised by their addresses, because they may be down or need a password.
func (rp *Replication) clusterAt(addr string) (string, error) {
	ctx, cancel := context.WithTimeout(rp.Node.Ctx, identifyTimeout)
	defer cancel()
	wanted := rp.resolve(ctx, addr)
	for _, n := range rp.Node.Machine.Nodes() {
		if slices.ContainsFunc(rp.resolve(ctx, n.Addr), func(a string) bool { return slices.Contains(wanted, a) }) {
			return rp.Node.ClusterID(), nil
		}
	}
	return migrator.Identify(ctx, addr, rp.SourceSettings())
}

// resolve returns addr, followed by ip:port for each IP address of its host. With a custom Dialer it returns only addr, because the
// system's resolver does not know the dialer's network.
func (rp *Replication) resolve(ctx context.Context, addr string) []string {
	if rp.Dialer != nil {
		return []string{addr}
	}
	host, port := core.SplitAddr(addr)
	found, _ := net.DefaultResolver.LookupHost(ctx, host) // after an error, only the name is compared
	all := []string{addr}
	for _, ip := range found {
		all = append(all, net.JoinHostPort(ip, port))
	}
	return all
}

// cutOver implements PSYNC … FAILOVER. The source sends this command after it has paused its writes, to become a replica of the cluster.
// The cluster ends the migration if it has all of the source's writes up to position. cutOver reports whether the migration has ended and
// this node is ready to serve the request.
//
// The source takes any error as a refusal, and accepts writes again. So cutOver replies with an error only if the cluster has definitely
// refused; otherwise the source and the cluster might both accept writes. After any other failure cutOver tries again, for as long as the
// source waits.
func (rp *Replication) cutOver(caller session.Caller, position replicas.Position, request replicas.Request, out reply.Sink) bool {
	if !rp.Node.Machine.HasLevel(fsm.LevelMigration) || caller.IsReplicaOrMonitor() {
		out.Error(errs.FailoverToMaster)
		return false
	}
	formats := rp.formatsForSource(caller)
	var answer []byte
	answered := rp.keepTrying(caller, func() (problem string) {
		answer, problem = rp.tryCutOver(caller, position)
		return problem
	})
	if !answered {
		return false
	}
	if answer[0] == '-' {
		rp.Node.Log.Warn("migration: a FAILOVER was refused", "client", caller.Client().Addr, "reason", output.FirstLine(answer))
		out.Error(output.FirstLine(answer))
		return false
	}
	rp.Node.Log.Info("the migration is complete: the cluster has all writes of the source, and accepts its own", "offset", position.Offset)
	if !rp.adoptFormats(caller, formats) {
		return false
	}
	return rp.keepTrying(caller, func() string {
		return caller.Client().Untimed(func() string { return rp.prepareSync(caller, request) })
	})
}

// tryCutOver makes one attempt to propose the cut-over, unless the source has disconnected. In that case the source has abandoned its
// FAILOVER, and accepts writes again.
func (rp *Replication) tryCutOver(caller session.Caller, position replicas.Position) (answer []byte, problem string) {
	if problem := caller.AwaitCluster(); problem != "" {
		return nil, problem
	}
	if caller.InputEnded() {
		return nil, errs.NoLeader // nobody receives this, because keepTrying ends the session
	}
	result := caller.Client().TryPropose(rp.Groups.Root, fsm.CutOver(position.ID, position.Offset))
	return result.Reply, string(result.Failure)
}

// keepTrying calls attempt until it returns no error text. If the client leaves or the server stops first, it ends the session and
// returns false.
func (rp *Replication) keepTrying(caller session.Caller, attempt func() string) bool {
	const pause = 100 * time.Millisecond
	for attempt() != "" {
		ctx := caller.Client().Deadline.Begin(pause)
		<-ctx.Done()
		ended := errors.Is(ctx.Err(), context.Canceled)
		caller.Client().Deadline.End()
		if ended || rp.Node.Stopping.Load() || caller.InputEnded() {
			caller.HangUp()
			return false
		}
	}
	return true
}
