package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// With four nodes, each node lacks a copy of one group, so the commands also go through a member.
func TestSpreadKeyspace(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const keys = 500
	c := startUnspread(t, 4, "--enable-debug-command", "yes")
	first := c.nodes[0]
	first.must("DEBUG", "POPULATE", fmt.Sprint(keys))
	names, digest := sortedTexts(first.must("KEYS", "*")), first.must("DEBUG", "DIGEST")
	values := first.must(append([]string{"MGET"}, names...)...)
	digests := first.must(append([]string{"DEBUG", "DIGEST-VALUE"}, names[:20]...)...)
	expect := func(p *process, want any, words ...string) {
		t.Helper()
		if got := p.must(words...); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("%.40s on %s: got %.200v, want %.200v", strings.Join(words, " "), p.name, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
	check := func(p *process) {
		t.Helper()
		expect(p, keys, "DBSIZE")
		expect(p, digest, "DEBUG", "DIGEST")
		expect(p, digests, append([]string{"DEBUG", "DIGEST-VALUE"}, names[:20]...)...)
		expect(p, values, append([]string{"MGET"}, names...)...)
		if listed, scanned := sortedTexts(p.must("KEYS", "*")), scanKeys(p); !slices.Equal(listed, names) || !slices.Equal(scanned, names) {
			t.Fatalf("on %s, KEYS returns %d keys and SCAN %d, want %d", p.name, len(listed), len(scanned), keys)
		}
	}
	c.admin("RAFT", "SPREAD")
	for i := 0; i < 4 || len(c.groups()) < 5 || !c.groups()[0].slots.IsEmpty(); i++ { // while the slots move
		if check(c.nodes[i%4]); i > 10000 {
			t.Fatalf("the cluster is not spread: %v", c.groups())
		}
	}
	c.settle()
	for _, p := range c.nodes {
		check(p)
		key := c.keyAt(p, "one")
		first.must("SET", key, "1")
		first.must("DEBUG", "OBJECT", key)
		first.must("MEMORY", "USAGE", key)
		expect(first, 1, "DEL", key, "nothing")
	}
	first.must("DEBUG", "RELOAD")
	check(first)

	recorded := first.must("RAFT", "DIGEST").([]any)
	if len(recorded) != 2+4 {
		t.Fatalf("RAFT DIGEST returns %v", recorded)
	}
	one := recorded[2].([]any)
	eventually(t, "the digest of a data group in INFO", func() error {
		line := fmt.Sprintf("raft_digest_group%d:index=%d,digest=%s", one...)
		if n := len(slices.DeleteFunc(slices.Clone(c.nodes), func(p *process) bool {
			return !strings.Contains(p.must("INFO", "raft").(string), line)
		})); n != 3 {
			return fmt.Errorf("%d nodes show %s", n, line)
		}
		return nil
	})

	target := startCluster(t, 1)[0]
	host, port, _ := strings.Cut(target.addr, ":")
	for _, p := range c.nodes {
		key := c.keyAt(p, "migrated")
		first.must("SET", key, "1")
		expect(first, "OK", "MIGRATE", host, port, key, "0", "20000")
		expect(first, 0, "EXISTS", key)
	}
	expect(target, 4, "DBSIZE")

	c.admin("RAFT", "GATHER")
	first.must("FLUSHALL")
	c.settle()
	expect(first, 0, "DBSIZE")
}

// scanKeys returns the keys that SCAN finds, in order.
func scanKeys(p *process) (keys []string) {
	for cursor := "0"; ; {
		page := p.must("SCAN", cursor, "COUNT", "100").([]any)
		keys = append(keys, sortedTexts(page[1])...)
		if cursor = page[0].(string); cursor == "0" {
			slices.Sort(keys)
			return keys
		}
	}
}
