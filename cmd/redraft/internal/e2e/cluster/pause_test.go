package cluster

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestNoStaleReadAfterPause suspends the leader until the others have elected a new leader and changed a key. When the old leader
// resumes, it finds reads that clients have sent in the meantime. It must return the new value. Its lease is over, because the
// boot-time clock has advanced during the pause. The clients were connected to a leader, so the level session, which the node has as
// a follower, does not apply to them.
func TestNoStaleReadAfterPause(t *testing.T) { harness.Processes(t, testNoStaleReadAfterPause) }

func testNoStaleReadAfterPause(t *harness.T) {
	nodes := t.StartCluster(3, "--read-consistency", "session")
	rounds, reads := 3, 50
	if harness.Nightly() {
		rounds, reads = 20, 400
	}
	t.Logf("%d pauses with %d reads each", rounds, reads)
	for round := range rounds {
		lead := harness.Leader(t, nodes)
		former := nodes[lead]
		others := slices.Delete(slices.Clone(nodes), lead, lead+1)
		former.Must("SET", "key", fmt.Sprintf("old %d", round))
		conns := make([]net.Conn, reads)
		for i := range conns {
			conn, err := net.Dial("tcp", former.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(redistest.Timeout))
			conns[i] = conn
		}
		former.Must("GET", "key") // by now, the node has accepted all connections
		former.Signal(syscall.SIGSTOP)
		changed := fmt.Sprintf("new %d", round)
		redistest.Eventually(t, "a write through another leader", func() error {
			for _, p := range others { // a write that is forwarded to the suspended leader would take a long time
				if addr, err := p.Status("leader_addr"); err != nil || addr == "" || addr == former.Addr {
					return fmt.Errorf("the leader is %q (error %v)", addr, err)
				}
			}
			_, err := others[0].Ask("SET", "key", changed)
			return err
		})
		for _, conn := range conns {
			if _, err := fmt.Fprint(conn, "GET key\r\n"); err != nil {
				t.Fatal(err)
			}
		}
		former.Signal(syscall.SIGCONT)
		for _, conn := range conns {
			r := bufio.NewReader(conn)
			reply, err := r.ReadString('\n')
			if err == nil && strings.HasPrefix(reply, "$") {
				reply, err = r.ReadString('\n')
			}
			reply = strings.TrimSpace(reply)
			if err != nil || reply != changed {
				t.Errorf("round %d: a read after the pause returned %q, %v, want %q", round, reply, err, changed)
			}
		}
		former.Ready()
	}
}
