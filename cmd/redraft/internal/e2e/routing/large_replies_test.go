package routing

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestLargeReplies: replies that are too long for the leader's answer, and whose buffers are freed on the way, reach the clients of a
// follower and of a node without a copy.
func TestLargeReplies(t *testing.T) { harness.Simulated(t, testLargeReplies) }

func testLargeReplies(t *harness.T) {
	cluster := t.StartSpread(4)
	tag, piece, times := "{"+cluster.KeyAt(cluster.Nodes[0], "tag")+"}", strings.Repeat("0123456789", 50_000), harness.Size(35, 150)
	long := "[" + strings.Repeat(piece+" ", times-1) + piece + "]"
	script := "EVAL redis.call('incr',KEYS[1])_local_t={}_for_i=1," + strconv.Itoa(times) + "_do_t[i]=ARGV[1]_end_return_t 1 @n " + piece
	for _, p := range cluster.Nodes {
		c := harness.NewPipeline(t, p, tag)
		c.Run("SET @k "+piece, "OK")
		c.Send(script, "MULTI", "MGET"+strings.Repeat(" @k", times), "PING", "DEL @k", "EXEC")
		for i, want := range []string{long, "OK", "QUEUED", "QUEUED", "QUEUED", "[" + long + " PONG 1]"} {
			if got := c.Reply(); got != want {
				t.Fatalf("%s: reply %d has %d bytes, want %d: %.100s", p.Addr, i, len(got), len(want), got)
			}
		}
	}
}
