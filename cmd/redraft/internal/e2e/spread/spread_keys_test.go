package spread

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// With four nodes, each node lacks a copy of one group, so the commands also go through a member.
func TestSpreadKeyspace(t *testing.T) { harness.Simulated(t, testSpreadKeyspace) }

func testSpreadKeyspace(t *harness.T) {
	harness.SkipIfShort(t)
	const keys = 500
	c := t.StartUnspread(4, "--enable-debug-command", "yes")
	first := c.Nodes[0]
	first.Must("DEBUG", "POPULATE", fmt.Sprint(keys))
	names := harness.SortedTexts(first.Must("KEYS", "*"))
	digest := first.Must("DEBUG", "DIGEST")
	values := first.Must(append([]string{"MGET"}, names...)...)
	digests := first.Must(append([]string{"DEBUG", "DIGEST-VALUE"}, names[:20]...)...)
	expect := func(p *harness.Node, want any, words ...string) {
		t.Helper()
		if got := p.Must(words...); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("%.40s on %s: got %.200v, want %.200v", strings.Join(words, " "), p.Name, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
	check := func(p *harness.Node) {
		t.Helper()
		expect(p, keys, "DBSIZE")
		expect(p, digest, "DEBUG", "DIGEST")
		expect(p, digests, append([]string{"DEBUG", "DIGEST-VALUE"}, names[:20]...)...)
		expect(p, values, append([]string{"MGET"}, names...)...)
		if listed, scanned := harness.SortedTexts(p.Must("KEYS", "*")), scanKeys(p); !slices.Equal(listed, names) ||
			!slices.Equal(scanned, names) {
			t.Fatalf("on %s, KEYS returns %d keys and SCAN %d, want %d", p.Name, len(listed), len(scanned), keys)
		}
	}
	c.Admin("RAFT", "SPREAD")
	for i := 0; i < 4 || len(c.Groups()) < 5 || !c.Groups()[0].Slots.IsEmpty(); i++ { // while the slots move
		check(c.Nodes[i%4])
		if i > 10000 {
			t.Fatalf("the cluster is not spread: %v", c.Groups())
		}
	}
	c.Settle()
	for _, p := range c.Nodes {
		check(p)
		key := c.KeyAt(p, "one")
		first.Must("SET", key, "1")
		first.Must("DEBUG", "OBJECT", key)
		first.Must("MEMORY", "USAGE", key)
		expect(first, 1, "DEL", key, "nothing")
	}
	first.Must("DEBUG", "RELOAD")
	check(first)

	recorded := first.Must("RAFT", "DIGEST").([]any)
	if len(recorded) != 2+4 {
		t.Fatalf("RAFT DIGEST returns %v", recorded)
	}
	one := recorded[2].([]any)
	redistest.Eventually(t, "the digest of a data group in INFO", func() error {
		line := fmt.Sprintf("raft_digest_group%d:index=%d,digest=%s", one...)
		if n := len(slices.DeleteFunc(slices.Clone(c.Nodes), func(p *harness.Node) bool {
			return !strings.Contains(p.Must("INFO", "raft").(string), line)
		})); n != 3 {
			return fmt.Errorf("%d nodes show %s", n, line)
		}
		return nil
	})

	target := t.StartCluster(1)[0]
	host, port, _ := strings.Cut(target.Addr, ":")
	for _, p := range c.Nodes {
		key := c.KeyAt(p, "migrated")
		first.Must("SET", key, "1")
		expect(first, "OK", "MIGRATE", host, port, key, "0", "20000")
		expect(first, 0, "EXISTS", key)
	}
	expect(target, 4, "DBSIZE")

	c.Admin("RAFT", "GATHER")
	first.Must("FLUSHALL")
	c.Settle()
	expect(first, 0, "DBSIZE")
}

// scanKeys returns the keys that SCAN finds, in order.
func scanKeys(p *harness.Node) (keys []string) {
	for cursor := "0"; ; {
		page := p.Must("SCAN", cursor, "COUNT", "100").([]any)
		keys = append(keys, harness.SortedTexts(page[1])...)
		cursor = page[0].(string)
		if cursor == "0" {
			slices.Sort(keys)
			return keys
		}
	}
}
