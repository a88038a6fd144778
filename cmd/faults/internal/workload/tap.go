package workload

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// tappedBytes is how much of each write and read a tap keeps.
const tappedBytes = 200

// A tap records what clients send and receive, for the timeline of a failed run. Any goroutine may use it.
type tap struct {
	mu    sync.Mutex
	lines []testbed.Line // with the raw bytes
}

// nodesFor returns copies of nodes for one client. The tap records all connections made through the copies, under the client's number.
func (t *tap) nodesFor(client int, nodes []*testbed.Node) (copies []*testbed.Node) {
	ids := map[string]string{}
	for _, n := range nodes {
		ids[n.Addr] = n.ID
		tapped := *n
		tapped.Dialer = t.dialer(n.Dialer, fmt.Sprint("c", client), ids)
		copies = append(copies, &tapped)
	}
	return copies
}

// dialer wraps dial so that its connections are recorded. ids maps each node's address to its ID.
func (t *tap) dialer(dial node.Dialer, client string, ids map[string]string) node.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return &tappedConn{Conn: conn, tap: t, client: client, node: ids[addr]}, nil
	}
}

// readable returns the lines without the framing of RESP.
func (t *tap) readable() []testbed.Line {
	t.mu.Lock()
	defer t.mu.Unlock()
	lengths := regexp.MustCompile(`[*$]\d+\r\n`)
	lines := slices.Clone(t.lines)
	for i := range lines {
		words := strings.ReplaceAll(lengths.ReplaceAllString(lines[i].What, ""), "\r\n", " ")
		lines[i].What = strings.Trim(fmt.Sprintf("%q", words), `" `)
	}
	return lines
}

type tappedConn struct {
	net.Conn
	tap          *tap
	client, node string
	inLongReply  bool // the last read filled its buffer, so the next one probably continues the same reply
}

func (c *tappedConn) Write(p []byte) (int, error) {
	c.record(" gets: ", p)
	return c.Conn.Write(p)
}

func (c *tappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.record(" fails: ", []byte(err.Error()))
	} else if !c.inLongReply {
		c.record(" replies: ", p[:n])
	}
	c.inLongReply = n == len(p)
	return n, err
}

func (c *tappedConn) record(verb string, p []byte) {
	line := testbed.Line{At: time.Now(), Who: c.client, What: c.node + verb + string(p[:min(len(p), tappedBytes)])}
	c.tap.mu.Lock()
	defer c.tap.mu.Unlock()
	c.tap.lines = append(c.tap.lines, line)
}
