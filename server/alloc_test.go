package server

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"math"
	"strings"
	"testing"
)

// quickCluster is a cluster of one node that applies proposals at once. Unlike fakeCluster, it records nothing and does not
// allocate.
type quickCluster struct {
	*fakeCluster
	groups []*fakeCluster // by number
}

func (q quickCluster) Propose(_ context.Context, group int, items [][]byte, local []any) (uint64, error) {
	g := q.groups[group]
	g.mu.Lock()
	defer g.mu.Unlock()
	g.index++
	g.m.Apply(g.index, 1, g.m.Clock()+1, g.index, items, local)
	return g.index, nil
}

func (q quickCluster) WaitLinearizable(context.Context, int, bool) error { return nil }
func (q quickCluster) ClockLag(int) int64                                { return 0 }

// dialQuick returns a client of a new server with a quickCluster.
func dialQuick(t testing.TB, spread bool, settings ...string) *client {
	var n *node
	if spread {
		c := startThreeGroups(t, settings...)
		n = c.node
		setCluster(n.srv, quickCluster{n.cluster, c.groups})
	} else {
		n = startLoading(t, settings...)
		n.srv.Attach(quickCluster{n.cluster, []*fakeCluster{n.cluster}})
		n.srv.Ready()
	}
	l := listenLocal(t)
	n.srv.Serve(l)
	return dialAddr(t, l.Addr().String())
}

// repeater returns a function that sends a line batch times and checks the replies, without allocating. ";" separates commands.
func (c *client) repeater(line string, batch int) (run func()) {
	c.expect("set key value", "+OK")
	var one bytes.Buffer
	lines := strings.Split(line, ";")
	for _, line := range lines {
		c.send(line)
		if got, err := readReply(bufio.NewReader(io.TeeReader(c.in, &one))); err != nil || strings.HasPrefix(got, "-") {
			c.t.Fatalf("%s: got %s, %v", line, got, err)
		}
	}
	commands, want := bytes.Repeat([]byte(requests(lines...)), batch), bytes.Repeat(one.Bytes(), batch)
	got := make([]byte, len(want))
	return func() {
		if _, err := c.conn.Write(commands); err != nil {
			c.t.Fatal(err)
		}
		if _, err := io.ReadFull(c.in, got); err != nil || !bytes.Equal(got, want) {
			c.t.Fatalf("%s: got %q, %v, want %q", line, got, err, want)
		}
	}
}

// allocations returns how often the process allocates for a batch. It is the lowest average of many short rounds, so the periodic work does
// not count, however slow the machine is.
func (c *client) allocations(line string, batch int) float64 {
	run, lowest := c.repeater(line, batch), math.Inf(1)
	for range 50 {
		lowest = min(lowest, testing.AllocsPerRun(20, run))
	}
	return lowest
}

// TestHotPathDoesNotAllocate: a session must execute GET and SET without allocating memory, also mixed and in several groups.
func TestHotPathDoesNotAllocate(t *testing.T) {
	for _, spread := range []bool{false, true} {
		c := dialQuick(t, spread)
		for _, line := range []string{"get key", "set key value2", "get key;set a 1;get a;set b 2;get b;set c 3;set a 4;get a"} {
			for _, batch := range []int{1, 16} {
				if n := c.allocations(line, batch); n > 0 {
					t.Errorf("spread %v: a batch of %d × %s allocates %.1f times, want 0", spread, batch, line, n)
				}
			}
		}
	}
}

// TestSlotGateDoesNotAllocate: cluster mode must add no allocation to a command.
func TestSlotGateDoesNotAllocate(t *testing.T) {
	plain, clustered := dialQuick(t, false), dialQuick(t, false, "cluster-enabled", "yes")
	for _, line := range []string{"get key", "zunionstore {a} 2 {a}1 {a}2", "copy {a}1 {a}2 replace", "mset {a}1 v {a}2 v"} {
		if got, want := clustered.allocations(line, 1), plain.allocations(line, 1); got > want {
			t.Errorf("%s allocates %.0f times in cluster mode, want %.0f", line, got, want)
		}
	}
}

func BenchmarkServe(b *testing.B) {
	for _, line := range []string{"get key", "set key value2"} {
		b.Run(words(line)[0], func(b *testing.B) {
			run := dialQuick(b, false).repeater(line, 16)
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
		})
	}
}
