package workload

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Registers reads and writes strings and hashes, many of which expire, and values that only grow. Its clients send one command at a time.
// The replies are checked as part of the history.
type Registers struct {
	writers []*worker
}

const (
	registerClients = 8
	lateReaders     = 12 // see readLate
)

// Prepare implements Workload.
func (*Registers) Prepare(*Load) error { return nil }

// Start implements Workload.
func (r *Registers) Start(l *Load) {
	for range registerClients {
		c := l.newHistoryClient("registers")
		r.writers = append(r.writers, c)
		l.spawn(func() { c.run((*worker).draw, 3*time.Millisecond) })
	}
	for i := range lateReaders {
		c := l.newHistoryClient("late reads")
		c.late = true
		l.spawn(func() { c.readLate(c.nodes[i%len(c.nodes)]) })
	}
}

// Check implements Workload.
func (*Registers) Check(*Load) error { return nil }

// Answered returns the number of successful commands so far, excluding those of read-only clients.
func (r *Registers) Answered() (sum int) {
	for _, c := range r.writers {
		sum += int(c.acknowledged.Load())
	}
	return sum
}

// String implements Workload.
func (r *Registers) String() string { return fmt.Sprintf("%d commands on registers", r.Answered()) }

// readLate sends reads to one node at intervals, and waits a long time for the answers. A node that is suspended finds such a read when it
// resumes. The read was sent after everything that the node knows about, so the node must not answer it from its outdated state.
func (c *worker) readLate(n *testbed.Node) {
	for ; c.runs(); c.seq++ {
		pause := 40 * time.Millisecond // usually short, to send a command while two nodes believe that they lead
		if c.rnd.IntN(8) == 0 {
			pause = 2 * time.Second // long, so that the next command is sent while the node is suspended
		}
		c.sleep(time.Duration(c.rnd.Int64N(int64(pause))))
		if c.conn == nil {
			c.conn = c.connect(n)
			continue
		}
		kinds := append(growingKinds(), "text", "hash")
		kind := kinds[c.rnd.IntN(len(kinds))]
		words := readOf(kind, c.key(kind, c.rnd.IntN(4)))
		if c.load.hasIndexes && c.rnd.IntN(6) == 0 {
			words = c.drawSearch()
		}
		c.do(words)
	}
	c.close(&c.conn)
}
