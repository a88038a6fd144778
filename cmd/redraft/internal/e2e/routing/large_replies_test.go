package routing

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestLargeReplies: replies that are too long for the leader's answer, and whose buffers are freed on the way, reach the clients of a
// follower and of a node without a copy.
func TestLargeReplies(t *testing.T) { harness.Simulated(t, testLargeReplies) }

func testLargeReplies(t *harness.T) {
	cluster := t.StartSpread(4)
	tag := "{" + cluster.KeyAt(cluster.Nodes[0], "tag") + "}"
	piece := strings.Repeat("0123456789", 50_000)
	times := harness.Size(35, 150)
	long := slices.Repeat([]any{piece}, times)
	script := "EVAL redis.call('incr',KEYS[1])_local_t={}_for_i=1," + strconv.Itoa(times) + "_do_t[i]=ARGV[1]_end_return_t 1 @n " + piece
	for _, p := range cluster.Nodes {
		c := harness.NewPipeline(t, p, tag)
		c.Run("SET @k "+piece, "OK")
		c.Send(script, "MULTI", "MGET"+strings.Repeat(" @k", times), "PING", "DEL @k", "EXEC")
		for i, want := range []any{long, "OK", "QUEUED", "QUEUED", "QUEUED", []any{long, "PONG", int64(1)}} {
			_ = c.SetDeadline(time.Now().Add(redistest.Timeout))
			got, err := c.Receive()
			if err != nil || !reflect.DeepEqual(got, want) {
				text := fmt.Sprint(got)
				t.Fatalf("%s: reply %d has %d bytes, want %d: %.100s (error %v)", p.Addr, i, len(text), len(fmt.Sprint(want)), text, err)
			}
		}
	}
}
