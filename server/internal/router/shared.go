package router

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
)

// shareChanges completes a proposal that group 0 of a sharded cluster has applied, if the proposal changed the shared state, which every
// data group copies from group 0. Examples of such changes are ACL SETUSER, FUNCTION LOAD, and a script that calls FT.CREATE.
//
//  1. It waits until this node has applied the entry.
//  2. It proposes the shared state to all data groups in parallel, and waits for at most request-timeout.
//
// So the client's next command finds the change in every group that has answered. The leader of each data group also copies the shared
// state whenever its own version is older. That repairs the groups that have not answered.
func (t *copyTarget) shareChanges() {
	if !slices.ContainsFunc(t.sent, t.changedShared) {
		return
	}
	t.awaitEntry()
	if !t.entryIsLate {
		t.client.conn.HandOff()
		t.client.router.groups.Share()
	}
	for _, call := range t.sent {
		if call.state == answered && call.is(command.AllGroups) {
			t.client.acceptRepeated(call)
		}
	}
}

// changedShared reports whether a call of the proposal may have changed the shared state.
func (t *copyTarget) changedShared(call *Call) bool {
	return call.state == answered && (call.changesShared(t.copy.Machine) || t.scriptChangedShared(call))
}

// acceptRepeated turns an error into a normal reply if a client in cluster mode has already made the same change through another node.
func (c *Client) acceptRepeated(call *Call) {
	if c.Options.Clustered && bytes.HasPrefix(call.Reply, []byte("-ERR")) { // such clients send the command to every master
		out := c.newOutput()
		if c.node.Machine.AnswerRepeated(call.Spec, call.Args, out) {
			call.Reply = out.Buf
		}
	}
}

// scriptChangedShared reports whether a script in a call may have changed the shared state.
//
// From fsm.LevelProduction on, this node applies an entry that makes such a change before it gets the replies; see
// groups.Set.HandleForward. Below that level the leader may answer earlier, so scriptChangedShared waits for the entry.
func (t *copyTarget) scriptChangedShared(call *Call) bool {
	if !call.hasWritingScript() {
		return false
	}
	if call.token != nil { // an earlier attempt may have made the change, and its node may have failed before sharing it
		return true
	}
	m := t.copy.Machine
	if !m.HasLevel(fsm.LevelProduction) {
		t.awaitEntry() // after a timeout, the leaders of the data groups copy the state
	}
	return m.SharedVersion() > t.shared
}

// hasWritingScript reports whether the call is a script that may write, or a transaction with such a script.
func (c *Call) hasWritingScript() bool {
	return c.anyCommand(func(c *Call) bool { return c.Info != nil && c.Spec.Script != 0 && c.Info.Writes() })
}

// changesShared reports whether a call may change the shared state.
func (c *Call) changesShared(m *fsm.Machine) bool {
	if c.Info == nil {
		return m.ConcernsAllGroups(c.item)
	}
	return c.anyCommand(func(c *Call) bool { return c.is(command.AllGroups) })
}
