package admin

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// FailoverCommands declares FAILOVER, which is RAFT TRANSFER with Redis' arguments and errors.
func (rf *Raft) FailoverCommands() []*command.Spec {
	return []*command.Spec{{Name: "failover", Usage: "[TO host port:integer [FORCE]] [ABORT] [TIMEOUT milliseconds]",
		Summary: "Transfer the leadership to another node", Since: "6.2.0", Group: "server", Complexity: "O(1)",
		Flags: command.Admin | command.NoScript | command.Stale, Level: fsm.LevelRedis8, Handler: session.Handler(rf.failoverCommand),
		Differs: "The target is a voter, never a Redis server. The reply is sent after the transfer, so there is never anything for " +
			"ABORT to abort. FORCE has no effect. A sharded cluster rejects the command."}}
}

// A failover is what the arguments of FAILOVER ask for.
type failover struct {
	to      string        // the target's client address; empty for any voter
	timeout time.Duration // 0 for request-timeout
	force   bool
}

func (rf *Raft) failoverCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	id := ""
	f, problem := parseFailover(args[1:])
	if caller.Client().Options.Clustered {
		problem = errs.ClusterFailover
	} else if problem == "" {
		id, problem = f.target(rf.Node)
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	timeout := rf.Node.Settings.RequestTimeout()
	if f.timeout > 0 { // TIMEOUT can only shorten the wait
		timeout = min(timeout, f.timeout)
	}
	caller.HandOff()
	ctx, cancel := context.WithTimeout(rf.Node.Ctx, timeout)
	defer cancel()
	okOrError(out, changeError(rf.Node, rf.Node.Cluster().TransferLeadership(ctx, core.RootGroup, id)))
}

func parseFailover(args [][]byte) (f failover, problem string) {
	if len(args) == 1 && command.IsWord(args[0], "ABORT") {
		return f, errs.NoFailover
	}
	for len(args) > 0 {
		switch {
		case command.IsWord(args[0], "FORCE") && !f.force:
			f.force = true
			args = args[1:]
		case command.IsWord(args[0], "TO") && len(args) >= 3 && f.to == "":
			port, ok := fsm.ParseInt(args[2])
			if !ok {
				return f, errs.NotInteger
			}
			f.to = net.JoinHostPort(string(args[1]), strconv.FormatInt(port, 10))
			args = args[3:]
		case command.IsWord(args[0], "TIMEOUT") && len(args) >= 2 && f.timeout == 0:
			ms, ok := fsm.ParseInt(args[1])
			if !ok {
				return f, errs.NotInteger
			}
			if ms <= 0 {
				return f, errs.FailoverTimeout
			}
			f.timeout = core.Milliseconds(ms)
			args = args[2:]
		default:
			return f, errs.Syntax
		}
	}
	return f, ""
}

// target returns the ID of the node that should lead, or an error text. The ID is empty if any node will do.
func (f *failover) target(node *core.Node) (id, problem string) {
	if node.ClusterMap().IsSpread() {
		return "", errs.FailoverSpread
	}
	if !node.Leads() {
		return "", errs.FailoverAtReplica
	}
	voters := slices.DeleteFunc(slices.Clone(node.Cluster().Members(core.RootGroup)),
		func(m core.Member) bool { return !m.Voter || m.ID == node.ID })
	named := slices.IndexFunc(voters, func(m core.Member) bool { return node.ClientAddr(m.ID) == f.to })
	switch {
	case len(voters) == 0:
		return "", errs.FailoverAlone
	case f.force && (f.timeout == 0 || f.to == ""):
		return "", errs.FailoverForce
	case f.to == "":
		return "", ""
	case named < 0:
		return "", errs.FailoverTarget
	case voters[named].Silent:
		return "", errs.FailoverOffline
	}
	return voters[named].ID, ""
}
