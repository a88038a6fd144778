package machine_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// TestSkip skips an entry. The snapshot must contain that, in a format that the first version refuses.
func TestSkip(t *testing.T) {
	t.Parallel()
	m := fsm.New()
	m.Apply(1, 1, 1, 1, [][]byte{machine.Item("set", "a", "1")}, nil)
	m.Skip(2, 1, "2:0badcafe")
	m.Apply(3, 1, 1, 1, [][]byte{machine.Item("set", "b", "1")}, nil)
	write, release, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	var b bytes.Buffer
	if err := write(&b); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(b.String(), "redraft-format"+"\x012") {
		t.Error("the first version would accept the snapshot, and forget the skipped entry")
	}
	n := fsm.New()
	if err := n.Restore(&b); err != nil {
		t.Fatal(err)
	}
	if index, _ := n.Applied(); index != 3 || !slices.Equal(n.Skipped(), []string{"2:0badcafe"}) {
		t.Errorf("after a restore: got index %d, skipped entries %q", index, n.Skipped())
	}
}
