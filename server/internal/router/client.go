package router

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/deadline"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/tracking"
)

// Conn is the connection on which a client's commands arrive: either the client's own connection, or the stream of a node that relays them.
// Only HandOff and Wake may be called concurrently with the client's goroutine.
type Conn interface {
	// HandOff is called before the client's goroutine waits.
	HandOff()
	// Wake is called when a request that Request.Start left in flight may be ready. It must not block.
	Wake()
	// Flush sends the pending replies.
	Flush()
	// HangUp sends the pending replies, and closes the connection. Later replies are discarded.
	HangUp()
	// Closed reports whether this node has closed the connection.
	Closed() bool
	// Arrivals returns a channel that receives a value when HasLeft may have become true. It may be nil.
	Arrivals() <-chan struct{}
	// HasLeft reports whether the client has disconnected.
	HasLeft() bool
	// HasGivenUp reports whether the client no longer wants a delayed write. overdue is set if the write has waited longer than an election
	// takes.
	HasGivenUp(overdue bool) bool
	// SetWaiting is called when the client starts or stops waiting in Client.Wait.
	SetWaiting(waits bool)
	// Denied records that the user may not run a command.
	Denied(e *commands.Info, args [][]byte, v acl.Decision)
	// Redirection returns the error that redirects a blocking command whose slot has moved, or "".
	Redirection(e *commands.Info, args [][]byte) string
}

// Options are a client's settings that change how its commands run. They may change only between requests.
type Options struct {
	Level     consistency.Level // RAFT CONSISTENCY
	Led       bool              // this node has been the leader at some point since the client connected; see ReadLevel
	NoTouch   bool              // CLIENT NO-TOUCH
	Imports   bool              // CLIENT IMPORT-SOURCE
	Clustered bool              // the client is in cluster mode: the node has cluster-enabled, and the client did not connect to plain-port
	ReadOnly  bool              // READONLY, in cluster mode
	Redirects bool              // CLIENT CAPA redirect

	MarksScriptErrors bool // the client is another node; see relay.Header.MarksScriptErrors
}

// A Client is the state that the requests of one connection share. One goroutine at a time owns it. Other goroutines may only use
// Deadline.Cancel, Outbox, Blocked, Wake, WatchedKeys and WatchedKeyChanged.
type Client struct {
	// OnTransactionRead, if not nil, is called under the machine's lock when a transaction without writes runs in a copy on this node,
	// outside the log.
	OnTransactionRead func()

	ID       uint64
	Addr     string
	Options  Options
	Rights   Rights
	Tracks   *tracking.Client  // nil unless CLIENT TRACKING is on
	Out      *output.Buffer    // replies that have not been sent
	Outbox   *push.Outbox      // messages that have not been sent
	Deadline *deadline.Context // context for requests to the cluster
	Delays   Delays
	Input    InputWatcher                   // nil if nobody needs to know when the client's next commands arrive
	Waited   time.Duration                  // total time that does not count as execution time of commands
	Blocked  atomic.Pointer[groups.Blocked] // what the client waits for, or nil

	router  *Router
	node    *core.Node
	conn    Conn
	created time.Time
	serial  uint64                  // number of the last proposal, blocking command or upload
	written []ownWrite              // one for each group to which the client has written
	since   groups.Moment           // the current reads must see everything that was acknowledged before this moment
	refusal errs.Failure            // an earlier error that later writes of the pipeline get too; see repeats.go
	gone    func(overdue bool) bool // the method value of isGone, allocated once
	pushes  pushState
	watch   watchState
	relays  relayState
	pops    *Request // reused by blockingWrite; nil until needed

	suspended atomic.Bool // a request is in flight, and no goroutine waits for it
}

// NewClient returns the Client of a new connection. Its owner must call Close when it is done.
func (r *Router) NewClient(id uint64, addr string, conn Conn, out *output.Buffer, outbox *push.Outbox) *Client {
	c := &Client{ID: id, Addr: addr, Out: out, Outbox: outbox, Deadline: deadline.New(conn.HandOff), router: r, node: r.node, conn: conn}
	c.created = time.Now()
	c.Delays.client = c
	c.gone = c.isGone
	c.Deadline.OnExpiry(c.Wake)
	return c
}

// Close releases everything that the client holds in local machines and on other nodes.
func (c *Client) Close() {
	c.Unwatch()
	c.Untrack()
}

// Begin starts a request to the cluster, and returns its context, which expires after request-timeout. The caller calls Deadline.End
// afterwards.
func (c *Client) Begin() context.Context { return c.Deadline.Begin(c.node.Settings.RequestTimeout()) }

// Untimed calls wait, and excludes its duration from the execution time of the current command.
func (c *Client) Untimed(wait func() string) string {
	started, waited := time.Now(), c.Waited
	problem := wait()
	c.Waited = waited + time.Since(started)
	return problem
}

// newOutput returns an empty buffer with the client's protocol and output limit.
func (c *Client) newOutput() *output.Buffer { return c.Out.NewAlike() }

func (c *Client) nextSerial() uint64 {
	c.serial++
	return c.serial
}

// Propose proposes internal items to a copy that the caller has entered, regardless of replica-writes. It returns one call per item, with
// the item's result.
func (c *Client) Propose(g *groups.Copy, items ...[]byte) []Call {
	r := Request{client: c, rules: rules{in: g}}
	for _, item := range items {
		r.Add(itemCall(nil, nil, item))
	}
	return r.do()
}

// TryPropose proposes one item like Propose, but does not wait for a leader and does not retry. The call's Failure is set unless the item
// was applied.
func (c *Client) TryPropose(g *groups.Copy, item []byte) *Call {
	return c.do(rules{in: g, noRetry: true}, itemCall(nil, nil, item))
}

// RunTask runs a command's Task in the group that owns the given slot of database db, and returns the reply.
func (c *Client) RunTask(e *commands.Info, db, slot int, args [][]byte) []byte {
	if db != 0 {
		slot = command.NoSlot
	}
	return c.do(rules{}, taskCall(e, db, slot, args, c.router.tasks[e])).Reply
}

// do runs a request of one call, and returns the call with its result.
func (c *Client) do(how rules, call Call) *Call {
	r := Request{client: c, rules: how}
	r.Add(call)
	return &r.do()[0]
}
