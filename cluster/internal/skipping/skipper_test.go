package skipping

import (
	"testing"

	"github.com/redraftdb/redraft/cluster/entry"
)

// skippingMachine skips the next entry, which has the given name, just after it has returned its list of skipped entries.
type skippingMachine struct {
	index   uint64
	name    string
	skipped []string
}

func (m *skippingMachine) Applied() (index, term uint64) { return m.index, 1 }

func (m *skippingMachine) Skipped() []string {
	before := m.skipped
	m.index++
	m.skipped = append(m.skipped, m.name)
	return before
}

// TestSkipDuringComparison: a node skips an entry while it compares its list of skipped entries with those of the voters. The
// comparison must not conclude that the node has applied this entry.
func TestSkipDuringComparison(t *testing.T) {
	t.Parallel()
	const index = 3
	name := entry.Name(index+1, []byte("abcd"))
	skipper := &Skipper{
		Machine:      &skippingMachine{index: index, name: name},
		DiscardState: func(why string) { t.Errorf("the node discards its state: %s", why) },
	}
	list := voterSkipList{Names: []string{name}, Applied: index}
	if err := skipper.decide(skipLists{Voters: 3, Answers: []voterSkipList{list, list}}); err != nil {
		t.Errorf("decide returned %v", err)
	}
}
