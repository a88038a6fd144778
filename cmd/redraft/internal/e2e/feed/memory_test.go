package feed

import (
	"io"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestStalledConsumerCounts: a reply takes all its memory until its last byte is sent.
func TestStalledConsumerCounts(t *testing.T) { harness.AlwaysSimulated(t, testStalledConsumerCounts) }

func testStalledConsumerCounts(t *harness.T) {
	const size = 12 << 20
	p := t.StartCluster(1, feedOn()...)[0]
	c := newConsumer(p, "NOW")
	p.MustAll("SETRANGE a 12582912 x", "RENAME a b")
	conn, err := t.Dial(p.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(redistest.Timeout))
	if err := client.New(conn).Send(c.request()...); err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, conn, size/2); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	if counted := p.Figure("memory", "mem_clients_normal"); counted < size {
		t.Fatalf("a reply of %d bytes counts as %d", size, counted)
	}
	p.MustAll("CONFIG SET maxmemory-clients 10mb")
	p.AwaitInfo("evicted_clients", "1")
}
