package server

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/resp"
)

// sinkConn is a connection that discards what is written to it.
type sinkConn struct {
	net.Conn
	written int
}

func (c *sinkConn) SetWriteDeadline(time.Time) error { return nil }

// fixedLimits returns options for a connection whose limits do not change.
func fixedLimits(l resp.Limits) *resp.Options {
	o := &resp.Options{Limits: new(atomic.Pointer[resp.Limits])}
	o.Limits.Store(&l)
	return o
}

func (c *sinkConn) Write(b []byte) (int, error) {
	c.written += len(b)
	return len(b), nil
}

// quickCluster is a cluster of one node that applies proposals at once. Unlike fakeCluster, it records nothing and does not
// allocate.
type quickCluster struct{ *fakeCluster }

func (q *quickCluster) Propose(_ context.Context, _ int, items [][]byte, local []any) (uint64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.index++
	q.m.Apply(q.index, 1, int64(q.index), q.index, items, local)
	return q.index, nil
}

func (q *quickCluster) WaitLinearizable(context.Context, int, bool) error { return nil }
func (q *quickCluster) ClockLag(int) int64                                { return 0 }

// bench returns a function that executes a batch of the same command in a session, without a network.
func bench(t testing.TB, line string, batch int) (run func()) {
	m := fsm.New()
	srv, err := New(Options{Machine: m})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = srv.Close(context.Background()) })
	srv.Attach(&quickCluster{newFakeCluster(m, fsm.NewestLevel)})
	srv.Ready()
	conn, _ := net.Pipe()
	s := newSession(srv, 1, newClientConn(resp.NewConn(&sinkConn{Conn: conn}, fixedLimits(resp.DefaultLimits()))))
	execute := func(batch []byte) {
		s.executeBatch(batch)
		s.answerBatch()
	}
	execute([]byte(request("set", "key", "value")))
	in := []byte(strings.Repeat(request(words(line)...), batch))
	return func() { execute(in) }
}

// TestHotPathDoesNotAllocate: a session must execute GET and SET without allocating memory.
func TestHotPathDoesNotAllocate(t *testing.T) {
	for _, line := range []string{"get key", "set key value2"} {
		for _, batch := range []int{1, 16} {
			run := bench(t, line, batch)
			run()
			if n := testing.AllocsPerRun(200, run); n > 0.5 {
				t.Errorf("a batch of %[2]d × %[1]s allocates %.1[3]f times, want 0", line, batch, n)
			}
		}
	}
}

func BenchmarkServe(b *testing.B) {
	for _, line := range []string{"get key", "set key value2"} {
		b.Run(words(line)[0], func(b *testing.B) {
			run := bench(b, line, 16)
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
		})
	}
}
