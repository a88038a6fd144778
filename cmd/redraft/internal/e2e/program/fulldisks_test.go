//go:build linux

package program

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// startOnSmallDisks starts a cluster of voters. disks has the size of each node's disk in MB.
func startOnSmallDisks(t *harness.T, disks []int, args ...string) []*harness.Node {
	t.Helper()
	var nodes []*harness.Node
	for i, mb := range disks {
		own := args
		if i > 0 {
			own = append([]string{"--join", nodes[0].Addr}, args...)
		}
		p := t.NewNode("node"+strconv.Itoa(i+1), own...)
		p.Args = append(p.Args, "--max-log-bytes", "0") // only the disk limits the log
		harness.SmallDisk(t, p, mb)
		nodes = append(nodes, p.Start())
	}
	for _, p := range nodes {
		p.Ready()
	}
	harness.AwaitVoters(t, nodes[0], len(disks))
	return nodes
}

// allUp fails the test if one of the nodes has exited.
func allUp(t *harness.T, nodes []*harness.Node) {
	t.Helper()
	for _, p := range nodes {
		p.ExpectRunning()
	}
}

// megabyte returns a value of 1 MB that is different for each i.
func megabyte(i int) string { return strings.Repeat(fmt.Sprintf("%07d ", i), 1<<17) }

// TestOverwritingOnSmallDisks: three disks of 128 MB must have enough space for 20 MB of data that is overwritten many times.
func TestOverwritingOnSmallDisks(t *testing.T) { harness.Simulated(t, testOverwritingOnSmallDisks) }

func testOverwritingOnSmallDisks(t *harness.T) {
	nodes := startOnSmallDisks(t, []int{128, 128, 128}, harness.PatientFlags...)
	c, err := nodes[harness.Leader(t, nodes)].Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for i := range harness.Size(150, 600) {
		if _, err := c.Do("SET", "key"+strconv.Itoa(i%20), megabyte(i)); err != nil {
			allUp(t, nodes)
			t.Fatalf("write %d: %v", i, err)
		}
	}
	allUp(t, nodes)
	harness.Agree(t, nodes)
}

// fill writes new keys of 1 MB to a node until they are refused for more than three seconds. A shorter refusal does not count,
// because a snapshot may free some space. fill returns how many keys were accepted, and the last error.
func fill(t *harness.T, nodes []*harness.Node, p *harness.Node, prefix string) (int, error) {
	t.Helper()
	c, err := p.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var since time.Time // when the current key was refused for the first time
	for i := 0; i < 400; {
		_, err := c.Do("SET", prefix+strconv.Itoa(i), megabyte(i))
		switch {
		case err == nil:
			i++
			since = time.Time{}
		case since.IsZero() && refusedForSpace(err):
			since = time.Now()
		case !refusedForSpace(err) || time.Since(since) > 3*time.Second:
			allUp(t, nodes)
			return i, err
		default:
			time.Sleep(harness.Size(250*time.Millisecond, 50*time.Millisecond)) // each attempt sends a megabyte
		}
	}
	t.Fatal("writes of 400 MB were accepted, which is more than the disk can hold")
	return 0, nil
}

// refusedForSpace reports whether an error says that the disks are nearly full.
func refusedForSpace(err error) bool {
	return err != nil && strings.Contains(err.Error(), "the disks of the nodes are nearly full")
}

// TestFullDisks: a cluster with full disks must refuse only commands that need space. No node may exit. When there is space
// again, the cluster must accept writes without a restart.
func TestFullDisks(t *testing.T) { harness.Simulated(t, testFullDisks) }

func testFullDisks(t *harness.T) {
	nodes := startOnSmallDisks(t, []int{96, 96, 96}, harness.PatientFlags...)
	at := harness.Leader(t, nodes)
	lead := nodes[at]
	follower := nodes[(at+1)%3]
	for round, p := range []*harness.Node{lead, follower} {
		n, err := fill(t, nodes, p, "key")
		if !refusedForSpace(err) || n < 20 {
			t.Fatalf("%d MB were accepted before the error %v, want at least 20 MB and an error about full disks", n, err)
		}
		t.Logf("%s accepted %d MB", p.Name, n)
		checkFull(t, p, n)
		if round == 1 {
			break
		}
		for _, p := range nodes {
			p.Kill()
		}
		for _, p := range nodes {
			p.Start()
		}
		for _, p := range nodes {
			p.Ready()
		}
		lead = nodes[harness.Leader(t, nodes)]
		if keys := lead.Must("DBSIZE"); keys != int64(n) {
			t.Errorf("there are %v keys after a restart, want %d", keys, n)
		}
		lead.Must("FLUSHALL")
		redistest.Eventually(t, "writes to be accepted again", func() error {
			_, err := lead.Ask("SET", "small", "value")
			return err
		})
	}
	allUp(t, nodes)
	harness.Agree(t, nodes)
}

// checkFull checks the replies of a node while the disks are nearly full with n keys of 1 MB.
func checkFull(t *harness.T, p *harness.Node, n int) {
	t.Helper()
	for _, refused := range [][]string{
		{"SET", "small", "value"},
		{"APPEND", "key0", "more"},
		{"EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", "small", "value"},
	} {
		if _, err := p.Ask(refused...); !refusedForSpace(err) {
			t.Errorf("%s returned %v, want a refusal because of the full disks", refused[0], err)
		}
	}
	if got := p.Must("GET", "key1"); got != megabyte(1) {
		t.Error("GET returned a wrong value")
	}
	if got := p.Must("EVAL", "return redis.call('strlen', KEYS[1])", "1", "key1"); got != int64(len(megabyte(1))) {
		t.Errorf("a script that only reads returned %v", got)
	}
	for _, taken := range [][]string{{"EXPIRE", "key2", "1000"}, {"PERSIST", "key2"}, {"DEL", "key3"}} {
		if got := p.Must(taken...); got != int64(1) {
			t.Errorf("%s returned %v, want 1", taken[0], got)
		}
	}
	for i := n / 2; i < n; i++ {
		p.Must("DEL", "key"+strconv.Itoa(i))
	}
	redistest.Eventually(t, "writes to be accepted again", func() error {
		_, err := p.Ask("SET", "key3", megabyte(3))
		return err
	})
	for i := n / 2; i < n; i++ {
		p.Must("SET", "key"+strconv.Itoa(i), "short again")
	}
}

// TestUnequalDisks: one of three disks is small. When it is full, the other two nodes must keep accepting writes, whether the
// first node exits or not. When the second disk is nearly full, writes must be refused before its node exits.
func TestUnequalDisks(t *testing.T) { harness.Simulated(t, testUnequalDisks) }

func testUnequalDisks(t *harness.T) {
	nodes := startOnSmallDisks(t, []int{256, 160, 48}, harness.PatientFlags...)
	large := nodes[:2]
	var taken atomic.Int64
	var writers sync.WaitGroup
	for w := range 8 { // eight writers limit how much data is in flight
		writers.Go(func() {
			for i := range 100 {
				if !write(large, fmt.Sprintf("key%d.%d", w, i), megabyte(i)) {
					return
				}
				taken.Add(1)
			}
		})
	}
	writers.Wait()
	allUp(t, large)
	if n := taken.Load(); n < 48 || n > 160 {
		t.Errorf("%d MB were accepted by disks of 256, 160 and 48 MB, want 48 to 160", n)
	}
	lead := large[0]
	redistest.Eventually(t, "a leader", func() error { _, err := lead.Ask("DEL", "key0.0"); return err })
	if keys := lead.Must("DBSIZE").(int64); keys < taken.Load()-1 {
		t.Errorf("there are %d keys, but %d were written", keys, taken.Load())
	}
	lead.Must("FLUSHALL")
	redistest.Eventually(t, "writes to be accepted again", func() error { _, err := lead.Ask("SET", "small", "value"); return err })
	allUp(t, large)
}

// write sets a key through one of the nodes. It retries while the cluster has no leader. It returns false if the write is refused
// because the disks are full.
func write(nodes []*harness.Node, key, value string) bool {
	for began := time.Now(); time.Since(began) < redistest.Timeout; time.Sleep(10 * time.Millisecond) {
		for _, p := range nodes {
			_, err := p.Ask("SET", key, value)
			if err == nil {
				return true
			}
			if refusedForSpace(err) {
				return false
			}
		}
	}
	return false
}
