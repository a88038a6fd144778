package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestInteropBackup: redis-server must load a backup from a follower, and a dump.rdb that a script has copied.
func TestInteropBackup(t *testing.T) {
	requireInterop(t)
	nodes := startPatientCluster(t)
	lead := leader(t, nodes)
	follower := nodes[(lead+1)%3]
	stop := mixedLoad(t, nodes[0].addr, nodes[1].addr, nodes[2].addr)
	eventually(t, "some data", func() error {
		if n, _ := nodes[lead].must("DBSIZE").(int64); n < 100 {
			return fmt.Errorf("there are %d keys", n)
		}
		return nil
	})
	fromBackup := newRedis(t)
	file := filepath.Join(fromBackup.dir(), "dump.rdb")
	mustRun(t, "backup", "--from", follower.addr, file) // under load; the next one replaces it
	stop()
	nodes[lead].must("SET", "last", "acknowledged")
	mustRun(t, "backup", "--from", follower.addr, file)
	sameData(t, nodes[lead].addr, fromBackup.start().loaded().addr)

	follower.must("SET", "last", "saved")
	follower.must("GET", "last") // now the follower has applied it
	before := follower.must("LASTSAVE").(int64)
	eventually(t, "LASTSAVE to change", func() error {
		if follower.must("LASTSAVE") != before {
			return nil
		}
		if time.Now().Add(-100*time.Millisecond).Unix() > before { // LASTSAVE counts seconds
			_, _ = follower.ask("BGSAVE") // it is refused while one runs
		}
		return errors.New("it is the same")
	})
	fromDump := newRedis(t)
	content, err := os.ReadFile(filepath.Join(follower.dir(), "dump.rdb"))
	if err := errors.Join(err, os.WriteFile(filepath.Join(fromDump.dir(), "dump.rdb"), content, 0o600)); err != nil {
		t.Fatal(err)
	}
	sameData(t, nodes[lead].addr, fromDump.start().loaded().addr)
}

// insist repeats a command until it succeeds: there may be an election.
func (p *process) insist(words ...string) {
	p.t.Helper()
	eventually(p.t, words[0]+" to succeed", func() error {
		_, err := p.ask(words...)
		return err
	})
}

// countedWrite is a write that was acknowledged. Its times are in ms since the epoch.
type countedWrite struct {
	number             int
	sent, acknowledged int64
	stamp              int64 // of its entry
	repeated           bool  // an earlier attempt may have been applied
}

// countedWriter adds the numbers 1, 2, 3 … to the sorted set "counted", one after the other, until it is stopped.
type countedWriter struct {
	mu     sync.Mutex
	writes []countedWrite
	ended  bool
	done   sync.WaitGroup
}

const countingScript = "redis.call('zadd', KEYS[1], ARGV[1], ARGV[1]) " +
	"local t = redis.call('time') return t[1] * 1000 + math.floor(t[2] / 1000)"

// startCountedWriter starts a countedWriter that sends to a node. It repeats a write until that is acknowledged.
func startCountedWriter(t *testing.T, p *process) *countedWriter {
	w := new(countedWriter)
	w.done.Go(func() {
		for number, repeated, ended := 1, false, false; !ended; time.Sleep(2 * time.Millisecond) {
			sent := time.Now().UnixMilli()
			stamp, err := p.ask("EVAL", countingScript, "1", "counted", strconv.Itoa(number))
			w.mu.Lock()
			if err == nil {
				w.writes = append(w.writes, countedWrite{number, sent, time.Now().UnixMilli(), stamp.(int64), repeated})
				number++
			}
			repeated, ended = err != nil, w.ended
			w.mu.Unlock()
		}
	})
	t.Cleanup(w.stop)
	return w
}

func (w *countedWriter) stop() {
	w.mu.Lock()
	w.ended = true
	w.mu.Unlock()
	w.done.Wait()
}

// await waits for 30 more writes, and then for one whose timestamp is not before its sending: after an election, the clock of the
// cluster is behind for a moment. It returns that write, and the one before it.
func (w *countedWriter) await(t *testing.T) (previous, write countedWrite) {
	t.Helper()
	w.mu.Lock()
	from := len(w.writes) + 30
	w.mu.Unlock()
	eventually(t, "more writes", func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		for i := from; i < len(w.writes); i++ {
			previous, write = w.writes[i-1], w.writes[i]
			if write.stamp >= write.sent && previous.acknowledged < write.sent && !write.repeated {
				return nil
			}
		}
		return fmt.Errorf("there are %d writes", len(w.writes))
	})
	return previous, write
}

// TestInteropPointInTime restores to times in the middle of a run of counted writes. What was acknowledged before such a time must
// be there, and what was sent after it must not. No archive has all entries: the first node is killed, and the
// archive of the second begins later.
func TestInteropPointInTime(t *testing.T) {
	requireInterop(t)
	archives := t.TempDir()
	archiveFlags := func(name string) []string { return []string{"--archive-dir", filepath.Join(archives, name)} }
	nodes := startPatientCluster(t)
	first, second, third := nodes[0], nodes[1], nodes[2]
	first.stop()
	first.args = slices.Concat(first.args, archiveFlags("first"))
	first.start().ready()
	if lead := nodes[leader(t, nodes)]; lead != first {
		id, _ := first.status("node_id")
		_, _ = lead.ask("RAFT", "TRANSFER", id) // if it fails, a follower is killed below
	}
	stopMixed, w := mixedLoad(t, third.addr), startCountedWriter(t, third)
	early, earlyNext := w.await(t)
	w.await(t)

	// The second node begins its archive with a short log.
	second.must("CONFIG", "SET", "repl-backlog-size", "1")
	for _, words := range [][]string{{"SET", "pad", strings.Repeat("x", 1<<20)}, {"DEL", "pad"}, {"GET", "pad"}, {"SAVE"}} {
		second.insist(words...)
	}
	second.stop()
	second.args = slices.Concat(second.args, archiveFlags("second"))
	second.start().ready()
	first.insist("GET", "any") // now it has applied all that the second has lost
	first.awaitArchived()
	first.kill()
	late, lateNext := w.await(t)
	w.await(t)
	w.stop()
	stopMixed()
	second.insist("GET", "any")
	second.awaitArchived()
	bases, _ := filepath.Glob(filepath.Join(archives, "second", "*", "base-*.rdb"))
	for _, base := range bases { // so that both archives are needed
		if err := os.Rename(base, base+".hidden"); err != nil {
			t.Fatal(err)
		}
	}

	mustRefuse(t, "no undamaged backup is old enough", newNode(t, "refused").restoreArgs("--to-index", "5", "--from", archives+"/second")...)
	for _, pair := range [][2]countedWrite{{early, earlyNext}, {late, lateNext}} {
		at := time.UnixMilli(pair[1].sent - 1).Format(time.RFC3339Nano)
		p := newNode(t, "restored")
		mustRun(t, p.restoreArgs("--to-time", at, "--from", archives)...)
		p.start().ready()
		want := fmt.Sprintf("%d [%[1]d]", pair[0].number)
		if got := fmt.Sprint(p.must("ZCARD", "counted"), p.must("ZRANGE", "counted", "-1", "-1")); got != want {
			t.Errorf("at %s, the number of writes and the last one are %s, want %s; the writes around it are %+v", at, got, want, pair)
		}
	}
	latest := newNode(t, "latest", "--enable-debug-command", "yes")
	mustRun(t, latest.restoreArgs("--to-latest", "--from", archives)...)
	sameData(t, second.addr, latest.start().ready().addr)
}
