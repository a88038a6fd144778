package workload

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// worker is a client. One goroutine at a time uses it, except for the fields that are atomic.
type worker struct {
	id    int
	role  string
	load  *Load
	rnd   *rand.Rand
	nodes []*testbed.Node

	late            bool // see readLate
	conn, spareConn *levelConn
	left            int // commands left until the client switches to the spare connection
	seq             int

	acknowledged atomic.Int64 // successful requests
	progressed   atomic.Bool  // see Load.AwaitProgress
	ended        atomic.Bool  // the client has stopped early, or is otherwise not expected to make progress
}

// levelConn is a connection with a random consistency level for its reads.
type levelConn struct {
	*node.Client
	number    int    // numbered across the whole run
	node      string // the node's ID
	redirects bool   // the node is in cluster mode
	level     string
	peer      peer
}

// runs reports whether the client should keep running.
func (c *worker) runs() bool { return c.load.running.Err() == nil }

// rest pauses for a random time of up to limit, multiplied by the pace. It returns early at the end of the run.
func (c *worker) rest(limit time.Duration) {
	limit = min(limit*time.Duration(c.load.Pace), progressTimeout/3) // a longer pause would look like a lack of progress
	c.sleep(time.Duration(c.rnd.Int64N(int64(limit))))
}

// sleep pauses for a time, or until the end of the run.
func (c *worker) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-c.load.running.Done():
	}
}

// count counts a request as successful if it was acknowledged.
func (c *worker) count(result history.Outcome) {
	if result == history.Acknowledged {
		c.succeeded()
	}
}

func (c *worker) succeeded() {
	c.acknowledged.Add(1)
	c.progressed.Store(true)
}

func (c *worker) anyNode() *testbed.Node { return c.nodes[c.rnd.IntN(len(c.nodes))] }

// run sends the commands that draw returns, one after the other, until the load stops. It rests for up to pause between them.
//
// The client keeps a spare connection to a random node, and switches to it after a failure, or after a while. Because the connection is
// already open, the client can send a command to a node that has since been suspended. When that node resumes, it must not answer the
// command from its outdated state.
func (c *worker) run(draw func(*worker) []string, pause time.Duration) {
	for ; c.runs(); c.seq++ {
		c.left--
		if c.left <= 0 || c.conn == nil {
			c.switchConn()
		}
		if c.conn == nil {
			c.rest(10 * time.Millisecond)
			continue
		}
		took := c.do(draw(c))
		if took < 50*time.Millisecond { // a slow command has already served as a pause
			c.rest(pause)
		}
	}
	c.close(&c.conn)
	c.close(&c.spareConn)
}

// switchConn switches to the spare connection, and keeps the current connection as the spare. Sometimes it opens a new spare instead, which
// may have another node and consistency level. It also reopens a connection that was closed.
func (c *worker) switchConn() {
	c.conn, c.spareConn = c.spareConn, c.conn
	c.left = 20 + c.rnd.IntN(100)
	if c.rnd.IntN(3) == 0 {
		c.close(&c.spareConn)
	}
	for _, conn := range []**levelConn{&c.conn, &c.spareConn} {
		if *conn == nil {
			*conn = c.connect(c.anyNode())
		}
	}
}

// nextTimeout returns the timeout for this client's next answer.
func (c *worker) nextTimeout() time.Duration {
	if c.late {
		return 6 * time.Second
	}
	return time.Duration(300+c.rnd.IntN(1500)) * time.Millisecond
}

// connect opens a connection. It returns nil if that fails.
func (c *worker) connect(n *testbed.Node) *levelConn {
	levels := []string{"linearizable", "linearizable", "linearizable-strict", "linearizable-strict", "session", "session",
		"bounded:150", "stale"}
	if c.late {
		levels = levels[:4]
	}
	return c.connectAt(n, levels...)
}

// connectAt is like connect, but picks one of the given consistency levels.
func (c *worker) connectAt(n *testbed.Node, levels ...string) *levelConn {
	conn, err := n.Connect(c.nextTimeout())
	if err != nil {
		return nil
	}
	level := levels[c.rnd.IntN(len(levels))]
	if _, err := conn.Do("RAFT", "CONSISTENCY", level); err != nil {
		conn.Close()
		return nil
	}
	return &levelConn{Client: conn, number: c.load.History.Connection(), node: n.ID, redirects: n.Redirects, level: level,
		peer: peer{n, time.Now()}}
}

func (c *worker) close(conn **levelConn) {
	if *conn != nil {
		(*conn).Close()
		*conn = nil
	}
}

// do sends a command, records the event, and returns how long it took.
func (c *worker) do(words []string) time.Duration {
	e := &history.Event{Client: c.id, Conn: c.conn.number, Node: c.conn.node, Level: c.conn.level, Words: words}
	c.conn.SetDeadline(time.Now().Add(c.nextTimeout()))
	e.Called = c.load.now()
	answer, err := c.send(spellOut(words))
	returned := c.load.now()
	complete(e, answer, err, returned)
	c.load.History.Add(e)
	c.load.uncertain.note(e)
	c.count(e.Outcome)
	if connBroken(err) {
		c.close(&c.conn)
	}
	to := c.redirection(err)
	switch {
	case to != nil && c.late: // a late reader stays with its node
		c.progressed.Store(true)
	case to != nil:
		c.close(&c.conn)
		c.conn = c.connect(to)
	case e.Outcome == history.NotApplied: // usually because an election is in progress
		c.rest(20 * time.Millisecond)
		if c.rnd.IntN(4) == 0 {
			c.left = 0
		}
	}
	return returned - e.Called
}

// redirection returns the node to which an error sends the client, or nil.
func (c *worker) redirection(err error) *testbed.Node {
	reply, _ := errors.AsType[node.ErrorReply](err)
	words := strings.Fields(string(reply))
	if len(words) != 3 || words[0] != "MOVED" {
		return nil
	}
	if at := slices.IndexFunc(c.nodes, func(n *testbed.Node) bool { return n.Announced == words[2] }); at >= 0 {
		return c.nodes[at]
	}
	return nil
}

// longTimeout is the timeout of askAny.
const longTimeout = 4 * time.Second

// askAny sends commands to a random node on a new connection, and returns the answer to the last one.
func (c *worker) askAny(commands ...[]string) (answer any, err error) {
	conn := c.connect(c.anyNode())
	if conn == nil {
		return nil, errNotSent
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(longTimeout))
	if len(commands) > 1 { // send the first command alone: if it is rejected, the others must not run
		if _, err := conn.Do(commands[0]...); err != nil {
			return nil, errNotSent
		}
		commands = commands[1:]
	}
	err = conn.Send(commands...)
	for i := 0; i < len(commands) && outcome(err) != history.Unknown; i++ {
		answer, err = conn.Receive()
	}
	c.count(outcome(err))
	return answer, err
}
