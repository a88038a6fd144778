// The race detector turns optimizations off, and so changes what is allocated.
//go:build !race

package server

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
)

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

// allocations returns how often the process allocates for a call of run. It is the lowest average of many short rounds, so the periodic
// work does not count, however slow the machine is.
//
// The average is rounded to the nearest integer, because an allocation on another goroutine may fall just outside of a round. AllocsPerRun
// rounds down, and would then report one allocation too few for every call.
func allocations(run func()) float64 {
	const calls = 10
	round := func() {
		for range calls {
			run()
		}
	}
	lowest := math.Inf(1)
	for range 20 {
		lowest = min(lowest, testing.AllocsPerRun(1, round))
	}
	return math.Round(lowest / calls)
}

// replayer calls run, and returns a function that submits the same entries to the node without a server.
func (n *node) replayer(run func()) (replay func()) {
	type entry struct {
		group int
		items [][]byte
	}
	var mu sync.Mutex
	var entries []entry
	n.cluster.onPropose(func(_ context.Context, group int, items [][]byte) error {
		mu.Lock()
		defer mu.Unlock()
		entries = append(entries, entry{group, cloneItems(items)})
		return nil
	})
	run()
	n.cluster.onPropose(nil)
	mu.Lock() // the race detector does not see the order that a socket gives
	defer mu.Unlock()

	submission := n.cluster.Member.NewSubmission(func() {})
	sinks := slices.Repeat([]any{reply.Discard}, 1000)
	return func() {
		for _, e := range entries {
			submission.Propose(e.group, e.items, sinks[:len(e.items)])
			_, _, err := submission.Wait(context.Background())
			if err != nil {
				n.t.Fatal(err)
			}
		}
	}
}

// awaitLeases waits until the nodes that were just started hold leases. Until then, reads allocate.
func awaitLeases(t testing.TB, clients ...*client) {
	for _, c := range clients {
		for _, line := range []string{"get key", "get a", "get b"} { // a and b are in different groups
			run := c.repeater(line, 1)
			redistest.Eventually(t, "reads without allocations", func() bool { return testing.AllocsPerRun(20, run) == 0 })
		}
	}
}

// TestHotPathDoesNotAllocate: the server must execute GET and SET without allocating memory, also mixed and in several groups.
// Only a plain connection that keeps changing the group of its writes allocates, because they become a transaction.
//
// The test counts all allocations of the process, from the client's socket to the log and back. Raft and the log allocate a few dozen
// times for each entry. So a batch must allocate exactly as often as its entries do without a server, and reads must not allocate at all.
func TestHotPathDoesNotAllocate(t *testing.T) {
	for name, n := range map[string]*node{
		"one group": start(t), "three groups": startThreeGroups(t).node, "cluster mode": startThreeGroups(t, "cluster-enabled", "yes").node,
	} {
		mixed := "get key;set a 1;get a;set b 2;get b;set c 3;set a 4;get a"
		if name == "three groups" {
			mixed = "get key;set a 1;get a;set foo 2;get foo;set d 3;set a 4;get a" // all in group 2
		}
		c := n.dial()
		awaitLeases(t, c)
		for _, line := range []string{"get key", "set key value2", "get a;get b", mixed} {
			for _, batch := range []int{1, 16} {
				run := c.repeater(line, batch)
				replay := n.replayer(run)
				want, got := allocations(replay), allocations(run)
				for again := 0; again < 5 && got != want; again++ { // on a busy machine, every round may include periodic work
					want, got = min(want, allocations(replay)), min(got, allocations(run))
				}
				if got != want {
					t.Errorf("%s: a batch of %d × %s allocates %.0f times, want %.0f", name, batch, line, got, want)
				}
			}
		}
	}
}

// TestSlotGateDoesNotAllocate: cluster mode must add no allocation to a command.
func TestSlotGateDoesNotAllocate(t *testing.T) {
	plain, clustered := start(t).dial(), start(t, "cluster-enabled", "yes").dial()
	awaitLeases(t, plain, clustered)
	for _, line := range []string{"get key", "zunionstore {a} 2 {a}1 {a}2", "copy {a}1 {a}2 replace", "mset {a}1 v {a}2 v"} {
		got, want := allocations(clustered.repeater(line, 1)), allocations(plain.repeater(line, 1))
		if got > want {
			t.Errorf("%s allocates %.0f times in cluster mode, want %.0f", line, got, want)
		}
	}
}

func BenchmarkServe(b *testing.B) {
	for _, line := range []string{"get key", "set key value2"} {
		b.Run(words(line)[0], func(b *testing.B) {
			run := start(b).dial().repeater(line, 16)
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
		})
	}
}

// BenchmarkParallelReads has several clients for each CPU. Run it with -cpu 1,2,4 to see how reads scale, and with -mutexprofile to see
// what they wait for.
func BenchmarkParallelReads(b *testing.B) {
	const clientsPerCPU = 8
	for _, batch := range []int{1, 16} {
		b.Run(fmt.Sprint("pipeline=", batch), func(b *testing.B) {
			n := start(b)
			clients := make(chan func(), clientsPerCPU*runtime.GOMAXPROCS(0))
			for range cap(clients) {
				clients <- n.dial().repeater("get key", batch)
			}
			b.SetParallelism(clientsPerCPU)
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				run := <-clients
				for pb.Next() {
					run()
				}
			})
		})
	}
}
