package machine

import "github.com/redraftdb/redraft/fsm/reply"

// A SlotRefuser is a reply.Sink that can distinguish a refusal from any reply. The machine refuses a command if it does not own the slot of
// one of the keys, or if the command writes and the slot is frozen. A refused command has had no effect, and may be sent to the owner.
type SlotRefuser interface {
	// RefuseSlot is called in place of the whole reply to an item, or to a command that was blocked.
	RefuseSlot()
}

// RefuseSlot answers a command that is refused.
func RefuseSlot(out reply.Sink) {
	if r, ok := out.(SlotRefuser); ok {
		r.RefuseSlot()
		return
	}
	out.Error(ErrSlotRefused)
}

// A Keeper is a sink that stores a reply in the replicated state, and passes it on to the client. The reply must then be the same on
// all nodes, and all nodes must write it.
type Keeper interface {
	reply.Sink
	// Client returns the sink to which the reply is passed on.
	Client() reply.Sink
}

// A Tap is a sink that records a reply for this node only, and passes it on.
type Tap interface {
	reply.Sink
	// Next returns the sink to which the reply is passed on.
	Next() reply.Sink
}

// ClientOf returns the client's sink for what is written to out. It is reply.Discard on a node where nobody waits for the reply.
func ClientOf(out reply.Sink) reply.Sink {
	if k, ok := out.(Keeper); ok {
		out = k.Client()
	}
	if t, ok := out.(Tap); ok {
		out = t.Next()
	}
	return out
}

// A fallbackSink is a client's sink on a follower that has forwarded the item. Its reply is used only if the leader's answer is lost.
type fallbackSink interface{ IsFallback() }

// IsReportedHere reports whether the command whose reply goes to out belongs in this node's statistics and logs. That is true on at most
// one node.
func IsReportedHere(out reply.Sink) bool {
	client := ClientOf(out)
	_, fallback := client.(fallbackSink)
	return client != reply.Discard && !fallback
}
