package machinetest

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// WaitingClient is a client of a Log that runs blocking commands.
type WaitingClient struct {
	Log     *Log
	Origin  logitem.Origin
	Current *fsm.Waiter
	Out     *reply.Recorder
	Woken   int
}

// NewClient returns a client with the session number n.
func (l *Log) NewClient(n uint64) *WaitingClient {
	return &WaitingClient{Log: l, Origin: logitem.Origin{Node: "n1", Incarnation: 7, Session: n}}
}

// Start registers the client as a Waiter, and returns the item of a blocking command.
func (c *WaitingClient) Start(words ...string) []byte {
	c.Origin.Request++
	c.Out, c.Woken = new(reply.Recorder), 0
	c.Current = &fsm.Waiter{Origin: c.Origin, Out: c.Out, Wake: func() { c.Woken++ }}
	c.Log.M.Await(c.Current)
	return fsm.Blocking(c.Origin, c.Log.DB, Args(words))
}

// Ask applies a blocking command. The client may be blocked afterwards.
func (c *WaitingClient) Ask(words ...string) {
	c.Log.T.Helper()
	item := c.Start(words...)
	if err := c.Log.M.CheckItem(item); err != nil {
		c.Log.T.Fatal(err)
	}
	c.Log.Apply(nil, item)
	c.Log.M.Sent(c.Current, c.Log.Index)
}

// LostReply is the argument of WaitingClient.Want for a client that has stopped waiting without a reply.
const LostReply = "lost"

// Want fails the test unless the client has received exactly the given answer. An empty answer means that the client must still be blocked.
func (c *WaitingClient) Want(answer string) {
	c.Log.T.Helper()
	if c.Current.Lost != (answer == LostReply) {
		c.Log.T.Fatalf("client %d: Lost is %v, want %q", c.Origin.Session, c.Current.Lost, answer)
	}
	if answer == LostReply {
		if c.Woken != 1 || c.Out.String() != "" {
			c.Log.T.Fatalf("client %d: Wake was called %d times, and the reply is %q", c.Origin.Session, c.Woken, c.Out)
		}
		return
	}
	if got := c.Out.String(); got != answer || !c.Out.Complete() {
		c.Log.T.Fatalf("client %d: got reply %q, want %q", c.Origin.Session, got, answer)
	}
	if answered := answer != ""; answered != (c.Woken == 1) || c.Woken > 1 {
		c.Log.T.Fatalf("client %d: Wake was called %d times", c.Origin.Session, c.Woken)
	}
}

// Follow runs a blocking XREAD on this machine. woken counts the replies.
func (l *Log) Follow(out reply.Sink, words ...string) (t *fsm.Tail, woken *int) {
	l.T.Helper()
	args := Args(words)
	spec, _ := l.Commands().Lookup(args)
	woken = new(int)
	t = &fsm.Tail{Call: fsm.Call{Spec: spec, DB: l.DB, Args: args, Out: out}, Wake: func() { *woken++ }}
	if _, waits := l.M.Follow(t, 0, 1); !waits {
		*woken++
	}
	return t, woken
}
