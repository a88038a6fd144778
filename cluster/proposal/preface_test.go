package proposal

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cluster/entry"
)

// failedFuture is Raft's answer to an entry that it has lost.
type failedFuture struct{}

func (failedFuture) Error() error  { return errors.New("lost") }
func (failedFuture) Index() uint64 { return 1 }
func (failedFuture) Response() any { return nil }

// TestPreface: a preface moves the sinks and the sources along with their items, and does not count as applied for the proposals.
func TestPreface(t *testing.T) {
	p, l := newTestProposer(), BeginLeadership(nil)
	var continued []bool
	p.SetPreface(func(continues bool) []byte {
		continued = append(continued, continues)
		return []byte("preface")
	})
	send := func() *Batch {
		b := p.sent(t, "sink")
		b.leadership = l
		b.sources = []entry.Source{{Request: 7, Count: 1}}
		items, sources := p.withPreface(b, l)
		if got := fmt.Sprintf("%s %v %d %d", items, b.Sinks(), sources[0].First, b.sources[0].First); got != "[preface k=v] [<nil> sink] 1 0" {
			t.Fatalf("got %s", got)
		}
		return b
	}

	p.await(send(), failedFuture{})
	whole := send()
	p.Finish(p.Take(p.head(whole), 7), 7, 1, 2)
	cut := send()
	p.Finish(p.Take(p.head(cut), 8), 8, 1, 1)
	if whole.applied != 1 || cut.applied != 0 || len(p.queue) != 1 || len(p.queue[0].items) != 1 {
		t.Errorf("%d and %d items count as applied, and %d batches are queued", whole.applied, cut.applied, len(p.queue))
	}
	if want := []bool{false, false, true}; !slices.Equal(continued, want) {
		t.Errorf("continues was %v, want %v", continued, want)
	}
}
