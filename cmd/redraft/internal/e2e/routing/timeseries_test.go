package routing

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestTimeSeriesAtEveryNode: in the sharded cluster, each node lacks a copy of some group.
func TestTimeSeriesAtEveryNode(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartUnspread(4)
		p := c.Nodes[0]
		p.MustAll("TS.CREATE {s}", "TS.CREATE sums", "TS.CREATERULE {s} sums AGGREGATION sum 10", "TS.ADD {s} 1 5")
		c.Nodes[1].ExpectError(`"{s}" -> "sums"`, "RAFT", "SPREAD")
		t.ExpectRun(0, "spread --dry-run -p "+p.Port(), "would reject", `"{s}" -> "sums"`)
		p.MustAll("RENAME sums {s}:sums", "RAFT CHECKSPREAD")
		c.Spread()

		// The series are in different groups.
		madd := "TS.MADD {s} 10 1"
		var keys []string
		for i, node := range c.Nodes {
			key := c.KeyAt(node, fmt.Sprint(i, ":"))
			p.Must("TS.CREATE", key, "LABELS", "kind", "heat")
			madd += fmt.Sprintf(" %s %d %d", key, 1+i%2, i)
			keys = append(keys, key)
		}
		expectAnswer(t, p, madd, "[10 1 2 1 2]")
		for _, node := range c.Nodes {
			expectAnswer(t, node, "TS.GET {s}:sums", "[0 5]")
			expectAnswer(t, node, "TS.MREVRANGE - + FILTER kind=heat GROUPBY kind REDUCE sum", "[[kind=heat [] [[2 4] [1 2]]]]")
			if got := node.Must("TS.QUERYINDEX", "kind=heat").([]any); len(got) != len(keys) {
				t.Fatalf("got the keys %v, want %v", got, keys)
			}
			node.ExpectError("at least one matcher", "TS.MGET", "FILTER", "kind!=heat")
		}

		// Of two keys in different groups, at least one is not in the group of {s}.
		for _, key := range keys[:2] {
			p.ExpectError("CROSSSLOT", "TS.CREATERULE", "{s}", key, "AGGREGATION", "sum", "10")
			p.ExpectError("CROSSSLOT", "RENAME", "{s}:sums", key)
			p.Must("COPY", "{s}", key, "REPLACE")
			expectAnswer(t, p, "TS.GET "+key, "[10 1]")
		}

		// A script on keys of several groups runs on copies, so it must declare both ends of a rule.
		const script = "return redis.call('TS.ADD', KEYS[1], 20, 1)"
		p.ExpectError("does not declare", "EVAL", script, "3", "{s}", keys[0], keys[1])
		p.Must("EVAL", script, "4", "{s}", "{s}:sums", keys[0], keys[1])
		expectAnswer(t, p, "TS.RANGE {s}:sums - + LATEST", "[[0 5] [10 1] [20 1]]")
	})
}
