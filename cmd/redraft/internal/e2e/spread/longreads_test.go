package spread

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestLongReadsWhileSlotMoves: a read on a view sees one state, which has all acknowledged writes. The clients use the leader, the
// followers, and a node without a copy, while they write and the slot moves.
func TestLongReadsWhileSlotMoves(t *testing.T) { harness.Simulated(t, testLongReadsWhileSlotMoves) }

func testLongReadsWhileSlotMoves(t *harness.T) {
	c := t.StartSpread(4)
	key := c.KeyAt(c.Nodes[0], "counter")
	// The script needs a view for its long command. It returns how much the counter has changed meanwhile, and whether that was current.
	const script = `local before = redis.call('get', KEYS[1])
		local n = redis.call('sintercard', 1100, unpack(ARGV, 2))
		return {n, redis.call('get', KEYS[1]) - before, before + 0 >= ARGV[1] + 0}`
	set := "{" + key + "}set"
	c.Nodes[0].Must("EVAL", "for i = 1, 100 do redis.call('sadd', KEYS[1], i) end", "1", set)
	sets := strings.Fields(strings.Repeat(set+" ", 1100))
	w := &workload{t: t}
	defer w.stop()
	for _, p := range c.Nodes {
		conn, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		do := func(words ...string) string {
			reply, err := conn.Do(words...)
			if err != nil {
				return err.Error()
			}
			return fmt.Sprint(reply)
		}
		w.repeat(p.Addr, func(int) error {
			time.Sleep(20 * time.Millisecond)
			scripted := do(append([]string{"EVAL_RO", script, "1", key, do("INCR", key)}, sets...)...)
			if plain := do(append([]string{"SINTERCARD", "1100"}, sets...)...); scripted != "[100 0 1]" || plain != "100" {
				return fmt.Errorf("got %s and %s", scripted, plain)
			}
			return nil
		})
	}
	for i := range harness.Size(2, 20) {
		c.Move(strconv.Itoa(harness.KeySlot(key)), c.Nodes[(i+1)%4])
		w.awaitRounds()
	}
}
