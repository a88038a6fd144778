package server

import (
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func debugCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "debug", Usage: "subcommand [arg [arg ...]]", Summary: "Debug the server", Since: "1.0.0", Group: "server",
			Complexity: "Depends on subcommand.",
			Flags:      command.Admin | command.NoScript | command.Loading | command.Stale | command.Protected | command.SysCmd,
			Handler:    handler(debugCommand),
			Hooks:      hooks{inCopy: always(debugInCopy)},
			InScript:   fsm.DebugInScript,
			Differs: "SLEEP suspends the clients of this node only. RELOAD and LOADAOF write and read a snapshot in memory, on this node. " +
				"Subcommands that would have no effect are missing. DEBUG HELP lists the others."},
	}
}

// debugSubcommand is a subcommand of DEBUG.
type debugSubcommand struct {
	name             string
	usage            string // the arguments, as HELP shows them
	minArgs, maxArgs int    // number of arguments
	run              handler
	help             string
}

func debugVerbs() []debugSubcommand {
	const any = 1 << 20 // the maximum number of arguments of a request
	return []debugSubcommand{
		{"digest", "", 0, 0, debugDigest, "Return a digest of all data, including everything that was acknowledged before."},
		{"digest-value", "<key> [<key> ...]", 0, any, debugDigestValue, "Return a digest of the value of each key."},
		{"error", "<string>", 1, 1, debugError, "Return the given error."},
		{"group", "<number> [DIGESTS]", 1, 2, debugGroup,
			"Describe this node's copy of a group: its voters, its slots, and with DIGESTS a digest of each slot that has keys."},
		{"loadaof", "", 0, 0, debugReload, "The same as RELOAD."},
		{"log", "<message>", 1, 1, debugLog, "Write a line to the server's log."},
		{"object", "<key>", 1, 1, debugObject, "Describe how the value of a key is stored on this node."},
		{"pause-cron", "<0|1>", 1, 1, debugPauseCron, "Suspend or resume the periodic work of the server."},
		{"populate", "<count> [<prefix> [<size>]]", 1, 3, debugPopulate, "Store strings under <prefix>:0, <prefix>:1 and so on, unless they exist."},
		{"protocol", "<type>", 1, 1, debugProtocol, "Return a value of the given type."},
		{"quicklist-packed-threshold", "<size>", 1, 1, debugListPacked,
			"Set the size in bytes from which on an element of a list has a node of its own. It applies to all nodes of the cluster; 0 means the default."},
		{"reload", "[NOFLUSH] [MERGE]", 0, any, debugReload, "Write a snapshot of this node's data to memory, and load it."},
		{"replybuffer", "<PEAK-RESET-TIME <never|reset|ms> | RESIZING <0|1>>", 2, 2, debugReplyBuffer,
			"Set how long a client must be idle before its reply buffer shrinks."},
		{"set-active-expire", "<0|1>", 1, 1, debugActiveExpire,
			"Choose whether expired keys are deleted by themselves, or only when a command accesses them. It applies to all nodes."},
		{"set-disable-deny-scripts", "<0|1>", 1, 1, debugDenyScripts,
			"Choose whether scripts may call commands that are denied to scripts, for tests. It applies to all nodes."},
		{"sleep", "<seconds>", 1, 1, debugSleep, "Suspend the clients of this node for some seconds."},
	}
}

func debugCommand(s *session, args [][]byte, out reply.Sink) {
	word := strings.ToLower(string(args[1]))
	if word == "help" && len(args) == 2 {
		debugHelp(out)
		return
	}
	for _, v := range debugVerbs() {
		if n := len(args) - 2; v.name == word && n >= v.minArgs && n <= v.maxArgs {
			v.run(s, args, out)
			return
		}
	}
	out.Error(errs.SubcommandArgs("DEBUG", args[1]))
}

func debugHelp(out reply.Sink) {
	verbs := debugVerbs()
	out.Array(2*len(verbs) + 3)
	out.Status("DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, v := range verbs {
		out.Status(strings.TrimSpace(strings.ToUpper(v.name) + " " + v.usage))
		out.Status("    " + v.help)
	}
	out.Status("HELP")
	out.Status("    Print this help.")
}

func debugSleep(s *session, args [][]byte, out reply.Sink) {
	seconds, _ := strconv.ParseFloat(string(args[2]), 64) // an invalid number counts as 0
	if d := time.Duration(seconds * float64(time.Second)); d > 0 {
		s.srv.asleep.begin(pauseAll, time.Now().Add(d))
		defer s.srv.asleep.end()
		ctx := s.client.Deadline.Begin(d)
		<-ctx.Done()
		s.client.Deadline.End()
	}
	out.Status("OK")
}

func debugError(_ *session, args [][]byte, out reply.Sink) { out.Error(string(args[2])) }

func debugLog(s *session, args [][]byte, out reply.Sink) {
	s.srv.node.Log.Warn("DEBUG LOG", "text", string(args[2]))
	out.Status("OK")
}

// debugProtocol shows each kind of reply once, so that clients can be tested with it.
func debugProtocol(s *session, args [][]byte, out reply.Sink) {
	switch kind := strings.ToLower(string(args[2])); {
	case kind == "attrib":
		if out.RESP3() { // a RESP2 client gets only the reply that the attribute describes
			s.out.Attribute(1)
			out.Text("key-popularity")
			out.Array(2)
			out.Text("key:123")
			out.Int(90)
		}
		out.Text("Some real reply following the attribute")
	case kind == "push" && out.RESP3():
		s.out.Push(2)
		s.out.Text("server-cpu-usage")
		s.out.Int(42)
		s.out.Text("Some real reply following the push reply")
	default:
		fsm.DebugProtocol(kind, out)
	}
}

// debugReplyBuffer sets when the reply buffers of idle clients are made small.
func debugReplyBuffer(s *session, args [][]byte, out reply.Sink) {
	value := strings.ToLower(string(args[3]))
	switch strings.ToLower(string(args[2])) {
	case "peak-reset-time":
		ms, ok := fsm.ParseInt(args[3])
		switch {
		case value == "never":
			ms = -1
		case value == "reset":
			ms = replyIdleDefault
		case !ok:
			out.Error(errs.NotInteger)
			return
		}
		s.srv.replyIdle.Store(ms)
	case "resizing":
		if n, _ := strconv.Atoi(value); n == 0 {
			s.srv.replyIdle.Store(-1)
		} else {
			s.srv.replyIdle.Store(replyIdleDefault)
		}
	default:
		out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try DEBUG HELP.")
		return
	}
	out.Status("OK")
}

// debugPauseCron stops and continues the periodic work of the server's tick.
func debugPauseCron(s *session, args [][]byte, out reply.Sink) {
	n, _ := strconv.Atoi(string(args[2]))
	s.srv.cronPaused.Store(n != 0)
	out.Status("OK")
}
