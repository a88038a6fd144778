package main

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm"
)

// retries holds the recent RAFT ONCE writes. It belongs to the episode rather than to a node, because a retry may go to another group after
// a move.
type retries struct{ recent []tokenWrite }

// A tokenWrite is a write of RAFT ONCE.
type tokenWrite struct {
	tag   string // the hash tag of its keys
	token fsm.Token
	item  []byte
}

// newToken returns a token for a command. Token names repeat, so the name may already be in use for another command.
func (n *node) newToken(c invocation) fsm.Token {
	name := n.randomUser()
	var identity uint64
	user := n.machine.Access().Users.Named(name)
	if user != nil {
		identity = user.Identity()
	}
	token := fsm.NewTokenFor(fmt.Append(nil, n.IntN(200)), name, identity)
	token.Add(c.spec, 0, c.args)
	return token
}

// writeOnce applies a write with a new token.
func (r *retries) writeOnce(n *node) {
	if !n.machine.HasLevel(fsm.LevelOnce) {
		return
	}
	inner, c := n.clientItem()
	token := n.newToken(c)
	item := token.AppendItem(nil, 0, n.oneIn(2), inner)
	_, valid := fsm.ParseToken(token[:])
	n.record(topicCalls, "token", token.Slot(), valid, fsm.RepliesDiffer(c.spec))
	n.proposeAll(item)
	r.recent = remember(r.recent, tokenWrite{n.tag, token, item})
}

// retry sends a recent write again. owner returns the node for the world's current tag.
func (r *retries) retry(w *world, owner func() *node) {
	if len(r.recent) == 0 {
		return
	}
	write := pick(w.dice, r.recent)
	w.tag = write.tag
	n := owner()
	out := n.newSink()
	answered := n.machine.Recall(&write.token, out)
	n.record(topicReplies, "recalled", answered, out.String())
	n.proposeAll(write.item)
}
