package spread

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestSpreadBackup: a backup through a node that lacks a group must have each key once, although slots move meanwhile. Nothing that has
// only one group may pass for a copy of the cluster.
func TestSpreadBackup(t *testing.T) { harness.Simulated(t, testSpreadBackup) }

func testSpreadBackup(t *harness.T) {
	harness.SkipIfShort(t)
	const keys = 600
	c := t.StartUnspread(4)
	p := c.Nodes[0]
	c.Fill(keys)
	p.MustAll("RPUSH list a b", "SADD ints 1 2", "SADD set a b", "ZADD zset 1 a", "HSET hash f v g w", "HEXPIRE hash 1000 FIELDS 1 f",
		"XADD stream 1-1 f v", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >", "SET brief v EX 1000",
		"SET other v", "MOVE other 3", "ACL SETUSER alice on", "SAVE")
	long := strings.Repeat("x", 200_000)
	p.MustAll("SET long "+long, "HSET bighash f "+long, "ZADD bigzset 1 "+long, "SADD bigset "+long)
	p.Must("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
	c.Spread()

	moving, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for i := 0; ; i++ {
			_, _ = p.Ask("RAFT", "MOVE", "0-6000", "TO", c.Nodes[i%len(c.Nodes)].Addr) // it may be refused for a moment
			select {
			case <-moving:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	var files []string
	for _, from := range c.Nodes {
		files = append(files, filepath.Join(t.TempDir(), "backup.rdb"))
		if out := t.MustRun("backup", "--from", from.Addr, files[len(files)-1]); !strings.Contains(out, " groups, up to ") {
			t.Errorf("the output is %q", out)
		}
	}
	close(moving)
	<-ended
	c.Settle()
	for i, file := range files {
		restored := t.NewNode("restored"+strconv.Itoa(i), "--restore", file).Start().Ready()
		c.Verify(restored, keys)
		for _, line := range []string{"DBSIZE", "XPENDING stream g", "HPEXPIRETIME hash FIELDS 2 f g", "EXPIRETIME brief", "FCALL one 0",
			"ACL USERS", "GET long", "HGETALL bighash", "ZCARD bigzset", "SCARD bigset", "LRANGE list 0 -1"} {
			if got, want := restored.Must(strings.Fields(line)...), p.Must(strings.Fields(line)...); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %.100v, want %.100v", line, got, want)
			}
		}
		if i == len(files)-1 {
			t.ExpectRun(0, "compare --with "+restored.URL()+" --to "+p.URL())
			t.ExpectRun(0, "compare --with "+p.URL()+" --to "+restored.URL())
			p.Must("FLUSHALL")
			p.Must("FUNCTION", "FLUSH")
			t.ExpectRun(0, "import --from "+restored.URL()+" --to "+p.URL())
			t.ExpectRun(0, "compare --with "+restored.URL()+" --to "+p.URL())
		}
		restored.Kill()
	}
	t.MustRun(t.NewNode("latest").RestoreArgs("--to-latest", "--from", files[0])...)
	checkGroupFiles(t, c, p)
	t.Run("Redis", func(t *harness.T) {
		harness.RequirePrograms(t, "redis-check-rdb")
		out, _, status := t.Inspect(nil, "redis-check-rdb", files[0])
		if status != 0 || !strings.Contains(out, "612 keys read") {
			t.Errorf("redis-check-rdb: %s", out)
		}
	})
}

// checkGroupFiles checks that SAVE covers the groups of a node, and that none of their files passes for a backup.
func checkGroupFiles(t *harness.T, c *harness.SpreadCluster, p *harness.Node) {
	p.Must("SAVE")
	if _, err := os.Stat(filepath.Join(p.Dir(), "dump.rdb")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("dump.rdb is still there: %v", err)
	}
	for _, stores := range []string{"group-0", fmt.Sprintf("group-%d/raft", c.Home(p).Number)} {
		found, _ := filepath.Glob(filepath.Join(p.Dir(), stores, "snapshots", "*", "state.bin"))
		if len(found) == 0 {
			t.Fatalf("%s has no snapshot", stores)
		}
		takenAt := func(path string) string { return path[strings.LastIndex(path, "-"):] } // the name ends with the time
		newest := slices.MaxFunc(found, func(a, b string) int { return strings.Compare(takenAt(a), takenAt(b)) })
		t.MustRefuse("only the keys of one group", "check", newest)
		t.MustRefuse("one group of a spread cluster", "--port", t.NewNode("unused").Port(), "--dir", t.TempDir(), "--restore", newest)
	}
}

// psync sends PSYNC, and returns the connection and the words of the answer.
func psync(p *harness.Node, id, offset string) (*client.Conn, []string) {
	p.T.Helper()
	c, err := p.Connect()
	if err == nil {
		p.T.Cleanup(func() { _ = c.Close() })
		_, err = fmt.Fprintf(c, "PSYNC %s %s\r\n", id, offset)
	}
	in := bufio.NewReader(c)
	line := ""
	for err == nil && strings.TrimSpace(line) == "" { // the node sends empty lines until it has a snapshot
		line, err = in.ReadString('\n')
	}
	if err != nil {
		p.T.Fatal(err)
	}
	return c, strings.Fields(line)
}

// TestSpreadEndsStream: replicas get only group 0, so they must not seem to work in a sharded cluster. The archive continues.
func TestSpreadEndsStream(t *testing.T) {
	harness.Simulated(t, testSpreadEndsStream)
}

func testSpreadEndsStream(t *harness.T) {
	harness.SkipIfShort(t)
	archive := t.TempDir()
	c := t.StartUnspread(1)
	p := c.Nodes[0]
	archiving := c.Add("--archive-dir", archive)
	c.Fill(20)
	before := p.AppliedIndex()
	replica, position := psync(p, "?", "-1")

	c.Spread()
	_ = replica.SetDeadline(time.Now().Add(redistest.Timeout))
	if _, err := io.Copy(io.Discard, replica); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the replica is still connected")
	}
	p.ExpectError("redraft backup", "SYNC")
	p.ExpectError("spread cluster", "REPLICAOF", "127.0.0.1", "1")
	archiving.AwaitInfo("archive_last_status", "ok")
	archiving.AwaitArchived()
	t.MustRun(t.NewNode("early").RestoreArgs("--to-index", before, "--from", archive)...)

	p.Must("SET", "written", "while spread")
	c.Gather()
	offset, _ := strconv.Atoi(position[2])
	if _, answer := psync(p, position[1], strconv.Itoa(offset+1)); answer[0] != "+FULLRESYNC" {
		t.Errorf("a replica may continue without the writes of the data groups: %v", answer)
	}
	archiving.AwaitArchived()
	restored := t.NewNode("gathered")
	t.MustRun(restored.RestoreArgs("--to-latest", "--from", archive)...)
	if got := restored.Start().Ready().Must("GET", "written"); got != "while spread" {
		t.Errorf("after RAFT GATHER the archive has %v", got)
	}
}
