//go:build linux

package program

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// idleMost is the most resident memory an idle connection may need, in bytes.
const idleMost = 28 << 10

// TestIdleConnections opens many connections, sends one command over each, and leaves them idle. It measures how much the memory
// of the server process has grown.
func TestIdleConnections(t *testing.T) { harness.Processes(t, testIdleConnections) }

func testIdleConnections(t *harness.T) {
	if harness.RaceDetector {
		t.Skip("skipped with the race detector, which needs additional memory")
	}
	// With few connections, the 32 MB of the garbage collector would distort the result.
	many := map[string]int{"plain": 10000}
	if harness.Nightly() {
		many["TLS"] = 10000
	}
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "server"})
	who, err := identity.Load(identity.Options{CAFile: ca.File})
	if err != nil {
		t.Fatal(err)
	}
	for name, n := range many {
		t.Run(name, func(t *harness.T) {
			tlsPort := t.FreePorts(1)[0]
			p := t.NewNode("node", "--maxclients", "20000", "--tls-port", strconv.Itoa(tlsPort),
				"--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no").Start().Ready()
			addr, config := p.Addr, (*tls.Config)(nil)
			if name == "TLS" {
				addr = "127.0.0.1:" + strconv.Itoa(tlsPort)
				config = who.ClientConfig("localhost")
			}
			p.Must("SET", "key", "value")
			before := residentKB(t, p)
			conns := openIdle(t, n, addr, config)
			if got := fmt.Sprint(p.Must("INFO", "clients")); !strings.Contains(got, fmt.Sprintf("connected_clients:%d\r\n", n+1)) {
				t.Errorf("INFO clients does not show all connections: %s", got)
			}
			after := residentKB(t, p)
			each := (after - before) << 10 / n
			t.Logf("%d idle connections: resident memory %d KB before, %d KB with them, %d bytes each", n, before, after, each)
			if each > idleMost {
				t.Errorf("an idle connection needs %d bytes, want at most %d", each, idleMost)
			}
			for _, c := range conns {
				_ = c.Close()
			}
		})
	}
}

// openIdle opens n connections from several loopback addresses, and executes a GET over each.
func openIdle(t *harness.T, n int, addr string, config *tls.Config) []net.Conn {
	t.Helper()
	conns := make([]net.Conn, n)
	failed := make(chan error, n)
	var running sync.WaitGroup
	for worker := range 8 {
		running.Go(func() {
			for i := worker; i < n; i += 8 {
				d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+i%8))}, Timeout: redistest.Timeout}
				conn, err := d.Dial("tcp", addr)
				if err == nil && config != nil {
					conn = tls.Client(conn, config)
				}
				if err == nil {
					conns[i] = conn
					_ = conn.SetDeadline(time.Now().Add(redistest.Timeout))
					_, err = io.WriteString(conn, "*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n")
				}
				if err == nil {
					_, err = io.ReadFull(conn, make([]byte, len("$5\r\nvalue\r\n")))
				}
				if err != nil {
					failed <- err
					return
				}
			}
		})
	}
	running.Wait()
	select {
	case err := <-failed:
		t.Fatal(err)
	default:
	}
	return conns
}

// residentKB returns the resident memory of a process in KB.
func residentKB(t *harness.T, p *harness.Node) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(b), "VmRSS:")
	kb, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kb
}
