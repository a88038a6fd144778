package machinetest

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
)

// NewCopyLog returns the log of a data group without slots. Its first entry has given it a seed that differs from group 0's.
func NewCopyLog(t *testing.T) *Log {
	l := NewLog(t)
	l.M, l.Index = fsm.NewDataMachine(1), 1000
	l.Apply(nil)
	return l
}

// CopySharedFrom copies the shared state from root, which is the Log of group 0, and checks the result.
func (l *Log) CopySharedFrom(root *Log) {
	l.T.Helper()
	item, version := root.M.SharedItem()
	if err := l.M.CheckItem(item); err != nil {
		l.T.Fatal(err)
	}
	l.Expect(fmt.Sprintf(":%d\n", version), item)
	l.RequireSharedOf(root)
}

// RequireSharedOf fails the test unless the machine has the same shared state as root.
func (l *Log) RequireSharedOf(root *Log) {
	l.T.Helper()
	if got, want := DescribeShared(l.M), DescribeShared(root.M); got != want {
		l.T.Fatalf("got\n%.3000s\nwant\n%.3000s", got, want)
	}
}

// DescribeShared returns the shared state of a machine as text.
func DescribeShared(m *fsm.Machine) string {
	text := fmt.Sprintln(m.SharedVersion(), Core(m).State().Seed, Core(m).Level(), len(Core(m).State().Databases), m.AutoBalance(),
		m.MoveRate(), m.Settings())
	for _, u := range m.Access().Users.All() {
		text += fmt.Sprintln(u.Name(), u.Generation(), u.Words())
	}
	for _, l := range scripting.Of(Core(m)).Libraries().All() {
		text += fmt.Sprintln(l.SHA, l.Steps, l.Functions)
	}
	return text
}

// NewDataLog returns the log of a data group that has the shared state of root.
func NewDataLog(root *Log, group int) *Log {
	l := NewLog(root.T)
	l.M = root.M.NewSibling(group)
	l.Apply(nil)
	l.CopySharedFrom(root)
	return l
}

// TwoGroups returns group 0 with all slots, and a data group without slots.
func TwoGroups(t *testing.T) (a, b *Log) {
	a = NewLatestLog(t)
	return a, NewDataLog(a, 1)
}
