package main

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/resp/client"
)

func TestBackupFromRedis(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	d := &download{timeout: time.Hour, client: client.New(ours)}
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	go func() {
		_, _ = io.WriteString(theirs, "-ERR unknown command 'RAFT', with args beginning with: 'BACKUP'\r\n")
	}()
	if err := d.save("unused"); err == nil || !strings.Contains(err.Error(), "redis-cli --rdb") {
		t.Error(err)
	}
}

// A trippingConn calls trip when a backup is under way.
type trippingConn struct {
	net.Conn
	trip func()
}

func (c trippingConn) Write(b []byte) (int, error) {
	if strings.Contains(string(b), "NEXT") {
		c.trip()
	}
	return c.Conn.Write(b)
}

// backUpDuring takes a backup at a node, and calls fault once before the first piece.
func backUpDuring(t *harness.T, p *harness.Node, retries int, fault func()) error {
	trip := sync.OnceFunc(fault)
	connect := func(context.Context) (*client.Conn, error) {
		conn, err := t.Dial(p.Addr)
		return client.New(trippingConn{conn, trip}), err
	}
	return (&download{connect: connect, timeout: time.Minute, retries: retries}).run(t.Context(), filepath.Join(t.TempDir(), "backup.rdb"))
}

// TestBackupStartsOver: each of these faults ends an attempt.
func TestBackupStartsOver(t *testing.T) { harness.AlwaysSimulated(t, testBackupStartsOver) }

func testBackupStartsOver(t *harness.T) {
	c := t.StartSpread(4)
	p := c.Nodes[0]
	p.Must("SETRANGE", c.KeyAt(c.ForeignHome(p), "k"), "3000000", "x") // more than the node reads ahead
	restart := func(nodes ...*harness.Node) func() {
		return func() {
			for _, n := range nodes {
				n.Kill()
				n.Start().Ready()
			}
		}
	}
	for _, retries := range []int{0, 5} {
		expect := func(fault string, err error) {
			t.Logf("%s, %d retries: %v", fault, retries, err)
			if (err == nil) != (retries > 0) {
				t.Fail()
			}
		}
		expect("the node restarts", backUpDuring(t, p, retries, restart(p)))
		expect("a supplier restarts", backUpDuring(t, p, retries, restart(c.Nodes[1:]...)))
		resume := p.Stall()
		time.Sleep(time.Second) // a lease expires
		time.AfterFunc(11*time.Second, resume)
		expect("the node is cut off", backUpDuring(t, p, retries, func() {}))
		resume()
	}
}

func TestBackupRetriesOnlyTransientErrors(t *testing.T) {
	for text, want := range map[string]bool{
		"ERR this server takes no backups":                                     false,
		"ERR syntax error":                                                     false,
		"ERR taking a snapshot: mkdir snapshots: permission denied":            false,
		"ERR group 2 gives no snapshot: write state: no space left on device":  false,
		"ERR the groups [2] are abandoned: finish with RAFT SALVAGE first":     false,
		"NOPERM this user has no permissions to run the 'raft|backup' command": false,
		"ERR group 2 gives no snapshot: connection refused":                    true,
		"ERR the backup cannot be read; try again, or ask another node: EOF":   true,
		"ERR no group has owned the slots 1-5 for some time: see RAFT MOVES":   true,
		"ERR taking a snapshot: context canceled":                              true,
		"LOADING Redis is loading the dataset in memory":                       true,
	} {
		if got := isTransient(client.Error(text)); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
