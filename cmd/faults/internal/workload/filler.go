package workload

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Filler sets a few keys again and again, so that the log grows. It checks nothing.
type Filler struct {
	Clients int
	Bytes   int           // the size of a value
	Pause   time.Duration // the longest pause between two writes of a client
	Keys    int           // how many extra keys to store before the faults, so that a snapshot takes longer
	Feed    *Feed         // the clients wait while its consumer is far behind; may be nil

	written atomic.Int64
}

// Prepare implements Workload.
func (f *Filler) Prepare(l *Load) error {
	if f.Keys == 0 {
		return nil
	}
	_, err := l.cluster.Ask("EVAL", "for i=1,"+strconv.Itoa(f.Keys)+" do redis.call('SET','ballast:'..i,i) end", "0")
	return err
}

// Start implements Workload.
func (f *Filler) Start(l *Load) {
	value := strings.Repeat("x", f.Bytes)
	for range f.Clients {
		c := l.newClient("filler")
		l.spawn(func() { f.fill(c, value) })
	}
}

func (f *Filler) fill(c *worker, value string) {
	for ; c.runs(); c.seq++ {
		c.rest(f.Pause)
		if c.conn == nil {
			c.conn = c.connect(c.anyNode())
		}
		if c.conn == nil || !f.Feed.admit(len(value)) {
			c.rest(10 * time.Millisecond)
			continue
		}
		c.conn.SetDeadline(time.Now().Add(2 * time.Second))
		_, err := c.conn.Do("SET", "filled:"+strconv.Itoa(c.seq%4)+"{"+testbed.BusyTag(c.id)+"}", value)
		if err == nil {
			c.succeeded()
			f.written.Add(int64(len(value)))
		}
		if err != nil || c.seq%50 == 0 {
			c.close(&c.conn)
		}
	}
	c.close(&c.conn)
}

// Check implements Workload.
func (*Filler) Check(*Load) error { return nil }

// String implements Workload.
func (f *Filler) String() string { return fmt.Sprintf("%d MiB of filler", f.written.Load()>>20) }
