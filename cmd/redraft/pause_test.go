package main

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestNoStaleReadAfterPause suspends the leader until the others have elected a new leader and changed a key. When the old leader
// resumes, it finds reads that clients have sent in the meantime. It must return the new value. Its lease is over, because the
// boot-time clock has advanced during the pause. The clients were connected to a leader, so the level session, which the node has as
// a follower, does not apply to them.
func TestNoStaleReadAfterPause(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, "--read-consistency", "session")
	rounds, reads := 3, 50
	if nightly() {
		rounds, reads = 20, 400
	}
	t.Logf("%d pauses with %d reads each", rounds, reads)
	for round := range rounds {
		lead := leader(t, nodes)
		former, others := nodes[lead], slices.Delete(slices.Clone(nodes), lead, lead+1)
		former.must("SET", "key", fmt.Sprintf("old %d", round))
		conns := make([]net.Conn, reads)
		for i := range conns {
			conn, err := net.Dial("tcp", former.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(testTimeout))
			conns[i] = conn
		}
		former.must("GET", "key") // by now, the node has accepted all connections
		sendSignal(t, former, syscall.SIGSTOP)
		changed := fmt.Sprintf("new %d", round)
		eventually(t, "a write through another leader", func() error {
			for _, p := range others { // a write that is forwarded to the suspended leader would take a long time
				if addr, err := p.status("leader_addr"); err != nil || addr == "" || addr == former.addr {
					return fmt.Errorf("the leader is %q (error %v)", addr, err)
				}
			}
			_, err := others[0].ask("SET", "key", changed)
			return err
		})
		for _, conn := range conns {
			if _, err := fmt.Fprint(conn, "GET key\r\n"); err != nil {
				t.Fatal(err)
			}
		}
		sendSignal(t, former, syscall.SIGCONT)
		for _, conn := range conns {
			r := bufio.NewReader(conn)
			reply, err := r.ReadString('\n')
			if err == nil && strings.HasPrefix(reply, "$") {
				reply, err = r.ReadString('\n')
			}
			if reply = strings.TrimSpace(reply); err != nil || reply != changed {
				t.Errorf("round %d: a read after the pause returned %q, %v, want %q", round, reply, err, changed)
			}
		}
		former.ready()
	}
}
