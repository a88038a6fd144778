package interop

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

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestInteropBackup: redis-server must load a backup from a follower, and a dump.rdb that a script has copied.
func TestInteropBackup(t *testing.T) { harness.Loopback(t, testInteropBackup) }

func testInteropBackup(t *harness.T) {
	requireInterop(t)
	nodes := startPatientCluster(t)
	lead := harness.Leader(t, nodes)
	follower := nodes[(lead+1)%3]
	stop := mixedLoad(t, nodes[0].Addr, nodes[1].Addr, nodes[2].Addr)
	redistest.Eventually(t, "some data", func() error {
		if n, _ := nodes[lead].Must("DBSIZE").(int64); n < 80 { // the load keeps about 97 of 110 keys
			return fmt.Errorf("there are %d keys", n)
		}
		return nil
	})
	fromBackup := t.NewRedis()
	file := filepath.Join(fromBackup.Dir(), "dump.rdb")
	t.MustRun("backup", "--from", follower.Addr, file) // under load; the next one replaces it
	stop()
	nodes[lead].Must("SET", "last", "acknowledged")
	t.MustRun("backup", "--from", follower.Addr, file)
	sameData(t, nodes[lead].Addr, fromBackup.Start().Loaded().Addr)

	follower.Must("SET", "last", "saved")
	follower.Must("GET", "last") // now the follower has applied it
	before := follower.Must("LASTSAVE").(int64)
	redistest.Eventually(t, "LASTSAVE to change", func() error {
		if follower.Must("LASTSAVE") != before {
			return nil
		}
		if time.Now().Add(-100*time.Millisecond).Unix() > before { // LASTSAVE counts seconds
			_, _ = follower.Ask("BGSAVE") // it is rejected while another one is running
		}
		return errors.New("it is the same")
	})
	fromDump := t.NewRedis()
	content, err := os.ReadFile(filepath.Join(follower.Dir(), "dump.rdb"))
	if err := errors.Join(err, os.WriteFile(filepath.Join(fromDump.Dir(), "dump.rdb"), content, 0o600)); err != nil {
		t.Fatal(err)
	}
	sameData(t, nodes[lead].Addr, fromDump.Start().Loaded().Addr)
}

// countedWrite is a write that was acknowledged. Its times are in ms since the epoch.
type countedWrite struct {
	number             int
	sent, acknowledged int64
	stamp              int64 // the timestamp of its entry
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

// startCountedWriter starts a countedWriter that sends to a node. It retries each write until it is acknowledged.
func startCountedWriter(t *harness.T, p *harness.Node) *countedWriter {
	w := new(countedWriter)
	w.done.Go(func() {
		for number, repeated, ended := 1, false, false; !ended; time.Sleep(2 * time.Millisecond) {
			sent := time.Now().UnixMilli()
			stamp, err := p.Ask("EVAL", countingScript, "1", "counted", strconv.Itoa(number))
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

// await waits for 30 more writes, and then for a write whose timestamp is not earlier than the time it was sent: after an election, the
// clock of the cluster is behind for a moment. It returns that write, and the one before it.
func (w *countedWriter) await(t *harness.T) (previous, write countedWrite) {
	t.Helper()
	w.mu.Lock()
	from := len(w.writes) + 30
	w.mu.Unlock()
	redistest.Eventually(t, "more writes", func() error {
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
func TestInteropPointInTime(t *testing.T) { harness.Simulated(t, testInteropPointInTime) }

func testInteropPointInTime(t *harness.T) {
	requireInterop(t)
	archives := t.TempDir()
	archiveFlags := func(name string) []string { return []string{"--archive-dir", filepath.Join(archives, name)} }
	nodes := startPatientCluster(t)
	first, second, third := nodes[0], nodes[1], nodes[2]
	first.Stop()
	first.Args = slices.Concat(first.Args, archiveFlags("first"))
	first.Start().Ready()
	if lead := nodes[harness.Leader(t, nodes)]; lead != first {
		id, _ := first.Status("node_id")
		_, _ = lead.Ask("RAFT", "TRANSFER", id) // if it fails, a follower is killed below
	}
	stopMixed := mixedLoad(t, third.Addr)
	w := startCountedWriter(t, third)
	early, earlyNext := w.await(t)
	w.await(t)

	// The second node begins its archive with a short log.
	second.Must("CONFIG", "SET", "repl-backlog-size", "1")
	for _, words := range [][]string{{"SET", "pad", strings.Repeat("x", 1<<20)}, {"DEL", "pad"}, {"GET", "pad"}, {"SAVE"}} {
		second.MustEventually(words...)
	}
	second.Stop()
	second.Args = slices.Concat(second.Args, archiveFlags("second"))
	second.Start().Ready()
	first.MustEventually("GET", "any") // now it has applied all that the second has lost
	first.AwaitArchived()
	first.Kill()
	late, lateNext := w.await(t)
	w.await(t)
	w.stop()
	stopMixed()
	second.MustEventually("GET", "any")
	second.AwaitArchived()
	bases, _ := filepath.Glob(filepath.Join(archives, "second", "*", "base-*.rdb"))
	for _, base := range bases { // so that both archives are needed
		if err := os.Rename(base, base+".hidden"); err != nil {
			t.Fatal(err)
		}
	}

	t.MustRefuse("no undamaged backup is old enough", t.NewNode("refused").RestoreArgs("--to-index", "5", "--from", archives+"/second")...)
	for _, pair := range [][2]countedWrite{{early, earlyNext}, {late, lateNext}} {
		at := time.UnixMilli(pair[1].sent - 1).Format(time.RFC3339Nano)
		p := t.NewNode("restored")
		t.MustRun(p.RestoreArgs("--to-time", at, "--from", archives)...)
		p.Start().Ready()
		want := fmt.Sprintf("%d [%[1]d]", pair[0].number)
		if got := fmt.Sprint(p.Must("ZCARD", "counted"), p.Must("ZRANGE", "counted", "-1", "-1")); got != want {
			t.Errorf("at %s, the number of writes and the last one are %s, want %s; the writes around it are %+v", at, got, want, pair)
		}
	}
	latest := t.NewNode("latest", "--enable-debug-command", "yes")
	t.MustRun(latest.RestoreArgs("--to-latest", "--from", archives)...)
	sameData(t, second.Addr, latest.Start().Ready().Addr)
}
