package server

import (
	"net"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/commandinfo"
)

// A gate is a check that a command must pass before it runs. It returns the error text for the client, or an empty
// string if the command passes.
type gate func(s *session, e *commandInfo, args [][]byte) string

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
		memoryGate,
		diskGate,
		replicasGate,
	})
}

// checkCommand looks a command up and applies all checks to it. It returns the error text for the client, or an empty
// string. The commandInfo is nil if there is no such command.
func (s *session) checkCommand(args [][]byte) (*commandInfo, string) {
	e, text := s.find(args)
	if text != "" {
		return nil, text
	}
	for _, g := range s.srv.gates {
		if text := g(s, e, args); text != "" {
			if e.hooks.refusal != nil {
				text = e.hooks.refusal(text)
			}
			return e, text
		}
	}
	return e, ""
}

// find looks a command up. A command on the data is unknown until the cluster has the feature level that introduces it. For other
// commands, only scripts look at the level.
func (s *session) find(args [][]byte) (*commandInfo, string) {
	e, text := s.lookup(s.srv.commands, args)
	if text == "" && e.route != onSession && !s.srv.machine.Introduced(e.spec) {
		if !s.srv.ready.Load() { // the machine may not have the present level yet
			return nil, errLoading
		}
		return nil, errNotIntroduced(e.spec, args)
	}
	return e, text
}

// lookup looks a command up in the table. Clients often repeat the same command, so the session keeps the
// result of the last lookup.
func (p *pendingCommands) lookup(c *commands, args [][]byte) (*commandInfo, string) {
	spec, found := c.table.Lookup(args)
	if found != command.Found && c.unlisted != nil && !p.listedOnly {
		if other, there := c.unlisted.Lookup(args); there == command.Found {
			spec, found = other, there
		}
	}
	switch found {
	case command.Found:
	case command.UnknownSub:
		return nil, commandinfo.UnknownSubcommand(spec.Name, args[1])
	case command.MissingSub:
		return nil, errArity(spec.Name)
	default:
		return nil, commandinfo.UnknownCommand(args)
	}
	if spec != p.last {
		p.last, p.lastEntry = spec, c.bySpec[spec]
	}
	return p.lastEntry, ""
}

func arityGate(_ *session, e *commandInfo, args [][]byte) string {
	if e.spec.Accepts(len(args)) || e.spec.Container() {
		return ""
	}
	return errArity(e.name)
}

// debugGate refuses protected commands, such as DEBUG, to clients that enable-debug-command does not allow. For a relayed command, the
// client's node has decided that.
func debugGate(s *session, e *commandInfo, _ [][]byte) string {
	if !e.spec.Is(command.Protected) || s.pinned {
		return ""
	}
	switch s.srv.config.Get("enable-debug-command") {
	case "yes":
		return ""
	case "local":
		if s.conn.local() {
			return ""
		}
	}
	return errDebug
}

func multiGate(s *session, e *commandInfo, _ [][]byte) string {
	if s.multi.open && e.spec.Is(command.NoMulti) {
		return errInsideMulti
	}
	return ""
}

func sizeGate(s *session, e *commandInfo, args [][]byte) string {
	if e.writes() && logitem.Size(args) > s.srv.settings.maxItem && !s.srv.takesParts(e) {
		return errItemLength
	}
	return ""
}

// busyGate refuses most commands while a script exceeds busy-reply-threshold. It precedes all checks that take the machine's
// lock, because the script holds that lock.
func busyGate(s *session, e *commandInfo, _ [][]byte) string {
	if e.spec.Is(command.AllowBusy) {
		return ""
	}
	if r := s.srv.overdue(); r != nil {
		return busyText(r)
	}
	return ""
}

func subscriberGate(s *session, e *commandInfo, _ [][]byte) string {
	if !e.spec.Is(command.AllowSubscriber) && s.subscriber.Subscribed() && s.out.protocol() == 2 {
		return errSubscriber(e.name)
	}
	return ""
}

// removedGate refuses commands on data, and subscriptions, on a node that was removed from the cluster: it gets no writes any more.
func removedGate(s *session, e *commandInfo, _ [][]byte) string {
	if s.srv.removed.Load() && (e.route != onSession || e.writes() || e.spec.Is(command.PubSub)) {
		return errRemoved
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
