package spread

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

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

// A trippingNetwork dials connections that call trip.
type trippingNetwork struct {
	cli.Network
	trip func()
}

func (n trippingNetwork) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return trippingConn{conn, n.trip}, nil
}

// backUpDuring takes a backup at a node, and calls fault once before the first piece.
func backUpDuring(t *harness.T, p *harness.Node, retries int, fault func()) error {
	var said strings.Builder
	program := t.SimulatedProgram(io.Discard, &said)
	program.Network = trippingNetwork{program.Network, sync.OnceFunc(fault)}
	file := filepath.Join(t.TempDir(), "backup.rdb")
	status := program.Main([]string{"backup", "--from", p.Addr, "--timeout", "1m", "--retries", strconv.Itoa(retries), file})
	if status != 0 {
		return errors.New(said.String())
	}
	return nil
}

// TestBackupStartsOver: each of these faults ends an attempt.
func TestBackupStartsOver(t *testing.T) { harness.AlwaysSimulated(t, testBackupStartsOver) }

func testBackupStartsOver(t *harness.T) {
	c := t.StartSpread(4)
	p := c.Nodes[0]
	p.Must("SETRANGE", c.KeyAt(c.NodeWithHomeNotOn(p), "k"), "3000000", "x") // more than the node reads ahead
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
