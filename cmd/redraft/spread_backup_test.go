package main

import (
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
)

// mustFail sends a command whose error must contain a text.
func (p *process) mustFail(want string, words ...string) {
	p.t.Helper()
	if answer, err := p.ask(words...); err == nil || !strings.Contains(err.Error(), want) {
		p.t.Fatalf("%s: %q: got %v and error %v, want an error with %q", p.name, words, answer, err, want)
	}
}

// TestSpreadBackup: a backup through a node that lacks a group must have each key once, although slots move meanwhile. Nothing that has
// only one group may pass for a copy of the cluster.
func TestSpreadBackup(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const keys = 600
	c := startUnspread(t, 4)
	p := c.nodes[0]
	c.fill(keys)
	p.mustAll("RPUSH list a b", "SADD ints 1 2", "SADD set a b", "ZADD zset 1 a", "HSET hash f v g w", "HEXPIRE hash 1000 FIELDS 1 f",
		"XADD stream 1-1 f v", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >", "SET brief v EX 1000",
		"SET other v", "MOVE other 3", "ACL SETUSER alice on", "SAVE")
	long := strings.Repeat("x", 200_000)
	p.mustAll("SET long "+long, "HSET bighash f "+long, "ZADD bigzset 1 "+long, "SADD bigset "+long)
	p.must("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
	c.spread()

	moving, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for i := 0; ; i++ {
			_, _ = p.ask("RAFT", "MOVE", "0-6000", "TO", c.nodes[i%len(c.nodes)].addr) // it may be refused for a moment
			select {
			case <-moving:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	var files []string
	for _, from := range c.nodes {
		files = append(files, filepath.Join(t.TempDir(), "backup.rdb"))
		if out := mustRun(t, "backup", "--from", from.addr, files[len(files)-1]); !strings.Contains(out, "groups, each at a moment") {
			t.Errorf("the output is %q", out)
		}
	}
	close(moving)
	<-ended
	c.settle()
	for i, file := range files {
		restored := newNode(t, "restored"+strconv.Itoa(i), "--restore", file).start().ready()
		c.verify(restored, keys)
		for _, line := range []string{"DBSIZE", "XPENDING stream g", "HPEXPIRETIME hash FIELDS 2 f g", "EXPIRETIME brief", "FCALL one 0",
			"ACL USERS", "GET long", "HGETALL bighash", "ZCARD bigzset", "SCARD bigset", "LRANGE list 0 -1"} {
			if got, want := restored.must(strings.Fields(line)...), p.must(strings.Fields(line)...); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %.100v, want %.100v", line, got, want)
			}
		}
		if i == len(files)-1 {
			expectRun(t, 0, "compare --with "+restored.url()+" --to "+p.url())
			expectRun(t, 0, "compare --with "+p.url()+" --to "+restored.url())
			p.must("FLUSHALL")
			p.must("FUNCTION", "FLUSH")
			expectRun(t, 0, "import --from "+restored.url()+" --to "+p.url())
			expectRun(t, 0, "compare --with "+restored.url()+" --to "+p.url())
		}
		restored.kill()
	}
	mustRun(t, newNode(t, "latest").restoreArgs("--to-latest", "--from", files[0])...)
	checkGroupFiles(t, c, p)
	t.Run("Redis", func(t *testing.T) {
		requirePrograms(t, "redis-check-rdb")
		if out, _, status := execute(t, nil, "redis-check-rdb", files[0]); status != 0 || !strings.Contains(out, "612 keys read") {
			t.Errorf("redis-check-rdb: %s", out)
		}
	})
}

// checkGroupFiles checks that SAVE covers the groups of a node, and that none of their files passes for a backup.
func checkGroupFiles(t *testing.T, c *spreadCluster, p *process) {
	p.must("SAVE")
	if _, err := os.Stat(filepath.Join(p.dir(), "dump.rdb")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("dump.rdb is still there: %v", err)
	}
	for _, stores := range []string{"group-0", fmt.Sprintf("group-%d/raft", c.home(p).number)} {
		found, _ := filepath.Glob(filepath.Join(p.dir(), stores, "snapshots", "*", "state.bin"))
		if len(found) == 0 {
			t.Fatalf("%s has no snapshot", stores)
		}
		takenAt := func(path string) string { return path[strings.LastIndex(path, "-"):] } // the name ends with the time
		newest := slices.MaxFunc(found, func(a, b string) int { return strings.Compare(takenAt(a), takenAt(b)) })
		mustRefuse(t, "only the keys of one group", "check", newest)
		mustRefuse(t, "one group of a spread cluster", "--port", newNode(t, "unused").port(), "--dir", t.TempDir(), "--restore", newest)
	}
}

// psync sends PSYNC, and returns the connection and the words of the answer.
func (p *process) psync(id, offset string) (*client, []string) {
	p.t.Helper()
	c, err := p.connect()
	if err == nil {
		p.t.Cleanup(c.close)
		_, err = fmt.Fprintf(c.conn, "PSYNC %s %s\r\n", id, offset)
	}
	line := ""
	for err == nil && strings.TrimSpace(line) == "" { // the node sends empty lines until it has a snapshot
		line, err = c.in.ReadString('\n')
	}
	if err != nil {
		p.t.Fatal(err)
	}
	return c, strings.Fields(line)
}

// TestSpreadEndsStreamAndArchive: replicas and the archive get only group 0, so they must not seem to work in a spread cluster.
func TestSpreadEndsStreamAndArchive(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	archive := t.TempDir()
	c := startUnspread(t, 1)
	p, archiving := c.nodes[0], c.add("--archive-dir", archive)
	c.fill(20)
	before := p.appliedIndex()
	replica, position := p.psync("?", "-1")

	archiving.mustFail("archive-dir", "RAFT", "SPREAD")
	c.spread()
	_ = replica.conn.SetDeadline(time.Now().Add(testTimeout))
	if _, err := io.Copy(io.Discard, replica.conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the replica is still connected")
	}
	p.mustFail("redraft backup", "SYNC")
	p.mustFail("spread cluster", "REPLICAOF", "127.0.0.1", "1")
	archiving.awaitInfo("archive_last_status", "err")
	archiving.awaitArchived()
	mustRefuse(t, "the cluster was spread", newNode(t, "late").restoreArgs("--to-latest", "--from", archive)...)
	mustRun(t, newNode(t, "early").restoreArgs("--to-index", before, "--from", archive)...)

	p.must("SET", "written", "while spread")
	c.gather()
	offset, _ := strconv.Atoi(position[2])
	if _, answer := p.psync(position[1], strconv.Itoa(offset+1)); answer[0] != "+FULLRESYNC" {
		t.Errorf("a replica may continue without the writes of the data groups: %v", answer)
	}
	archiving.awaitArchived()
	restored := newNode(t, "gathered")
	mustRun(t, restored.restoreArgs("--to-latest", "--from", archive)...)
	if got := restored.start().ready().must("GET", "written"); got != "while spread" {
		t.Errorf("after RAFT GATHER the archive has %v", got)
	}
}
