package overview

import (
	"fmt"
	"strings"
	"testing"
)

// TestUndoOfShardedCluster: the entries of the groups must be sorted into flushes, and the exports must cover all entries.
func TestUndoOfShardedCluster(t *testing.T) {
	const low, high = "0-8191", "8192-9000%2C9001-16383"
	info := "undo_node0:id=a,addr=h:1,known=1\r\nundo_node1:id=b,addr=h:2,known=1,self=1\r\nundo_node2:id=c,addr=h:3,known=1\r\n"
	for i, e := range []struct {
		nodes                string
		group, seconds, keys int
		slots                string
	}{
		{"abc", 0, 1, 0, ""}, {"ac", 1, 2, 5, low}, {"bc", 2, 3, 6, high}, // c has all entries
		{"abc", 0, 4, 0, ""}, {"a", 1, 5, 1, low}, {"b", 2, 6, 1, high}, // no node has
		{"abc", 0, 7, 0, ""}, {"a", 1, 8, 0, low}, {"b", 2, 9, 0, high}, // there were no keys
		{"a", 1, 10, 3, low}, {"b", 2, 60, 4, high}, // too far apart
	} {
		for _, node := range e.nodes {
			info += fmt.Sprintf("undo_flush0:node=%c,group=%d,index=%d,time=%d000,command=FLUSHALL,keys=%d,part=1,slots=%s\r\n",
				node, e.group, i+1, e.seconds, e.keys, e.slots)
		}
	}
	u := ParseUndo(info)
	var got []string
	for _, f := range u.Flushes {
		text := fmt.Sprintf("%d keys, %d missing:", f.Keys, f.MissingSlots())
		for _, e := range f.Exports(u.Nodes) {
			text += " " + e.Entry + " at " + e.Node.Name
		}
		got = append(got, text)
	}
	want := "4 keys, 8192 missing: 2/11 at h:2; 3 keys, 8192 missing: 1/10 at h:1; 2 keys, 0 missing: 4 at h:2 1/5 at h:1; " +
		"11 keys, 0 missing: 1 at h:3"
	if strings.Join(got, "; ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if f := u.Find("2/3"); f == nil || f.Keys != 11 || u.Find("7") != nil {
		t.Errorf("found %+v for the entry 2/3, and %+v for a flush without keys", f, u.Find("7"))
	}
}
