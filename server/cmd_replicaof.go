package server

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
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/migrator"
	"github.com/redraftdb/redraft/server/replicas"
)

// identifyTimeout is how long REPLICAOF tries to find out what kind of server has an address. After that it assumes a Redis server.
const identifyTimeout = 2 * time.Second

func replicaofCommands() []*command.Spec {
	const own = "The whole cluster follows a Redis or Valkey server, and only if it holds no keys ([migration](../migration.md)). " +
		"With the address of a member nothing changes. With that of another redraft node it means `--join`. " +
		"EXEC refuses a transaction that has it, which is how [Redis Sentinel](sentinel.md#switch-redis-sentinel-off) sends it."
	replicaof := func(name, since string) *command.Spec {
		return &command.Spec{Name: name, Usage: "args=<host port | NO ONE>", Summary: "Make the server a replica of another one, or a master",
			Since: since, Group: "server", Complexity: "O(1)", Flags: command.Admin | command.NoScript | command.Stale | command.NoAsyncLoading,
			Level: fsm.LevelFailover, Handler: handler(replicaofCommand), Differs: own, Hooks: hooks{abortsExec: errs.ReplicaofMulti}}
	}
	slaveof := replicaof("slaveof", "1.0.0")
	slaveof.Deprecated, slaveof.ReplacedBy = "5.0.0", "`REPLICAOF`"
	return []*command.Spec{replicaof("replicaof", "5.0.0"), slaveof}
}

func replicaofCommand(s *session, args [][]byte, out reply.Sink) {
	if command.IsWord(args[1], "NO") && command.IsWord(args[2], "ONE") {
		s.leaveSource(out)
		return
	}
	port, ok := fsm.ParseInt(args[2])
	if !ok || port < 0 || port > 65535 {
		out.Error(errs.MasterPort)
		return
	}
	const longest = 255 // bytes of a host name
	host := strings.ToLower(string(args[1]))
	if host == "" || len(host) > longest || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == ',' }) {
		out.Error(errs.MasterHost)
		return
	}
	if text := s.awaitCluster(); text != "" {
		out.Error(text)
		return
	}
	s.followServer(net.JoinHostPort(host, strconv.FormatInt(port, 10)), out)
}

// leaveSource implements REPLICAOF NO ONE.
func (s *session) leaveSource(out reply.Sink) {
	if !s.srv.node.Machine.HasLevel(fsm.LevelMigration) {
		out.Status("OK")
		return
	}
	addr := s.srv.node.Machine.Source().Addr
	if s.changeSource(fsm.LeaveSource(), out) && addr != "" {
		s.srv.node.Log.Info("the migration has ended: a client has sent REPLICAOF NO ONE", "source", addr, "client", s.conn.remote)
	}
}

// followServer implements REPLICAOF with an address.
func (s *session) followServer(addr string, out reply.Sink) {
	var cluster string
	var err error
	s.client.Untimed(func() string {
		s.worker.Load().HandOff() // the worker must serve other sessions meanwhile: the address may be this node's
		cluster, err = s.srv.clusterAt(addr)
		return ""
	})
	switch {
	case errors.Is(err, migrator.ErrStarting):
		out.Error("TRYAGAIN " + err.Error())
	case cluster != "" && cluster == s.srv.node.ClusterID():
		out.Status("OK")
	case cluster != "":
		s.joinOther(addr, out)
	case !s.srv.node.Machine.HasLevel(fsm.LevelMigration):
		out.Error(errs.ReplicaofLevel)
	case s.changeSource(fsm.FollowSource(addr), out):
		s.srv.node.Log.Info("the cluster follows another server: a client has sent REPLICAOF", "source", addr, "client", s.conn.remote)
		s.srv.migrator.Check()
	}
}

// changeSource proposes an item that answers with a status or an error, and passes that on. It reports whether it was a status.
func (s *session) changeSource(item []byte, out reply.Sink) bool {
	answer, text := s.proposeItem(item)
	if text == "" && answer[0] == '-' {
		text = output.FirstLine(answer)
	}
	if text != "" {
		out.Error(text)
		return false
	}
	status := output.FirstLine(answer)
	_ = s.client.Untimed(s.awaitOwnWrites) // so that sourceGate sees the change on this node; an error does not undo it
	out.Status(status)
	return true
}

// joinOther makes this node a member of the cluster that the node at addr belongs to.
func (s *session) joinOther(addr string, out reply.Sink) {
	if s.srv.options.Join == nil || len(s.srv.node.Cluster().Members(core.RootGroup)) > 1 || s.srv.node.Machine.Source().Following() {
		out.Error(errs.ReplicaofJoin)
		return
	}
	if err := s.srv.options.Join(addr); err != nil {
		out.Error(errs.ReplicaofJoin + "; " + err.Error())
		return
	}
	out.Status("OK")
}

// clusterAt returns the id of the cluster that the server at addr belongs to. It is empty if that is not a redraft node, and
// after an error. Members are recognised by their addresses, because they may be down or need a password.
func (s *Server) clusterAt(addr string) (string, error) {
	ctx, cancel := context.WithTimeout(s.node.Ctx, identifyTimeout)
	defer cancel()
	wanted := s.resolve(ctx, addr)
	for _, n := range s.node.Machine.Nodes() {
		if slices.ContainsFunc(s.resolve(ctx, n.Addr), func(a string) bool { return slices.Contains(wanted, a) }) {
			return s.node.ClusterID(), nil
		}
	}
	return migrator.Identify(ctx, addr, s.sourceSettings())
}

// resolve returns host:port, and the same with each address that the host has. The system's resolver knows nothing of a Network.
func (s *Server) resolve(ctx context.Context, addr string) []string {
	if s.options.Network != nil {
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

// cutOver implements PSYNC … FAILOVER. The source sends it after it has paused its writes, to become a replica of the cluster.
// The cluster ends the migration if it has everything up to the position at. cutOver reports whether the migration has ended and this node
// is ready to serve q.
//
// The source takes any error as a refusal, and accepts writes again. So cutOver replies with an error only if the cluster has refused.
// Otherwise both might accept writes. After any other failure cutOver tries again, for as long as the source waits.
func (s *session) cutOver(at replicas.Position, q replicas.Request, out reply.Sink) bool {
	if !s.srv.node.Machine.HasLevel(fsm.LevelMigration) || s.isReplica() || s.monitoring {
		out.Error(errs.FailoverToMaster)
		return false
	}
	var answer []byte
	if !s.keepTrying(func() (text string) { answer, text = s.tryCutOver(at); return text }) {
		return false
	}
	if answer[0] == '-' {
		s.srv.node.Log.Warn("migration: a FAILOVER was refused", "client", s.conn.remote, "reason", output.FirstLine(answer))
		out.Error(output.FirstLine(answer))
		return false
	}
	s.srv.node.Log.Info("the migration is complete: the cluster has all writes of the source, and accepts its own", "offset", at.Offset)
	return s.keepTrying(func() string { return s.client.Untimed(func() string { return s.prepareSync(q) }) })
}

// tryCutOver proposes the cut-over once, unless the source has left. It has then given up its FAILOVER, and accepts writes again.
func (s *session) tryCutOver(at replicas.Position) (answer []byte, text string) {
	if text := s.awaitCluster(); text != "" {
		return nil, text
	}
	if s.conn.ReadAhead() {
		return nil, errs.NoLeader // nobody gets it: keepTrying ends the session
	}
	result := s.client.ProposeOnce(s.srv.groups.Root, fsm.CutOver(at.ID, at.Offset))
	return result.Reply, result.Failure
}

// keepTrying calls try until it returns no error text. If the client leaves or the server stops first, it ends the session and
// returns false.
func (s *session) keepTrying(try func() string) bool {
	const pause = 100 * time.Millisecond
	for try() != "" {
		ctx := s.client.Deadline.Begin(pause)
		<-ctx.Done()
		ended := errors.Is(ctx.Err(), context.Canceled)
		s.client.Deadline.End()
		if ended || s.srv.node.Stopping.Load() || s.conn.ReadAhead() {
			s.hangUp()
			return false
		}
	}
	return true
}
