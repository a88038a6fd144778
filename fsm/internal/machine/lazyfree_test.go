package machine_test

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestFreeingIsSpread: after a large value was deleted, each entry may free only a small part of it, because all clients wait for the
// entry. But deleted values must not pile up.
func TestFreeingIsSpread(t *testing.T) {
	t.Parallel()
	const members, batch = 100_000, 1000
	l := machinetest.NewLog(t)
	pending := func() int64 { return l.M.Stats().Memory.Pending }
	var size int64 // of the value
	for round := range 4 {
		for i := 0; i < members; i += batch {
			words := []string{"SADD", "set"}
			for j := range batch {
				words = append(words, fmt.Sprint("member:", i+j))
			}
			l.Ask(words...)
		}
		l.Ask("DEL", "set")
		if round == 0 {
			size = pending()
		}
		if now := pending(); now > size*11/10 {
			t.Fatalf("round %d: %d bytes wait to be freed, and the value had %d", round, now, size)
		}
	}
	for before := pending(); before > 0; {
		l.Ask("SET", "k", "v")
		now := pending()
		if freed := before - now; freed > size/50 {
			t.Fatalf("an entry has freed %d of %d bytes", freed, size)
		} else if freed == 0 {
			t.Fatalf("an entry has freed nothing of %d bytes", before)
		}
		before = now
	}
}
