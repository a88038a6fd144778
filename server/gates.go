package server

import (
	"net"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/router"
)

// A gate is a check that a command must pass before it runs. It returns the error text for the client, or an empty
// string if the command passes.
type gate func(s *session, e *commands.Info, args [][]byte) string

// gates returns all checks, in the order of Redis. The order decides which error a command gets
// that fails several of them. clusterGates are the checks that only cluster mode has.
func gates(clusterGates ...gate) []gate {
	return slices.Concat([]gate{
		arityGate,
		debugGate,
		authGate,
		multiGate,
		aclGate,
		sizeGate,
		busyGate,
		subscriberGate,
		removedGate,
		startGate,
	}, clusterGates, []gate{
		spreadGate,
		monitorGate,
		sourceGate,
		queueGate,
	})
}

// checkCommand looks a command up and applies all checks to it. It returns the error text for the client, or an empty
// string. The commands.Info is nil if there is no such command.
func (s *session) checkCommand(args [][]byte) (*commands.Info, string) {
	e, text := s.find(args)
	if text != "" {
		return nil, text
	}
	for _, g := range s.srv.gates {
		if text := g(s, e, args); text != "" {
			if s.srv.rules[e.Index].hooks.refusal != nil {
				text = s.srv.rules[e.Index].hooks.refusal(text)
			}
			return e, text
		}
	}
	return e, ""
}

// find looks a command up. A command on the data is unknown until the cluster has the feature level that introduces it. For other
// commands, only scripts look at the level.
func (s *session) find(args [][]byte) (*commands.Info, string) {
	e, text := s.lookup(s.srv.node.Commands, args)
	if text == "" && e.Route != commands.OnSession && !s.srv.node.Machine.Introduced(e.Spec) {
		if !s.srv.node.Ready.Load() { // the machine may not have the present level yet
			return nil, errs.Loading
		}
		return nil, errs.NotIntroduced(e.Spec, args)
	}
	return e, text
}

// lookup looks a command up in the table. Clients often repeat the same command, so the session keeps the
// result of the last lookup.
func (p *pendingCommands) lookup(c *commands.Table, args [][]byte) (*commands.Info, string) {
	spec, found := c.Specs.Lookup(args)
	if found != command.Found && c.Unlisted != nil && !p.listedOnly {
		if other, there := c.Unlisted.Lookup(args); there == command.Found {
			spec, found = other, there
		}
	}
	switch found {
	case command.Found:
	case command.UnknownSub:
		return nil, commandinfo.UnknownSubcommand(spec.Name, args[1])
	case command.MissingSub:
		return nil, errs.Arity(spec.Name)
	default:
		return nil, commandinfo.UnknownCommand(args)
	}
	if spec != p.last {
		p.last, p.lastEntry = spec, c.Of(spec)
	}
	return p.lastEntry, ""
}

func arityGate(_ *session, e *commands.Info, args [][]byte) string {
	if e.Spec.Accepts(len(args)) || e.Spec.Container() {
		return ""
	}
	return errs.Arity(e.Name)
}

// debugGate refuses protected commands, such as DEBUG, to clients that enable-debug-command does not allow.
func debugGate(s *session, e *commands.Info, _ [][]byte) string {
	if !e.Spec.Is(command.Protected) {
		return ""
	}
	switch s.srv.node.Config.Get("enable-debug-command") {
	case "yes":
		return ""
	case "local":
		if s.conn.local() {
			return ""
		}
	}
	return errs.Debug
}

func multiGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.multi.open && e.Spec.Is(command.NoMulti) {
		return errs.InsideMulti
	}
	return ""
}

func sizeGate(s *session, e *commands.Info, args [][]byte) string {
	if e.Writes() && logitem.Size(args) > s.srv.node.Settings.MaxItem && !s.srv.node.TakesParts(e) {
		return errs.ItemLength
	}
	return ""
}

// busyGate refuses most commands while a script exceeds busy-reply-threshold. It precedes all checks that take the machine's
// lock, because the script holds that lock.
func busyGate(s *session, e *commands.Info, _ [][]byte) string {
	if e.Spec.Is(command.AllowBusy) {
		return ""
	}
	if r := s.srv.node.Overdue(); r != nil {
		return errs.BusyText(r)
	}
	return ""
}

func subscriberGate(s *session, e *commands.Info, _ [][]byte) string {
	if !e.Spec.Is(command.AllowSubscriber) && s.subscriber.Subscribed() && s.out.Protocol() == 2 {
		return errs.Subscriber(e.Name)
	}
	return ""
}

// removedGate refuses commands on data, and subscriptions, on a node that was removed from the cluster: it gets no writes any more.
func removedGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.srv.node.Removed.Load() && (e.Route != commands.OnSession || e.Writes() || e.Spec.Is(command.PubSub)) {
		return errs.Removed
	}
	return ""
}

// isLocal reports whether a connection comes from this machine.
func isLocal(addr net.Addr) bool {
	switch a := addr.(type) {
	case *net.TCPAddr:
		return a.IP.IsLoopback()
	case *net.UnixAddr:
		return true
	}
	return false
}

// spreadGate refuses what cannot work in a spread cluster.
func spreadGate(s *session, e *commands.Info, args [][]byte) string {
	switch {
	case !s.srv.node.ClusterMap().IsSpread():
		return ""
	case s.multi.open:
		return router.SpreadRefusal(e.Spec, s.multi.db, args, true)
	}
	return router.SpreadRefusal(e.Spec, s.db, args, false)
}
