package session

import (
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// ClientCommands declares CLIENT.
func ClientCommands() []*command.Spec {
	const connFlags = command.NoScript | command.Loading | command.Stale | command.KeepCaching
	const adminFlags = connFlags | command.Admin
	const perClient = "O(N) where N is the number of client connections"
	return []*command.Spec{{Name: "client", Summary: "A container for client connection commands", Since: "2.4.0",
		Group: "connection", Complexity: "Depends on subcommand.", Sub: append(trackingCommands(), []*command.Spec{
			{Name: "capa", Usage: "capability [capability ...]", Summary: "Announce what the client can handle", Since: "8.0.0",
				Complexity: "O(1)", Flags: connFlags | command.AllowBusy, Level: fsm.LevelRedis8, Handler: handler(clientCapa),
				Differs: "From Valkey. With `redirect`, a follower replies with REDIRECT only to writes that `replica-writes` rejects."},
			{Name: "getname", Summary: "Get the current connection name", Since: "2.6.9", Complexity: "O(1)", Flags: connFlags,
				Handler: handler(clientGetname)},
			{Name: "id", Summary: "Return the ID of the current connection", Since: "5.0.0", Complexity: "O(1)", Flags: connFlags,
				Handler: handler(clientID)},
			{Name: "import-source", Usage: "enabled=<ON | OFF>", Summary: "Choose whether the current connection imports data",
				Since: "8.1.0", Complexity: "O(1)", Flags: connFlags, Level: fsm.LevelRedis8, Handler: handler(clientImportSource),
				Differs: "From Valkey. `import-mode` applies to the whole cluster. Clients that are not importing cannot set an expiry " +
					"time in the past."},
			{Name: "info", Summary: "Return the line of CLIENT LIST for the current connection", Since: "6.2.0", Complexity: "O(1)",
				Flags: connFlags, Tips: []string{"nondeterministic_output"}, Handler: handler(clientInfo)},
			{Name: "kill", Usage: killUsage(),
				Summary: "Close the connections that match the filters", Since: "2.4.0", Complexity: perClient, Flags: adminFlags,
				Handler: handler(clientKill), Differs: "With USER it acts on all nodes, and otherwise only on this node."},
			{Name: "list", Usage: strings.Join(filterUsage("NORMAL | MASTER | REPLICA | PUBSUB"), " "),
				Summary: "List the client connections", Since: "2.4.0", Complexity: perClient, Flags: adminFlags,
				Tips: []string{"nondeterministic_output"}, Handler: handler(clientList)},
			{Name: "no-evict", Usage: "enabled=<ON | OFF>", Summary: "Choose whether the current connection is exempt from client eviction",
				Since: "7.0.0", Complexity: "O(1)", Flags: adminFlags, Handler: handler(clientNoEvict)},
			{Name: "no-touch", Usage: "enabled=<ON | OFF>",
				Summary: "Choose whether reads of the current connection leave the access times of keys unchanged", Since: "7.2.0",
				Complexity: "O(1)", Flags: connFlags, Handler: handler(clientNoTouch),
				Differs: "Writes always update access times."},
			{Name: "pause", Usage: "timeout:integer mode=[WRITE | ALL]",
				Summary: "Suspend the commands of clients for some time", Since: "2.9.50",
				Complexity: "O(1)", Flags: adminFlags, Handler: handler(clientPause),
				Differs: "Writes are suspended on all nodes, even across a failover. ALL suspends other commands only on this node. " +
					"Keys still expire during the pause."},
			{Name: "reply", Usage: "<ON | OFF | SKIP>", Summary: "Choose whether commands get a reply", Since: "3.2.0",
				Complexity: "O(1)", Flags: connFlags, Handler: handler(clientReply)},
			{Name: "setinfo", Usage: "<LIB-NAME libname | LIB-VER libver>", Summary: "Set the name or the version of the client library",
				Since: "7.2.0", Complexity: "O(1)", Flags: connFlags, Handler: handler(clientSetinfo)},
			{Name: "setname", Usage: "connection-name", Summary: "Set the current connection name", Since: "2.6.9",
				Complexity: "O(1)", Flags: connFlags, Handler: handler(clientSetname)},
			{Name: "unblock", Usage: "client-id [TIMEOUT | ERROR]", Summary: "Unblock a client that waits in a blocking command",
				Since:      "5.0.0",
				Complexity: "O(log N) where N is the number of client connections", Flags: adminFlags, Handler: handler(clientUnblock)},
			{Name: "unpause", Summary: "End CLIENT PAUSE before its time", Since: "6.2.0",
				Complexity: "O(N) Where N is the number of paused clients", Flags: adminFlags, Handler: handler(clientUnpause)},
			clientHelp(),
		}...)}}
}

func clientHelp() *command.Spec {
	spec := command.HelpSub("5.0.0", Handler(Help))
	spec.Flags |= command.KeepCaching
	return spec
}

// filterUsage describes each option of a clientFilter. typeValues lists the values that the TYPE option accepts.
func filterUsage(typeValues string) []string {
	options := []string{"TYPE <" + typeValues + ">", "ID client-id [client-id ...]", "USER username", "ADDR ip:port", "LADDR ip:port",
		"IP ip", "NAME name", "FLAGS flags", "LIB-NAME libname", "LIB-VER libver", "DB db:integer", "CAPA capa"}
	var plain, negated []string
	for _, o := range options {
		plain = append(plain, "["+o+"]")
		negated = append(negated, "[NOT-"+o+"]")
	}
	return slices.Concat(plain, []string{"[SKIPME <YES | NO>]", "[MAXAGE maxage:integer]", "[IDLE idle:integer]"}, negated)
}

func killUsage() string {
	filters := strings.Join(filterUsage("NORMAL | MASTER | PRIMARY | SLAVE | REPLICA | PUBSUB"), " | ")
	return "filter=<ip:port | new-format=<" + filters + "> [" + filters + " ...]>"
}

func clientID(s *session, _ [][]byte, out reply.Sink) { out.Int(int64(s.id)) }

func clientGetname(s *session, _ [][]byte, out reply.Sink) {
	if name := s.status.profile().name; name != "" {
		out.Text(name)
	} else {
		out.Null()
	}
}

func clientSetname(s *session, args [][]byte, out reply.Sink) {
	if !validName(args[2]) {
		out.Error(errs.ClientName)
		return
	}
	s.status.show(func(p *profile) { p.name = string(args[2]) })
	out.Status("OK")
}

func clientSetinfo(s *session, args [][]byte, out reply.Sink) {
	attribute := strings.ToLower(string(args[2]))
	value := string(args[3])
	switch {
	case attribute != "lib-name" && attribute != "lib-ver":
		out.Error("ERR Unrecognized option '" + string(args[2]) + "'")
		return
	case !validName(args[3]):
		out.Error("ERR " + attribute + " cannot contain spaces, newlines or special characters.")
		return
	case attribute == "lib-name":
		s.status.show(func(p *profile) { p.libName = value })
	default:
		s.status.show(func(p *profile) { p.libVersion = value })
	}
	out.Status("OK")
}

// clientCapa ignores unknown capabilities, so that clients can announce them to any server.
func clientCapa(s *session, args [][]byte, out reply.Sink) {
	if slices.ContainsFunc(args[2:], func(a []byte) bool { return command.IsWord(a, "REDIRECT") }) {
		s.status.show(func(p *profile) { p.redirects = true })
	}
	out.Status("OK")
}

func clientImportSource(s *session, args [][]byte, out reply.Sink) {
	s.waiter.awaitState() // another node may just have set import-mode
	if !command.IsWord(args[2], "OFF") && !s.node.Machine.ImportMode() {
		out.Error(errs.NoImportMode)
		return
	}
	s.setOnOff(args[2], out, func(p *profile, on bool) { p.imports = on })
}

func clientNoEvict(s *session, args [][]byte, out reply.Sink) {
	s.setOnOff(args[2], out, func(p *profile, on bool) { p.noEvict = on })
}

func clientNoTouch(s *session, args [][]byte, out reply.Sink) {
	s.setOnOff(args[2], out, func(p *profile, on bool) { p.noTouch = on })
}

// setOnOff parses word as ON or OFF, calls set to store the result in the profile, and replies.
func (s *session) setOnOff(word []byte, out reply.Sink, set func(p *profile, on bool)) {
	on := command.IsWord(word, "ON")
	if !on && !command.IsWord(word, "OFF") {
		out.Error(errs.Syntax)
		return
	}
	s.status.show(func(p *profile) { set(p, on) })
	out.Status("OK")
}

// clientReply implements CLIENT REPLY. Of its three modes, only ON gets a reply.
func clientReply(s *session, args [][]byte, out reply.Sink) {
	replies, ok := s.replyMode.set(string(args[2]))
	switch {
	case !ok:
		out.Error(errs.Syntax)
	case replies:
		out.Status("OK")
	}
}

func clientInfo(s *session, args [][]byte, out reply.Sink) {
	s.describeClients(args, []*session{s}, out)
}

func clientList(s *session, args [][]byte, out reply.Sink) {
	f := newClientFilter(s.host, s, false)
	if problem := f.parse(args[2:]); problem != "" {
		out.Error(problem)
		return
	}
	s.describeClients(args, f.sessions(), out)
}

// describeClients replies with one line for each session in list. args is the current command, whose size appears as argv-mem.
func (s *session) describeClients(args [][]byte, list []*session, out reply.Sink) {
	var b []byte
	now := time.Now()
	s.recorder.publish()
	s.status.argBytes.Store(argBytes(args))
	for _, other := range list {
		b = append(other.appendLine(b, now), '\n')
	}
	s.status.argBytes.Store(0)
	out.Verbatim("txt", string(b))
}

// clientKill closes connections, and replies with their number. The old form, whose only argument is an address, replies with OK or an
// error instead.
func clientKill(s *session, args [][]byte, out reply.Sink) {
	s.waiter.awaitState() // so that the user names are up to date
	f, problem := parseClientKill(s, args[2:])
	if problem != "" {
		out.Error(problem)
		return
	}
	killed := f.kill()
	if f.conditions["user"] != nil && s.node.Ready.Load() && s.node.Machine.HasLevel(fsm.LevelDefaults) {
		var elsewhere int64
		elsewhere, problem = s.killElsewhere(args[2:])
		killed += elsewhere
	}
	switch {
	case problem != "":
		out.Error(problem)
	case len(args) > 3:
		out.Int(killed)
	case killed == 0:
		out.Error("ERR No such client")
	default:
		out.Status("OK")
	}
}

// clientUnblock ends the blocking command of a client that is connected to this node.
func clientUnblock(s *session, args [][]byte, out reply.Sink) {
	ending := groups.EndTimeout
	unblockMode := fsm.UnblockTimeout
	id, ok := fsm.ParseInt(args[2])
	switch {
	case len(args) > 4:
		out.Error(errs.SubcommandArgs("CLIENT", args[1]))
		return
	case len(args) == 4 && command.IsWord(args[3], "ERROR"):
		ending = groups.EndError
		unblockMode = fsm.UnblockError
	case len(args) == 4 && !command.IsWord(args[3], "TIMEOUT"):
		out.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		return
	}
	if !ok {
		out.Error(errs.NotInteger)
		return
	}
	b := s.host.sessions.blocked(uint64(id))
	switch {
	case b == nil || b.End == nil: // not blocked, or only by CLIENT PAUSE
		out.Int(0)
	case b.Origin == nil:
		b.Finish(ending)
		out.Int(1)
	default:
		s.proposeUnblock(b.Group, fsm.Unblock(*b.Origin, unblockMode))
	}
}

// proposeUnblock proposes the log item for CLIENT UNBLOCK, and writes the reply. If this node is leaving the group, the reply is 0, because
// leaving ends the blocked client's wait anyway.
func (s *session) proposeUnblock(g *groups.Copy, item []byte) {
	if g.Enter() != nil {
		defer g.Exit()
		if result := &s.client.Propose(g, item)[0]; !result.Refused {
			s.out.WriteReply(result.Reply)
			return
		}
	}
	s.out.Int(0)
}
