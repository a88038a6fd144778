package routing

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// trickle lets a node hear from the others only n times, 100 ms apart. That is enough for n parts of an upload at most.
func trickle(p *harness.Node, n int) {
	for range n {
		resume := p.Stall()
		time.Sleep(100 * time.Millisecond)
		resume()
		time.Sleep(time.Microsecond)
	}
}

// retryLargeWrite sends a write of nine parts with a token until it gets the reply. disturb runs during each attempt.
func retryLargeWrite(t *harness.T, timeout time.Duration, disturb func(*harness.Node)) {
	nodes := t.StartCluster(3, harness.AvoidElections("--request-timeout", "1000")...)
	value := strings.Repeat("v", 8<<20)
	for attempt := range 8 {
		p := nodes[1+attempt%2]
		conn, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		result := make(chan error, 1)
		go func() {
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(timeout))
			_, err := conn.Do("RAFT", "ONCE", "token", "RPUSH", "list", value)
			result <- err
		}()
		disturb(p)
		err = <-result
		t.Logf("attempt %d: %v", attempt, err)
		if err == nil {
			if n := p.Must("LLEN", "list"); n != int64(1) || attempt == 0 {
				t.Errorf("attempt %d succeeds, and the write was applied %v times", attempt, n)
			}
			return
		}
		time.Sleep(time.Second)
	}
	t.Errorf("no attempt succeeds, and the write was applied %v times", nodes[0].Must("LLEN", "list"))
}

// TestOnceOutlastsClientTimeout: the upload takes longer than the client waits, so a retry must not upload it again.
func TestOnceOutlastsClientTimeout(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		retryLargeWrite(t, 450*time.Millisecond, func(p *harness.Node) { trickle(p, 5) })
	})
}

// TestOnceResumesUpload: the upload takes longer than the time between two outages, so a retry must continue it.
func TestOnceResumesUpload(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		retryLargeWrite(t, time.Minute, func(p *harness.Node) {
			trickle(p, 5)
			resume := p.Stall()
			time.Sleep(4 * time.Second)
			resume()
		})
	})
}

// TestOnceConcurrentUploads: attempts that share an upload all get the first reply, whichever of them completes it.
func TestOnceConcurrentUploads(t *testing.T) { harness.Simulated(t, testOnceConcurrentUploads) }

func testOnceConcurrentUploads(t *harness.T) {
	nodes := t.StartSpread(4).Nodes
	value := strings.Repeat("v", 3<<20)
	harness.RunConcurrently(t, 2*len(nodes), func(i int) error {
		answer, err := nodes[i/2].Ask("RAFT", "ONCE", "token", "RPUSH", "list", value)
		if answer != int64(1) {
			t.Errorf("attempt %d gets %v", i, answer)
		}
		return err
	})
}
