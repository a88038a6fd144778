// Package retry provides clients that retry INCR and LPUSH until they get a reply, and checks how often each write was applied.
//
// A client with tokens sends its writes with RAFT ONCE, so each write must be applied exactly once. A client without tokens is the control:
// its duplicated writes show that the run retried writes that had already been applied.
package retry

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// finishTimeout limits how long Client.finish may take, once the faults are over.
const finishTimeout = time.Minute

// lastRepetitions is the number of answered writes that finish sends again.
const lastRepetitions = 20

// Client sends one write at a time. Clients with tokens share one set of keys, and clients without tokens share another.
type Client struct {
	ID        int // unique in a run
	Tokens    bool
	Tags      []string // hash tags; there is a counter and a list for each
	Nodes     []string // addresses
	Dial      node.Dialer
	Rand      *rand.Rand
	Transient func(error) bool // reports whether a command must be retried after an error
	Pace      int              // multiplies the pauses; at least 1
	Answered  func()           // is called for each reply

	conn        *node.Client
	writes      []write
	repetitions int   // how often a write was retried
	violation   error // once set, the client stops
}

// write is an INCR, or an LPUSH of its id.
type write struct {
	id    string // also its token
	key   string
	push  bool
	sent  bool
	reply int64 // 0 until there is one
}

// Run writes until ctx is done. The last write may be left without a reply.
func (c *Client) Run(ctx context.Context) {
	defer c.leaveNode()
	for ctx.Err() == nil && c.violation == nil {
		c.writes = append(c.writes, c.draw())
		err := c.repeat(ctx, &c.writes[len(c.writes)-1])
		if err == nil && c.Tokens && c.Rand.IntN(10) == 0 {
			_ = c.repeat(ctx, c.earlier()) // ignore the error: it means that ctx is done or c.violation is set, so the loop ends
		}
		time.Sleep(c.upTo(20*time.Millisecond) * time.Duration(c.Pace))
	}
}

// finish gets the reply to the last write, after Run has returned and the faults are over. With tokens, it also resends some earlier
// writes. It returns an error if the client has ever received a wrong reply, or gets no reply now.
func (c *Client) finish() error {
	defer c.leaveNode()
	if c.violation != nil || len(c.writes) == 0 {
		return c.violation
	}
	ctx, cancel := context.WithTimeout(context.Background(), finishTimeout)
	defer cancel()
	var err error
	if last := &c.writes[len(c.writes)-1]; last.reply == 0 {
		err = c.repeat(ctx, last)
	}
	for i := 0; c.Tokens && err == nil && i < lastRepetitions; i++ {
		err = c.repeat(ctx, c.earlier())
	}
	return err
}

func (c *Client) draw() write {
	w := write{id: fmt.Sprintf("%d.%d", c.ID, len(c.writes)), push: c.Rand.IntN(2) == 0}
	group, kind := "control", "counter"
	if c.Tokens {
		group = "once"
	}
	if w.push {
		kind = "list"
	}
	w.key = group + ":" + kind + "{" + c.Tags[c.Rand.IntN(len(c.Tags))] + "}"
	return w
}

// earlier returns one of the client's earlier writes, chosen at random.
func (c *Client) earlier() *write { return &c.writes[c.Rand.IntN(len(c.writes))] }

// repeat sends a write to random nodes until it gets a reply, or ctx is done. If the reply is wrong, it returns an error and also stores
// that error in c.violation.
func (c *Client) repeat(ctx context.Context, w *write) error {
	for {
		answer, err := c.attempt(w)
		if err == nil || !c.Transient(err) {
			c.Answered()
			c.violation = w.recordReply(answer, err)
			return c.violation
		}
		c.leaveNode()
		if ctx.Err() != nil {
			return fmt.Errorf("%s: write %s gets no reply: %w", w.key, w.id, err)
		}
		time.Sleep(c.upTo(10*time.Millisecond) * time.Duration(c.Pace))
	}
}

// recordReply stores the reply to a write, and returns an error if the reply is wrong.
func (w *write) recordReply(answer any, err error) error {
	reply, _ := answer.(int64)
	switch {
	case reply <= 0:
		return errors.Join(fmt.Errorf("%s: write %s got the reply %v", w.key, w.id, answer), err)
	case w.reply != 0 && w.reply != reply:
		return fmt.Errorf("%s: write %s got the reply %d, and later %d", w.key, w.id, w.reply, reply)
	}
	w.reply = reply
	return nil
}

func (c *Client) attempt(w *write) (answer any, err error) {
	if c.conn == nil {
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		c.conn, err = c.Dial.Dial(ctx, c.Nodes[c.Rand.IntN(len(c.Nodes))])
		if err != nil {
			return nil, err
		}
	}
	words := []string{"INCR", w.key}
	if w.push {
		words = []string{"LPUSH", w.key, w.id}
	}
	if c.Tokens {
		words = append([]string{"RAFT", "ONCE", w.id}, words...)
	}
	timeout := 20*time.Millisecond + c.upTo(480*time.Millisecond)
	if c.Rand.IntN(10) == 0 {
		timeout = c.upTo(5 * time.Millisecond) // so that the retry overlaps a write in flight
	}
	c.conn.SetDeadline(time.Now().Add(timeout))
	if err := c.conn.Send(words); err != nil {
		return nil, err
	}
	if w.sent {
		c.repetitions++
	}
	w.sent = true
	return c.conn.Receive()
}

func (c *Client) leaveNode() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *Client) upTo(limit time.Duration) time.Duration {
	return time.Duration(c.Rand.Int64N(int64(limit)))
}
