package branch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// testNode has a log and a snapshot. The entries up to the snapshot are not in its log.
type testNode struct {
	entries          []*raft.Log
	snapshot, commit uint64
	term             uint64
	stops, reads     int
}

// parseLog reads entries such as "2a", a command of term 2 from process a, and "3-", an entry of the library.
func parseLog(text string) (entries []*raft.Log) {
	for i, word := range strings.Fields(text) {
		e := &raft.Log{Index: uint64(i + 1), Term: uint64(word[0] - '0'), Type: raft.LogNoop}
		if word[1] != '-' {
			e.Type, e.Data = raft.LogCommand, entry.Append(nil, entry.Head{Incarnation: uint64(word[1])}, nil)
		}
		entries = append(entries, e)
	}
	return entries
}

func (n *testNode) Compacted() uint64 { return n.snapshot }
func (n *testNode) Durable() uint64   { return uint64(len(n.entries)) }

func (n *testNode) ReadCommitted(index uint64, e *raft.Log) error {
	n.reads++
	if index <= n.snapshot || index > n.Durable() {
		return raft.ErrLogNotFound
	}
	*e = *n.entries[index-1]
	return nil
}

// start returns a new Guard, as after a restart.
func (n *testNode) start(dir string) *Guard {
	return New(Options{
		Dir: dir,
		Log: n,
		Snapshot: func() (index, term uint64) {
			if n.snapshot == 0 {
				return 0, 0
			}
			return n.snapshot, n.entries[n.snapshot-1].Term
		},
		CommitIndex: func() uint64 { return n.commit },
		Term:        func() uint64 { return n.term },
		Stop:        func(error) { n.stops++ },
	})
}

// message returns what a leader with a log sends after the entry at previous.
func message(t *testing.T, log string, previous uint64) *raft.AppendEntriesRequest {
	leader := &testNode{entries: parseLog(log)}
	leader.term = leader.entries[len(leader.entries)-1].Term
	m := &raft.AppendEntriesRequest{Term: leader.term, PrevLogEntry: previous, PrevLogTerm: leader.entries[previous-1].Term,
		Entries: leader.entries[previous:]}
	leader.start(t.TempDir()).AddMark(m)
	return m
}

func TestCheckBranch(t *testing.T) {
	for _, test := range []struct {
		name, own, leader          string
		previous, snapshot, commit uint64
		stops                      bool
	}{
		{"the same log", "1- 1a 2- 2b", "1- 1a 2- 2b 3- 3c", 3, 0, 4, false},
		{"a repeated message", "1- 1a 2- 2b", "1- 1a 2- 2b", 1, 4, 4, false},
		{"entries that are not committed", "1- 1a 1a 1a", "1- 1a 2- 2b", 2, 0, 2, false},
		{"a deposed leader", "1- 1a 2- 2b", "1- 1a 1a", 2, 0, 4, false},
		{"committed entries", "1- 1a 1a 1a", "1- 1a 2- 2b", 2, 0, 3, true},
		{"the end of a snapshot", "1- 1a 1a 1a", "1- 1a 2- 2b", 4, 4, 0, true},
		{"within a snapshot", "1- 1a 1a 1a 1a", "1- 1a 2- 2b", 2, 5, 0, true},
		{"the same term in the message", "1- 1a 2- 2b", "1- 1a 2- 2c", 2, 0, 0, true},
		{"the same term before the message", "1- 1a 2- 2b", "1- 1a 2- 2c 3-", 4, 0, 0, true},
		{"the same term within a snapshot", "1- 1a 2- 2b 2b", "1- 1a 2- 2c", 4, 5, 0, true},
		{"a term without commands", "1- 1a 1a 2-", "1- 1a 2- 2c 2c", 4, 0, 0, true},
	} {
		dir := t.TempDir()
		n := &testNode{entries: parseLog(test.own), commit: test.commit}
		n.term = n.entries[len(n.entries)-1].Term
		n.start(dir).Compacting(test.snapshot)
		n.snapshot = test.snapshot
		err := n.start(dir).CheckBranch(message(t, test.leader, test.previous))
		if (err != nil) != test.stops || (n.stops > 0) != test.stops {
			t.Errorf("%s: got the error %v and %d stops", test.name, err, n.stops)
		}
	}
}

// TestInstalledSnapshot: a node learns the author of a snapshot from the message that follows it.
func TestInstalledSnapshot(t *testing.T) {
	dir := t.TempDir()
	n := &testNode{entries: parseLog("1- 1a 2- 2b"), snapshot: 4, term: 2}
	own, other := message(t, "1- 1a 2- 2b", 4), message(t, "1- 1a 2- 2c", 4)
	if err := n.start(dir).CheckBranch(own); err != nil {
		t.Fatal(err)
	}
	g := n.start(dir)
	if g.CheckBranch(other) == nil || g.CheckBranch(own) == nil {
		t.Error("a message has passed after a leader of another branch has sent one")
	}
}

func TestMarkFormat(t *testing.T) {
	want := mark{index: 1, term: 2, incarnation: 3}
	b := want.append(nil)
	if got := fmt.Sprintf("%x", b); got != "00000000000000010000000000000002000000000000000325de1924" {
		t.Errorf("got the bytes %s", got)
	}
	if got := decodeMark(append([]byte("127.0.0.1:6380"), b...)); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := decodeMark([]byte("a-long-host-name.without-a-mark.example:6380")); got != (mark{}) {
		t.Errorf("an address was taken for the mark %v", got)
	}
}

// TestMarkReadsFewEntries: a follower that catches up gets a mark with each message, so its cost must not grow with the log.
func TestMarkReadsFewEntries(t *testing.T) {
	leader := &testNode{entries: parseLog("1a" + strings.Repeat(" 1-", 1000)), term: 1}
	leader.start(t.TempDir()).AddMark(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1000, PrevLogTerm: 1})
	if leader.reads > lookBack {
		t.Errorf("the leader has read %d entries", leader.reads)
	}
}
