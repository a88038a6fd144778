package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestWithoutQuorum starts only one of two nodes. Until the other node is back, this node must report its state, answer `redraft
// ping`, and answer stale reads from the data on its disk. It must refuse everything else.
func TestWithoutQuorum(t *testing.T) { harness.Simulated(t, testWithoutQuorum) }

func testWithoutQuorum(t *harness.T) {
	nodes := t.StartCluster(2)
	nodes[harness.Leader(t, nodes)].Must("SET", "key", "value")
	p := nodes[1]
	p.Expect([]string{"key"}, []string{"value"})
	p.Must("SAVE")
	saved := p.Must("LASTSAVE")
	for _, n := range nodes {
		n.Stop()
	}
	p.Args = append(p.Args, "--request-timeout", "100")
	p.Start()
	redistest.Eventually(t, "the node to answer PING", func() error {
		_, err := p.Ask("PING")
		return err
	})
	out, errs, status := t.Redraft("ping", "--port", p.Port())
	if status != 0 {
		t.Errorf("redraft ping: status %d\n%s%s", status, out, errs)
	}
	info := fmt.Sprint(p.Must("INFO"))
	for _, line := range []string{"loading:0", "role:slave", "master_link_status:down", "raft_joined:0", "redraft_version:test",
		fmt.Sprintf("rdb_last_save_time:%v", saved), "rdb_saves:0", "rdb_last_bgsave_time_sec:-1"} {
		if !strings.Contains(info, "\r\n"+line+"\r\n") {
			t.Errorf("INFO lacks the line %s", line)
		}
	}
	c, err := p.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, words := range [][]string{{"GET", "key"}, {"SET", "key", "other"}, {"CONFIG", "SET", "requirepass", "x"}} {
		var refusal client.Error
		if answer, err := c.Do(words...); !errors.As(err, &refusal) || !strings.HasPrefix(err.Error(), "CLUSTERDOWN") {
			t.Errorf("%q returned %v, %v, want CLUSTERDOWN", words, answer, err)
		}
	}
	if _, err := c.Do("RAFT", "CONSISTENCY", "stale"); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Do("GET", "key"); err != nil || got != "value" {
		t.Errorf("a stale read returned %v, %v", got, err)
	}
	nodes[0].Start().Ready()
	p.Ready()
	harness.Agree(t, nodes)
	if got := p.Must("GET", "key"); got != "value" {
		t.Errorf("GET returned %v after the other node was started", got)
	}
}
