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

// A call with a token is proposed like any other write, and the machine decides whether it is a repetition. But a repetition may be refused
// before it gets there: memory is full now, the first attempt has changed a watched key, or the cluster was spread since. So before the
// client gets such a refusal, its node reads whether the token was used, and if so answers with the first reply. That is a recall.

// A token is the fsm.Token of a call.
type token struct {
	fsm.Token
	recallBy *commands.Info // the command whose Task is Recall; nil after the recall, and for a call that another node has relayed
	barred   bool           // a spread cluster does not allow the command
}

// tokenBytes is more than a token adds to an item.
const tokenBytes = 64

// RelayedToken is the name of a relayed command whose argument is the fsm.Token of the next one. It gets no reply.
const RelayedToken = "redraft-once"

// TokenRefusal returns the error for a command that cannot have a token outside of a transaction, or "".
func TokenRefusal(e *commands.Info, db int, args [][]byte) string {
	switch {
	case !e.Writes() || e.Route == commands.OnSession:
		return errs.OnceCommand(e.Name)
	case DeletesDocuments(e, db, args):
		return errs.OnceDocuments
	case e.Route == commands.AsBlockingWrite && (e.Spec.Group != "stream" || groupWantsToWait(args)):
		return errs.OnceBlocking
	}
	return ""
}

// DeletesDocuments reports whether a command deletes the documents of a search index.
func DeletesDocuments(e *commands.Info, db int, args [][]byte) bool {
	return e.Writes() && (&Call{Info: e, DB: db, Args: args}).usesDocuments()
}

// groupWantsToWait reports whether XREADGROUP has its option BLOCK.
func groupWantsToWait(args [][]byte) bool {
	for i := 1; i < len(args) && !command.IsWord(args[i], "STREAMS"); i++ {
		switch {
		case command.IsWord(args[i], "BLOCK"):
			return true
		case command.IsWord(args[i], "GROUP"):
			i += 2 // the group and the consumer may have any name
		}
	}
	return false
}

// HasToken reports whether the call has a token of RAFT ONCE.
func (c *Call) HasToken() bool { return c.token != nil }

// spreadTokenRefusal is SpreadRefusal for a command with a token, which its session lets pass. It returns "" for other commands.
func (c *Call) spreadTokenRefusal(m *fsm.Machine) string {
	if c.token == nil {
		return ""
	}
	return SpreadRefusal(m, c.Spec, c.DB, c.Args, false)
}

// UseToken makes a write or a transaction of a user apply at most once for a client's token. by is the command whose Task is Recall.
func (c *Call) UseToken(by *commands.Info, name []byte, of *Rights) {
	t := fsm.NewTokenFor(name, of.User, of.identity())
	for i := range c.Queue {
		t.Add(c.Queue[i].Spec, c.Queue[i].DB, c.Queue[i].Args)
	}
	t.Add(c.Spec, c.DB, c.Args)
	c.SetToken(t)
	if c.token != nil {
		c.token.recallBy = by
	}
}

// SetToken gives a call the token that another node has relayed. It ignores a call that has no write left to apply, because of invalid
// arguments or a change of the user's rights.
func (c *Call) SetToken(t fsm.Token) {
	if !c.has(writes) {
		return
	}
	if c.kind == taskKind { // a blocking command without its option to wait
		c.kind, c.task = writeKind, nil
	}
	c.token = &token{Token: t}
	c.traits |= logged
	c.size += tokenBytes
}

// withToken returns the item of a call, given the one that it has without a token.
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

// endedBeforeLog reports whether a call has a refusal that would last if the client sent the call again.
func (c *Call) endedBeforeLog() bool {
	if c.state != answered {
		return false
	}
	if c.Failure == fsm.UploadIncomplete { // see resume.go
		return true
	}
	if c.kind == transactionKind {
		return !output.IsArray(c.Reply) && !c.Failure.IsUncertain() && !c.Failure.InvitesRetry()
	}
	// The leader may have replaced a script by an item that answers with the refusal, so only the text tells. If the script has returned
	// that text itself, the recall finds the same reply.
	return errs.Failure(output.ErrorText(c.Reply)).IsShortage() || c.token.barred
}

// recall replaces the refusal of a call if its token was used, or if that cannot be found out. No round of the client may be in progress.
func (c *Call) recall(client *Client) {
	by, slot := c.token.recallBy, c.token.Slot()
	c.token.recallBy = nil
	if slot == otherDatabases {
		slot = command.NoSlot
	}
	container, sub, _ := strings.Cut(by.Name, "|")
	reply := client.RunTask(by, 0, slot, [][]byte{[]byte(container), []byte(sub), c.token.Token[:]})
	switch {
	case !output.IsArray(reply):
		c.fail(errs.Failure(output.ErrorText(reply)))
	case output.IntegerIn(reply) > 0:
		c.answer(reply[output.ReplyHead(reply):])
	}
}

// recallRefused makes the recalls of a round.
func (r *Request) recallRefused() {
	for i := r.next; i < len(r.calls) && r.calls[i].state == answered; i++ {
		if call := &r.calls[i]; call.needsRecall() {
			call.recall(r.client)
		}
	}
}

// Recall is the Task of RAFT ONCE. Its argument is an fsm.Token. It answers with an array, which has the reply for a token that was used.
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
