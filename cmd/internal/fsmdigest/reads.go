package main

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// read runs a few commands without a log entry, and then proposes the commands that turn out to need an entry.
func (n *node) read() {
	calls := n.randomCalls()
	answered := n.machine.Read(n.Int64N(50), n.Uint64(), calls)
	n.recordCalls(answered, calls)
	for _, c := range calls {
		item := logitem.Append(nil, c.DB, c.Args)
		switch {
		case c.Abandoned:
			n.proposeAll(fsm.ForScript(c.User, item))
		case c.Unfinished && c.Spec.Script == command.BySource:
			n.proposeAll(fsm.KeepScript(c.Args[1]))
		case c.Unfinished:
			n.proposeAll(item)
		}
	}
}

// randomCalls returns reads, and scripts that may turn out to write.
func (n *node) randomCalls() []fsm.Call {
	calls := make([]fsm.Call, 1+n.IntN(3))
	for i := range calls {
		c := n.commands.read()
		if n.oneIn(8) {
			c = n.script(n.commands.readOrWrite(), n.oneIn(2))
			n.inspectScript(c)
		}
		calls[i] = n.newCall(c)
	}
	return calls
}

// inspectScript records what the machine knows about a script before it runs.
func (n *node) inspectScript(c invocation) {
	n.record(topicCalls, "hint", n.machine.HintScript(c.spec, c.args))
	if c.spec.Script == command.ByDigest {
		cached := n.machine.FindScript(c.args[1])
		n.record(topicCalls, "cached", cached, fsm.WithSource(c.spec, c.args, cached.Source))
	}
}

// newCall returns a call with random options, whose callbacks are recorded.
func (n *node) newCall(c invocation) fsm.Call {
	h := n.header(c)
	call := fsm.Call{Spec: c.spec, DB: h.DB, Args: c.args, Out: n.newSink(), User: n.randomUser()}
	call.Partial = h.Partial
	call.Imports = h.Imports
	call.NoTouch = n.oneIn(10)
	call.Then = func(c *fsm.Call) { n.record(topicCalls, "then", c.Spec.FullName(), c.Reads) }
	call.ScriptRead = func(spec *command.Spec, args [][]byte, onView bool) {
		n.record(topicCalls, "script-read", spec.FullName(), args, onView)
	}
	// A script that reads has no limit on its steps, so only its client can stop it. Do that after 20 checks, in case the script is endless.
	checks := 0
	call.Interrupted = func() bool {
		checks++
		return checks > 20
	}
	if n.oneIn(20) {
		call.Enough = func() bool { return true }
	}
	return call
}

// recordCalls records the result of the method that ran the calls, and then the results of the calls.
func (n *node) recordCalls(result any, calls []fsm.Call) {
	n.record(topicReplies, "read", result)
	for _, c := range calls {
		n.record(topicReplies, "call", c.DB, c.Args, c.Out.(*sink).String(), c.Unfinished, c.Abandoned, c.Refused, c.Reads)
		n.record(topicCalls, "took", c.Took)
	}
}

// readString runs one read, and returns its reply if that is a string.
func (n *node) readString(call fsm.Call) (value []byte, ok bool) {
	out := n.newSink()
	call.Out = out
	calls := []fsm.Call{call}
	answered := n.machine.Read(0, n.Uint64(), calls)
	n.recordCalls(answered, calls)
	return out.bulk()
}

// keepPayload runs DUMP on a key, and keeps the payload for later RESTORE commands.
func (n *node) keepPayload() {
	c := n.expand("DUMP <generic>")
	payload, ok := n.readString(fsm.Call{Spec: c.spec, Args: c.args})
	if ok {
		n.payloads = remember(n.payloads, payload)
	}
}
