package router

import (
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// A call with a RAFT ONCE token is proposed like any other write, and the machine decides whether it is a retry. But a retry may be refused
// before it reaches the machine: memory is now full, the first attempt changed a watched key, or the cluster has been sharded since. So
// before the client gets such a refusal, its node looks up whether the token has been used, and if so returns the first reply instead. This
// lookup is called a recall.

// A token is the fsm.Token of a call.
type token struct {
	fsm.Token
	recallBy *commands.Info // the command whose Task is Recall; nil after the recall, and for a call that another node has relayed
	isOwn    bool           // the client is connected to this node
	barred   bool           // the call has ended without reaching the token's record
}

// tokenBytes is an upper bound on the bytes that a token adds to an item.
const tokenBytes = 64

// TokenRefusal returns the error for a command that cannot have a token outside a transaction, or "".
func TokenRefusal(e *commands.Info, db int, args [][]byte) string {
	switch {
	case !e.Writes() || e.Route == commands.OnSession:
		return errs.OnceCommand(e.Name)
	case DeletesDocuments(e, db, args):
		return errs.OnceDocuments
	case e.Route == commands.AsBlockingWrite && (e.Spec.Group != "stream" || streamOption(args, "BLOCK") > 0):
		return errs.OnceBlocking
	}
	return ""
}

// DeletesDocuments reports whether a command deletes the documents of a search index.
func DeletesDocuments(e *commands.Info, db int, args [][]byte) bool {
	return e.Writes() && (&Call{Info: e, DB: db, Args: args}).usesDocuments()
}

// HasToken reports whether the call has a RAFT ONCE token.
func (c *Call) HasToken() bool { return c.token != nil }

// spreadTokenRefusal applies SpreadRefusal to a command with a token, because the session skips that check for such commands. It returns ""
// for other commands.
func (c *Call) spreadTokenRefusal(m *fsm.Machine) string {
	if c.token == nil {
		return ""
	}
	return SpreadRefusal(m, c.Spec, c.DB, c.Args, false)
}

// UseToken ensures that a user's write or transaction is applied at most once per token. recallBy is the command whose Task is Recall, name
// is the token as the client sent it, and rights identifies the user.
func (c *Call) UseToken(recallBy *commands.Info, name []byte, rights *Rights) {
	t := fsm.NewTokenFor(name, rights.User, rights.identity())
	for i := range c.Queue {
		t.Add(c.Queue[i].Spec, c.Queue[i].DB, c.Queue[i].Args)
	}
	t.Add(c.Spec, c.DB, c.Args)
	c.setToken(t)
	if c.token != nil {
		c.token.recallBy = recallBy
		c.token.isOwn = true
	}
}

// setToken gives a call the token that another node has relayed. It ignores a call that has no write left to apply, because of invalid
// arguments or a change in the user's permissions.
func (c *Call) setToken(t fsm.Token) {
	if !c.has(writes) {
		return
	}
	if c.kind == taskKind { // a blocking command without its BLOCK option
		c.kind, c.task = writeKind, nil
	}
	c.token = &token{Token: t}
	c.traits |= logged
	c.size += tokenBytes
}

// withToken adds the call's token, if it has one, to the call's item.
func (c *Call) withToken(client *Client, item logitem.Draft) logitem.Draft {
	if c.token == nil {
		return item
	}
	return c.token.Draft(client.Out.RESP3(), item)
}

// needsRecall reports whether a call has a reply that must not be passed on without a recall.
func (c *Call) needsRecall() bool {
	return c.token != nil && c.token.recallBy != nil && c.endedBeforeLog()
}

// endedBeforeLog reports whether the call was refused without its token being checked, in a way that would recur if the client retried it.
func (c *Call) endedBeforeLog() bool {
	if c.state != answered {
		return false
	}
	if c.Failure == fsm.UploadIncomplete { // see resume.go
		return true
	}
	if c.kind == transactionKind && !c.token.barred {
		return !output.IsArray(c.Reply) && !c.Failure.IsUncertain() && !c.Failure.InvitesRetry()
	}
	// The leader may have replaced a script with an item that replies with the refusal, so the text is the only indication. If the script
	// itself returned that text, the recall finds the same reply.
	return errs.Failure(output.ErrorText(c.Reply)).IsShortage() || c.token.barred
}

// recall looks up the token of a refused call. If the token has been used, the first reply replaces the refusal. If the lookup fails, the
// lookup's error replaces the refusal. The client must not have a round in progress.
func (c *Call) recall(client *Client) {
	recallBy, slot := c.token.recallBy, c.token.Slot()
	c.token.recallBy = nil
	if slot == otherDatabases {
		slot = command.NoSlot
	}
	container, sub, _ := strings.Cut(recallBy.Name, "|")
	reply := client.RunTask(recallBy, 0, slot, [][]byte{[]byte(container), []byte(sub), c.token.Token[:]})
	switch {
	case !output.IsArray(reply):
		c.fail(errs.Failure(output.ErrorText(reply)))
	case output.IntegerIn(reply) > 0:
		c.answer(reply[output.ReplyHead(reply):])
	}
}

// recallRefused performs the recalls that a round needs.
func (r *Request) recallRefused() {
	for i := r.next; i < len(r.calls) && r.calls[i].state == answered; i++ {
		if call := &r.calls[i]; call.needsRecall() {
			call.recall(r.client)
		}
	}
}

// Recall is the Task of RAFT ONCE. Its argument is an fsm.Token. It replies with an array, which contains the original reply if the token
// has been used.
func Recall(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	t, ok := fsm.ParseToken(call.Args[2])
	if !ok {
		out.Error(errs.Syntax)
		return
	}
	slot := t.Slot()
	if slot == otherDatabases {
		slot = command.NoSlot
	}
	c.ReadSlot(g, consistency.Level{Kind: consistency.Linearizable}, slot, out, func() {
		out.Array(1)
		if !g.Machine.Recall(&t, out) {
			out.Reset()
			out.Array(0)
		}
	})
}
