package admin

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Debug implements DEBUG.
type Debug struct {
	Node     *core.Node
	Groups   *groups.Set
	Sessions *session.Host

	cronPaused atomic.Bool
}

// Commands declares DEBUG.
func (dbg *Debug) Commands() []*command.Spec {
	return []*command.Spec{
		{Name: "debug", Usage: "subcommand [arg [arg ...]]", Summary: "Debug the server", Since: "1.0.0", Group: "server",
			Complexity: "Depends on subcommand.",
			Flags:      command.Admin | command.NoScript | command.Loading | command.Stale | command.Protected | command.SysCmd,
			Handler:    session.Handler(dbg.debugCommand), Hooks: session.Hooks{InCopy: debugInCopy, Affects: debugAffects},
			InScript: fsm.DebugInScript,
			Differs: "SLEEP suspends only this node's clients. RELOAD and LOADAOF write and read a snapshot in memory, on this node. " +
				"Subcommands that would have no effect are not supported. DEBUG HELP lists the others."},
	}
}

// debugAffects is the session.Hooks.Affects of DEBUG.
func debugAffects(caller session.Caller, args [][]byte) func(later *command.Spec) bool {
	switch strings.ToLower(string(args[1])) {
	case "digest", "digest-value", "object":
		return session.LaterWrites(caller, args)
	}
	return nil
}

// debugSubcommand is a subcommand of DEBUG.
type debugSubcommand struct {
	name             string
	usage            string // the arguments, as HELP shows them
	minArgs, maxArgs int    // number of arguments
	run              session.Handler
	help             string
}

func (dbg *Debug) debugVerbs() []debugSubcommand {
	const unlimited = 1<<31 - 1 // the maximum number of arguments of a request
	return []debugSubcommand{
		{"digest", "", 0, 0, dbg.debugDigest, "Return a digest of all data, including everything that was acknowledged before."},
		{"digest-value", "<key> [<key> ...]", 0, unlimited, debugDigestValue, "Return a digest of the value of each key."},
		{"error", "<string>", 1, 1, debugError, "Return the given error."},
		{"group", "<number> [DIGESTS]", 1, 2, dbg.debugGroup,
			"Describe this node's copy of a group: its voters, its slots, and with DIGESTS a digest of each slot that has keys."},
		{"loadaof", "", 0, 0, dbg.debugReload, "The same as RELOAD."},
		{"log", "<message>", 1, 1, dbg.debugLog, "Write a line to the server's log."},
		{"object", "<key>", 1, 1, debugObject, "Describe how the value of a key is stored on this node."},
		{"pause-cron", "<0|1>", 1, 1, dbg.debugPauseCron, "Suspend or resume the periodic work of the server."},
		{"populate", "<count> [<prefix> [<size>]]", 1, 3, dbg.debugPopulate,
			"Store strings under <prefix>:0, <prefix>:1 and so on, unless they exist."},
		{"protocol", "<type>", 1, 1, debugProtocol, "Return a value of the given type."},
		{"quicklist-packed-threshold", "<size>", 1, 1, debugListPacked,
			"Set the size in bytes from which on an element of a list has a node of its own. " +
				"It applies to all nodes of the cluster; 0 means the default."},
		{"reload", "[NOFLUSH] [MERGE]", 0, unlimited, dbg.debugReload, "Write a snapshot of this node's data to memory, and load it."},
		{"reply-copy-avoidance", "0", 1, 1, debugCopyAvoidance, "Confirm that values are copied into reply buffers. This cannot be changed."},
		{"replybuffer", "<PEAK-RESET-TIME <never|reset|ms> | RESIZING <0|1>>", 2, 2, dbg.debugReplyBuffer,
			"Set how long a client must be idle before its reply buffer shrinks."},
		{"set-active-expire", "<0|1>", 1, 1, debugActiveExpire,
			"Choose whether expired keys are deleted by themselves, or only when a command accesses them. It applies to all nodes."},
		{"set-allow-access-expired", "<0|1>", 1, 1, debugAccessExpired,
			"Choose whether commands find expired keys and fields that are not deleted yet. It applies to all nodes."},
		{"set-disable-deny-scripts", "<0|1>", 1, 1, debugDenyScripts,
			"Choose whether scripts may call commands that are denied to scripts, for tests. It applies to all nodes."},
		{"sleep", "<seconds>", 1, 1, dbg.debugSleep, "Suspend the clients of this node for some seconds."},
	}
}

func (dbg *Debug) debugCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	word := strings.ToLower(string(args[1]))
	if word == "help" && len(args) == 2 {
		dbg.debugHelp(out)
		return
	}
	for _, v := range dbg.debugVerbs() {
		if n := len(args) - 2; v.name == word && n >= v.minArgs && n <= v.maxArgs {
			v.run(caller, args, out)
			return
		}
	}
	out.Error(errs.SubcommandArgs("DEBUG", args[1]))
}

func (dbg *Debug) debugHelp(out reply.Sink) {
	verbs := dbg.debugVerbs()
	out.Array(2*len(verbs) + 3)
	out.Status("DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, v := range verbs {
		out.Status(strings.TrimSpace(strings.ToUpper(v.name) + " " + v.usage))
		out.Status("    " + v.help)
	}
	out.Status("HELP")
	out.Status("    Print this help.")
}

func (dbg *Debug) debugSleep(caller session.Caller, args [][]byte, out reply.Sink) {
	seconds, _ := strconv.ParseFloat(string(args[2]), 64) // an invalid number counts as 0
	if d := time.Duration(seconds * float64(time.Second)); d > 0 {
		wake := dbg.Sessions.Sleep(d)
		defer wake()
		ctx := caller.Client().Deadline.Begin(d)
		<-ctx.Done()
		caller.Client().Deadline.End()
	}
	out.Status("OK")
}

func debugError(_ session.Caller, args [][]byte, out reply.Sink) { out.Error(string(args[2])) }

func (dbg *Debug) debugLog(_ session.Caller, args [][]byte, out reply.Sink) {
	dbg.Node.Log.Warn("DEBUG LOG", "text", string(args[2]))
	out.Status("OK")
}

// debugProtocol replies with a sample value of the requested RESP type, for testing clients.
func debugProtocol(caller session.Caller, args [][]byte, out reply.Sink) {
	kind := strings.ToLower(string(args[2]))
	switch {
	case kind == "attrib":
		if out.RESP3() { // a RESP2 client gets only the reply that the attribute describes
			caller.Out().Attribute(1)
			out.Text("key-popularity")
			out.Array(2)
			out.Text("key:123")
			out.Int(90)
		}
		out.Text("Some real reply following the attribute")
	case kind == "push" && out.RESP3():
		caller.Out().Push(2)
		caller.Out().Text("server-cpu-usage")
		caller.Out().Int(42)
		caller.Out().Text("Some real reply following the push reply")
	default:
		fsm.DebugProtocol(kind, out)
	}
}

// debugCopyAvoidance accepts only 0, because values are always copied into reply buffers.
func debugCopyAvoidance(_ session.Caller, args [][]byte, out reply.Sink) {
	if string(args[2]) != "0" {
		out.Error("ERR replies always contain copies of values")
		return
	}
	out.Status("OK")
}

// debugReplyBuffer sets when the reply buffers of idle clients are shrunk.
func (dbg *Debug) debugReplyBuffer(_ session.Caller, args [][]byte, out reply.Sink) {
	value := strings.ToLower(string(args[3]))
	switch strings.ToLower(string(args[2])) {
	case "peak-reset-time":
		ms, ok := fsm.ParseInt(args[3])
		switch {
		case value == "never":
			ms = -1
		case value == "reset":
			ms = session.DefaultReplyIdle
		case !ok:
			out.Error(errs.NotInteger)
			return
		}
		dbg.Sessions.SetReplyIdle(ms)
	case "resizing":
		if n, _ := strconv.Atoi(value); n == 0 {
			dbg.Sessions.SetReplyIdle(-1)
		} else {
			dbg.Sessions.SetReplyIdle(session.DefaultReplyIdle)
		}
	default:
		out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try DEBUG HELP.")
		return
	}
	out.Status("OK")
}

// debugPauseCron pauses and resumes the periodic work of the server's tick.
func (dbg *Debug) debugPauseCron(_ session.Caller, args [][]byte, out reply.Sink) {
	n, _ := strconv.Atoi(string(args[2]))
	dbg.cronPaused.Store(n != 0)
	out.Status("OK")
}

// CronPaused reports whether DEBUG PAUSE-CRON has suspended the server's periodic work.
func (dbg *Debug) CronPaused() bool { return dbg.cronPaused.Load() }
