package harness

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strconv"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// firstSimulatedPort is the first port of an in-memory network.
const firstSimulatedPort = 7001

// FreePorts returns n consecutive ports that are reserved for the test. So are the ports 10000 above them, the default cluster ports.
func (t *T) FreePorts(n int) (ports []int) {
	t.Helper()
	var first int
	if s := t.simulation; s != nil {
		first, s.nextPort = s.nextPort, s.nextPort+n
	} else {
		first = redistest.FreePorts(t, n)
	}
	for i := range n {
		ports = append(ports, first+i)
	}
	return ports
}

// FreePort returns one port from FreePorts, as text.
func (t *T) FreePort() string {
	t.Helper()
	return strconv.Itoa(t.FreePorts(1)[0])
}

// DialContext opens a connection in the network of the test, as net.Dialer does.
func (t *T) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if t.simulation != nil {
		return t.simulation.network.DialContext(ctx, network, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// Dial opens a TCP connection in the network of the test.
func (t *T) Dial(addr string) (net.Conn, error) {
	return t.DialContext(context.Background(), "tcp", addr)
}

// Listen listens on a free port in the network of the test, until the test ends.
func (t *T) Listen() net.Listener {
	t.Helper()
	listen := new(net.ListenConfig).Listen
	if t.simulation != nil {
		listen = t.simulation.network.Listen
	}
	l, err := listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// Connect connects a client to a server. Each command times out after redistest.Timeout, unless the test sets a deadline.
func (t *T) Connect(addr string) (*client.Conn, error) { return connect(t, addr, nil) }

func connect(dialer client.Dialer, addr string, tlsConfig *tls.Config) (*client.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), redistest.Timeout)
	defer cancel()
	c, err := client.Dial(ctx, dialer, addr, tlsConfig)
	if err != nil {
		return nil, err
	}
	c.Conn = &renewingConn{Conn: c.Conn}
	return c, nil
}

// HTTP returns a client for the network of the test. It opens a new connection for each request.
func (t *T) HTTP() *http.Client {
	return &http.Client{Timeout: redistest.Timeout, Transport: &http.Transport{DialContext: t.DialContext, DisableKeepAlives: true}}
}
