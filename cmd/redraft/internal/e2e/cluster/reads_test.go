package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestReadsSeeWritesOfOthers writes through one connection and reads through another, again and again: both at the same follower, and at
// two different nodes. As soon as a write is acknowledged, every read must see it.
func TestReadsSeeWritesOfOthers(t *testing.T) { harness.Simulated(t, testReadsSeeWritesOfOthers) }

func testReadsSeeWritesOfOthers(t *harness.T) {
	nodes := t.StartCluster(3)
	lead := harness.Leader(t, nodes)
	followers := slices.Delete(slices.Clone(nodes), lead, lead+1)
	for _, pair := range []struct {
		name           string
		writer, reader *harness.Node
	}{
		{"the same follower", followers[0], followers[0]},
		{"two followers", followers[0], followers[1]},
		{"the leader and a follower", nodes[lead], followers[1]},
	} {
		writer, err := pair.writer.Connect()
		if err != nil {
			t.Fatal(err)
		}
		reader, err := pair.reader.Connect()
		if err != nil {
			t.Fatal(err)
		}
		if err := writeAndRead(t, writer, reader, pair.name); err != nil {
			t.Errorf("%s: %v", pair.name, err)
		}
		writer.Close()
		reader.Close()
	}
}

// writeAndRead writes new values to a key with one client and reads them with another, 500 times or as often as a busy machine can in
// ten seconds. The long form does it 10,000 times.
func writeAndRead(t *harness.T, writer, reader *client.Conn, key string) error {
	rounds := 500
	limit := 10 * time.Second
	if harness.Nightly() {
		rounds = 10000
		limit = 5 * time.Minute
	}
	end := time.Now().Add(limit)
	_ = writer.SetDeadline(end.Add(redistest.Timeout))
	_ = reader.SetDeadline(end.Add(redistest.Timeout))
	var took []time.Duration
	for len(took) < rounds && time.Now().Before(end) {
		want := fmt.Sprint(len(took))
		if _, err := writer.Do("SET", key, want); err != nil {
			return fmt.Errorf("writing %s: %w", want, err)
		}
		began := time.Now()
		got, err := reader.Do("GET", key)
		took = append(took, time.Since(began))
		if err != nil || got != want {
			return fmt.Errorf("after %s was written, a read returned %v, %v", want, got, err)
		}
	}
	slices.Sort(took)
	t.Logf("%s: %d reads, median %v, longest %v", key, len(took), took[len(took)/2], took[len(took)-1])
	return nil
}

// TestWaitAtEveryNode: WAIT must count both other nodes, at a follower as at the leader.
func TestWaitAtEveryNode(t *testing.T) { harness.Simulated(t, testWaitAtEveryNode) }

func testWaitAtEveryNode(t *harness.T) {
	for _, p := range t.StartCluster(3) {
		c, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Do("SET", "key", "value"); err != nil {
			t.Fatal(err)
		}
		if n, err := c.Do("WAIT", "2", "20000"); n != int64(2) {
			t.Errorf("WAIT 2 at %s returned %v, %v", p.Name, n, err)
		}
	}
}
