package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// smallDisk mounts a file system of mb MB as the data directory of a node.
func smallDisk(t *testing.T, p *process, mb int) {
	t.Helper()
	if os.Getuid() != 0 {
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatal("only root can mount a file system, and CI must not skip this test")
		}
		t.Skip("skipped: only root can mount a file system")
	}
	if err := os.MkdirAll(p.dir(), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("redraft-test", p.dir(), "tmpfs", 0, fmt.Sprintf("size=%dm", mb)); err != nil {
		t.Fatalf("mounting a file system of %d MB at %s: %v", mb, p.dir(), err)
	}
	t.Cleanup(func() { // this runs after the process has been stopped
		if err := syscall.Unmount(p.dir(), syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

// patientFlags set long timeouts, so that a busy machine does not cause elections.
var patientFlags = []string{"--profile", "wan"}

// startOnSmallDisks starts a cluster of voters. disks has the size of each node's disk in MB.
func startOnSmallDisks(t *testing.T, disks []int, args ...string) []*process {
	t.Helper()
	var nodes []*process
	for i, mb := range disks {
		own := args
		if i > 0 {
			own = append([]string{"--join", nodes[0].addr}, args...)
		}
		p := newNode(t, "node"+strconv.Itoa(i+1), own...)
		smallDisk(t, p, mb)
		nodes = append(nodes, p.start())
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitVoters(t, nodes[0], len(disks))
	return nodes
}

// allUp fails the test if one of the nodes has exited.
func allUp(t *testing.T, nodes []*process) {
	t.Helper()
	for _, p := range nodes {
		select {
		case <-p.done:
			t.Fatalf("%s has exited: %v\n%s", p.name, p.err, lastLines(p.logText()))
		default:
		}
	}
}

func lastLines(s string) string { return s[max(0, len(s)-2000):] }

// megabyte returns a value of 1 MB that is different for each i.
func megabyte(i int) string { return strings.Repeat(fmt.Sprintf("%07d ", i), 1<<17) }

// TestOverwritingOnSmallDisks: three disks of 128 MB must have enough space for 20 MB of data that are overwritten many times.
func TestOverwritingOnSmallDisks(t *testing.T) {
	nodes := startOnSmallDisks(t, []int{128, 128, 128}, patientFlags...)
	c, err := nodes[leader(t, nodes)].connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	for i := range 600 {
		_ = c.conn.SetDeadline(time.Now().Add(testTimeout))
		if _, err := c.do("SET", "key"+strconv.Itoa(i%20), megabyte(i)); err != nil {
			allUp(t, nodes)
			t.Fatalf("write %d: %v", i, err)
		}
	}
	allUp(t, nodes)
	agree(t, nodes)
}

// fill writes new keys of 1 MB to a node until they are refused for more than three seconds. A shorter refusal does not count,
// because a snapshot may free some space. fill returns how many keys were accepted, and the last error.
func fill(t *testing.T, nodes []*process, p *process, prefix string) (int, error) {
	t.Helper()
	c, err := p.connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	var since time.Time // when the current key was refused for the first time
	for i := 0; i < 400; {
		_ = c.conn.SetDeadline(time.Now().Add(testTimeout)) // for each write: on a busy machine all together take longer
		_, err := c.do("SET", prefix+strconv.Itoa(i), megabyte(i))
		switch {
		case err == nil:
			i, since = i+1, time.Time{}
		case since.IsZero() && refusedForSpace(err):
			since = time.Now()
		case !refusedForSpace(err) || time.Since(since) > 3*time.Second:
			allUp(t, nodes)
			return i, err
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
func TestFullDisks(t *testing.T) {
	nodes := startOnSmallDisks(t, []int{96, 96, 96}, patientFlags...)
	at := leader(t, nodes)
	lead, follower := nodes[at], nodes[(at+1)%3]
	for round, p := range []*process{lead, follower} {
		n, err := fill(t, nodes, p, "key")
		if !refusedForSpace(err) || n < 20 {
			t.Fatalf("%d MB were accepted before the error %v, want at least 20 MB and an error about full disks", n, err)
		}
		t.Logf("%s accepted %d MB", p.name, n)
		checkFull(t, p, n)
		if round == 1 {
			break
		}
		for _, p := range nodes {
			p.kill()
		}
		for _, p := range nodes {
			p.start()
		}
		for _, p := range nodes {
			p.ready()
		}
		lead = nodes[leader(t, nodes)]
		if keys := lead.must("DBSIZE"); keys != int64(n) {
			t.Errorf("there are %v keys after a restart, want %d", keys, n)
		}
		lead.must("FLUSHALL")
		eventually(t, "writes to be accepted again", func() error {
			_, err := lead.ask("SET", "small", "value")
			return err
		})
	}
	allUp(t, nodes)
	agree(t, nodes)
}

// checkFull checks the replies of a node while the disks are nearly full with n keys of 1 MB.
func checkFull(t *testing.T, p *process, n int) {
	t.Helper()
	for _, refused := range [][]string{
		{"SET", "small", "value"},
		{"APPEND", "key0", "more"},
		{"EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", "small", "value"},
	} {
		if _, err := p.ask(refused...); !refusedForSpace(err) {
			t.Errorf("%s returned %v, want a refusal because of the full disks", refused[0], err)
		}
	}
	if got := p.must("GET", "key1"); got != megabyte(1) {
		t.Error("GET returned a wrong value")
	}
	if got := p.must("EVAL", "return redis.call('strlen', KEYS[1])", "1", "key1"); got != int64(len(megabyte(1))) {
		t.Errorf("a script that only reads returned %v", got)
	}
	for _, taken := range [][]string{{"EXPIRE", "key2", "1000"}, {"PERSIST", "key2"}, {"DEL", "key3"}} {
		if got := p.must(taken...); got != int64(1) {
			t.Errorf("%s returned %v, want 1", taken[0], got)
		}
	}
	for i := n / 2; i < n; i++ {
		p.must("DEL", "key"+strconv.Itoa(i))
	}
	eventually(t, "writes to be accepted again", func() error {
		_, err := p.ask("SET", "key3", megabyte(3))
		return err
	})
	for i := n / 2; i < n; i++ {
		p.must("SET", "key"+strconv.Itoa(i), "short again")
	}
}

// TestUnequalDisks: one of three disks is small. When it is full, the other two nodes must keep accepting writes, whether the
// first node exits or not. When the second disk is nearly full, writes must be refused before its node exits.
func TestUnequalDisks(t *testing.T) {
	nodes := startOnSmallDisks(t, []int{256, 160, 48}, patientFlags...)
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
	eventually(t, "a leader", func() error { _, err := lead.ask("DEL", "key0.0"); return err })
	if keys := lead.must("DBSIZE").(int64); keys < taken.Load()-1 {
		t.Errorf("there are %d keys, but %d were written", keys, taken.Load())
	}
	lead.must("FLUSHALL")
	eventually(t, "writes to be accepted again", func() error { _, err := lead.ask("SET", "small", "value"); return err })
	allUp(t, large)
}

// write sets a key through one of the nodes. It retries while the cluster has no leader. It returns false if the write is refused
// because the disks are full.
func write(nodes []*process, key, value string) bool {
	for began := time.Now(); time.Since(began) < testTimeout; time.Sleep(10 * time.Millisecond) {
		for _, p := range nodes {
			_, err := p.ask("SET", key, value)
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
