package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// workers is how many clients read and write at the same time. In addition there are lateReaders on the nodes and, where logs are
// to grow, smallWriters.
const (
	workers      = 8
	lateReaders  = 12
	smallWriters = 4 // see fill
)

// ttls are the times to live that clients give keys.
var ttls = []int{150, 400, 900, 2000} // ms

// ttlMost is the longest of them.
const ttlMost = 2 * time.Second

// worker sends commands to a node, one after the other. It has a spare connection to another node, and switches to it when
// something fails, or after a while. That node may be suspended. When it resumes, it finds a command that is newer than
// everything it knows.
type worker struct {
	id    int
	rnd   *rand.Rand
	nodes []string // addresses
	dial  node.Dialer
	h     *history.History
	end   *atomic.Bool

	announced map[string]string // the address of each node, by the one that redirections name

	late            bool // see readLate
	noExpiry        bool // it gives no key a time to live
	tagged          bool // its keys have hash tags; see busyTag
	searches        bool // the cluster has indexes
	conn, spareConn *levelConn
	left            int // commands until it switches to the spare connection
	seq             int
}

// levelConn is a connection with a random consistency level for its reads.
type levelConn struct {
	*node.Client
	number int // over the whole run
	addr   string
	level  string
}

// run sends the commands that draw returns until the end. Between two of them it waits for up to pause.
func (c *worker) run(draw func(*worker) []string, pause time.Duration) {
	for ; !c.end.Load(); c.seq++ {
		if c.left--; c.left <= 0 || c.conn == nil {
			c.switchConn()
		}
		if c.conn == nil {
			time.Sleep(5 * time.Millisecond)
			continue
		}
		took := c.do(draw(c))
		if took < 50*time.Millisecond { // or it has waited enough
			time.Sleep(time.Duration(c.rnd.Int64N(int64(pause))))
		}
	}
	c.close(&c.conn)
	c.close(&c.spareConn)
}

// switchConn switches to the spare connection, and makes sure that there is a new spare one, sometimes with another
// consistency level.
func (c *worker) switchConn() {
	c.conn, c.spareConn = c.spareConn, c.conn
	c.left = 20 + c.rnd.IntN(100)
	if c.rnd.IntN(3) == 0 {
		c.close(&c.spareConn)
	}
	for _, conn := range []**levelConn{&c.conn, &c.spareConn} {
		if *conn == nil {
			*conn = c.connect(c.nodes[c.rnd.IntN(len(c.nodes))])
		}
	}
}

// readLate sends commands to one node at intervals, and waits long for the answers. If the node is suspended, it finds the
// command when it resumes, and the command is newer than everything the node knows.
func (c *worker) readLate(addr string) {
	for ; !c.end.Load(); c.seq++ {
		pause := 40 * time.Millisecond // short in most cases, to send one while two nodes believe that they lead
		if c.rnd.IntN(8) == 0 {
			pause = 2 * time.Second // long, so that the next command is sent while the node is suspended
		}
		time.Sleep(time.Duration(c.rnd.Int64N(int64(pause))))
		if c.conn == nil {
			c.conn = c.connect(addr)
			continue
		}
		slot := c.rnd.IntN(4)
		one := [][]string{
			{"GET", c.key("log", slot)}, {"GET", c.key("count", slot)}, {"HGET", c.key("hcount", slot), "n"},
			{"GET", c.key("text", slot)}, {"HGETALL", c.key("hash", slot)},
		}
		if c.searches {
			one = append(one, c.drawSearch())
		}
		c.do(one[c.rnd.IntN(len(one))])
	}
	c.close(&c.conn)
}

// patience returns the timeout for this client's next answer.
func (c *worker) patience() time.Duration {
	if c.late {
		return 6 * time.Second
	}
	return time.Duration(300+c.rnd.IntN(1500)) * time.Millisecond
}

// connect opens a connection. It returns nil if that fails.
func (c *worker) connect(addr string) *levelConn {
	ctx, cancel := context.WithTimeout(context.Background(), c.patience())
	defer cancel()
	conn, err := c.dial.Dial(ctx, addr)
	if err != nil {
		return nil
	}
	levels := []string{"linearizable", "linearizable", "linearizable-strict", "linearizable-strict", "session", "session",
		"bounded:150", "stale"}
	if c.late {
		levels = levels[:4]
	}
	level := levels[c.rnd.IntN(len(levels))]
	if _, err := conn.Do("RAFT", "CONSISTENCY", level); err != nil {
		conn.Close()
		return nil
	}
	return &levelConn{Client: conn, number: c.h.Connection(), addr: addr, level: level}
}

func (c *worker) close(conn **levelConn) {
	if *conn != nil {
		(*conn).Close()
		*conn = nil
	}
}

// do sends a command, records the event, and returns how long it took.
func (c *worker) do(words []string) time.Duration {
	e := &history.Event{Client: c.id, Conn: c.conn.number, Node: c.conn.addr, Level: c.conn.level, Words: words}
	c.conn.SetDeadline(time.Now().Add(c.patience()))
	e.Called = time.Since(c.h.Began)
	answer, err := c.send(spellOut(words))
	returned := time.Since(c.h.Began)
	complete(e, answer, err, returned)
	c.h.Add(e)
	var refusal node.ErrorReply
	if err != nil && !errors.As(err, &refusal) {
		c.close(&c.conn)
	}
	if addr := c.redirection(string(refusal)); addr != "" && !c.late {
		c.close(&c.conn)
		c.conn = c.connect(addr)
	} else if e.Outcome == history.NotApplied {
		time.Sleep(time.Duration(1+c.rnd.IntN(20)) * time.Millisecond) // an election is in progress
		if c.rnd.IntN(4) == 0 {
			c.left = 0
		}
	}
	return returned - e.Called
}

// complete stores the result of a command in its event.
func complete(e *history.Event, answer any, err error, returned time.Duration) {
	if e.Outcome = outcome(err); e.Outcome != history.Unknown {
		e.Returned = returned
	}
	e.Answer = history.AnswerText(e.Verb(), answer, err)
	if lacksIndex(e) {
		e.Outcome = history.NotApplied
	}
}

// redirection returns the address of the node to which an error reply sends the client, or an empty string.
func (c *worker) redirection(reply string) string {
	if words := strings.Fields(reply); len(words) == 3 && words[0] == "MOVED" {
		return c.announced[words[2]]
	}
	return ""
}

// outcome returns whether a command was applied, as far as its answer tells. An error that is not one of the cluster's own is an
// answer like any other: the model knows which ones are correct.
func outcome(err error) history.Outcome {
	var refusal node.ErrorReply
	if err != nil && !errors.As(err, &refusal) {
		return history.Unknown
	}
	if strings.HasPrefix(string(refusal), "ERR the command needs more work") {
		return history.NotApplied
	}
	switch code, _, _ := strings.Cut(string(refusal), " "); code {
	case "CLUSTERDOWN", "TRYAGAIN", "LOADING", "MISCONF", "MOVED", "CROSSSLOT", "EXECABORT", "NOTAPPLIED":
		return history.NotApplied
	case "UNCERTAIN":
		return history.Unknown
	}
	return history.Acknowledged
}

// draw returns a random command.
func (c *worker) draw() []string {
	slot := c.rnd.IntN(4)
	strong := c.conn.level[0] == 'l'
	if c.rnd.IntN(100) < 30 || !strong && c.rnd.IntN(100) < 60 {
		return c.grow(slot)
	}
	return c.textOrHash(slot)
}

// textOrHash returns a random command on one of the keys that Porcupine checks.
func (c *worker) textOrHash(slot int) []string {
	for {
		words := c.text(c.key("text", slot))
		if c.rnd.IntN(3) == 0 {
			words = c.hash(c.key("hash", slot))
		}
		if !c.noExpiry || words[0] != "PEXPIRE" && !slices.Contains(words, "PX") {
			return words
		}
	}
}

// key returns the key that a slot currently stands for. A key is in use for a few seconds, some keys
// for longer. Events with an unknown outcome make a history hard to check, so there must be few of
// them for each key.
func (c *worker) key(kind string, slot int) string {
	life := time.Duration(2+4*slot) * time.Second
	key := fmt.Sprintf("%s:%d:%d", kind, slot, time.Since(c.h.Began)/life)
	if c.tagged {
		key += "{" + busyTag(2*slot+len(kind)) + "}"
	}
	return key
}

// token returns a unique text, which ends with a semicolon.
func (c *worker) token() string { return fmt.Sprintf("%d.%d;", c.id, c.seq) }

func (c *worker) ttl() string { return strconv.Itoa(ttls[c.rnd.IntN(len(ttls))]) }

// grow returns a random command on a value that only ever grows.
func (c *worker) grow(slot int) []string {
	one := [][]string{
		{"APPEND", c.key("log", slot), c.token()},
		{"APPEND", c.key("log", slot), c.token()},
		{"GET", c.key("log", slot)},
		{"GET", c.key("log", slot)},
		{"INCR", c.key("count", slot)},
		{"GET", c.key("count", slot)},
		{"HINCRBY", c.key("hcount", slot), "n", "1"},
		{"HGET", c.key("hcount", slot), "n"},
	}
	return one[c.rnd.IntN(len(one))]
}

// text returns a random command on a string.
func (c *worker) text(key string) []string {
	number := strconv.Itoa(c.id*1_000_000 + c.seq)
	one := [][]string{
		{"GET", key}, {"GET", key}, {"GET", key}, {"GET", key}, {"GET", key},
		{"SET", key, number}, {"SET", key, number},
		{"SET", key, c.token()},
		{"SET", key, number, "PX", c.ttl()}, {"SET", key, number, "PX", c.ttl()},
		{"SET", key, number, "KEEPTTL"},
		{"INCR", key}, {"INCR", key},
		{"APPEND", key, c.token()},
		{"DEL", key},
		{"GETEX", key, "PX", c.ttl()},
		{"GETEX", key, "PERSIST"},
		{"PEXPIRE", key, c.ttl()},
		{"PTTL", key},
	}
	return one[c.rnd.IntN(len(one))]
}

// hash returns a random command on a hash.
func (c *worker) hash(key string) []string {
	field := string(rune('a' + c.rnd.IntN(3)))
	number := strconv.Itoa(c.id*1_000_000 + c.seq)
	one := [][]string{
		{"HGET", key, field}, {"HGET", key, field},
		{"HGETALL", key}, {"HGETALL", key}, {"HLEN", key},
		{"HSET", key, field, number}, {"HSET", key, field, number}, {"HSET", key, field, c.token()},
		{"HDEL", key, field},
		{"HINCRBY", key, field, "1"},
		{"DEL", key},
		{"PEXPIRE", key, c.ttl()}, {"PEXPIRE", key, c.ttl()},
		{"PERSIST", key},
		{"PTTL", key},
	}
	return one[c.rnd.IntN(len(one))]
}

// fill sets a few keys to a value repeatedly until the end, so that the log grows. Each write waits until admit allows its size.
func fill(dial node.Dialer, nodes []string, end *atomic.Bool, admit func(bytes int) bool, name, value string, pause time.Duration) {
	for i := 0; !end.Load(); i++ {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		conn, err := dial.Dial(ctx, nodes[i%len(nodes)])
		cancel()
		if err != nil {
			time.Sleep(5 * time.Millisecond)
			continue
		}
		for n := 0; err == nil && n < 50 && !end.Load(); n++ {
			if !admit(len(value)) {
				time.Sleep(10 * time.Millisecond)
				continue
			}
			conn.SetDeadline(time.Now().Add(2 * time.Second))
			_, err = conn.Do("SET", name+":"+strconv.Itoa(n%4), value)
			time.Sleep(pause)
		}
		conn.Close()
	}
}
