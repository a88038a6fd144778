package routing

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestIndexChangeInScript: a follower of group 0 has to find out that a script which it has forwarded has changed an index.
func TestIndexChangeInScript(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		startSpread(t, 4).runAs([]role{home, localCopy, relay}, check{"index change", indexChangeInScript})
	})
}

func indexChangeInScript(p place) {
	c := p.dial()
	index := p.newName()
	c.Send("EVAL return(redis.call(unpack(ARGV))) 0 FT.CREATE "+index+" SKIPINITIALSCAN SCHEMA n NUMERIC", "HSET @a n 1")
	c.Expect("OK", "1")
	if got := harness.AsText(p.root.Must("FT.SEARCH", index, "*", "LIMIT", "0", "0")); got != "[1]" {
		p.t.Errorf("the index has %s documents, want the one that was written after the script", got)
	}
}
