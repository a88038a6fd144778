package backup

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
)

// recordedGroup is a machine with an archive.Log of what it has applied.
type recordedGroup struct {
	*fsm.Machine
	entries []archive.Entry
}

func (g *recordedGroup) Range() (first, last uint64)              { return 1, uint64(len(g.entries)) }
func (g *recordedGroup) Read(index uint64) (archive.Entry, error) { return g.entries[index-1], nil }

func (g *recordedGroup) apply(timestamp int64, items ...[]byte) {
	index := uint64(len(g.entries) + 1)
	head := entry.Head{Timestamp: max(timestamp, g.Clock()), Seed: 1}
	g.entries = append(g.entries, archive.Entry{Index: index, Term: 1, Kind: archive.Command, Data: entry.Append(nil, head, items)})
	g.Apply(index, 1, head.Timestamp, head.Seed, items, nil)
}

func setItem(value string) []byte {
	return logitem.Append(nil, 0, bytes.Fields([]byte("SET k "+value)))
}

// archiveMove writes the archives of a move from group 0 to group 1, whose clock is ahead by skew. The key is set at the times 1000 and
// 1020 of group 0, and at 1200 of group 1.
func archiveMove(t *testing.T, empty *fsm.Machine, skew int64) (dir string) {
	source := &recordedGroup{Machine: empty.NewSibling(0)}
	target := &recordedGroup{Machine: empty.NewSibling(1)}
	_, level := source.FeatureLevels()
	a := fsm.Attempt{From: 0, To: 1, Number: 1, Slots: slots.All()}
	source.apply(1000, fsm.SetLevel(level), setItem("first"))
	shared, _ := source.SharedItem()
	target.apply(900, shared)
	source.apply(1010, fsm.Leave(a))
	target.apply(1010+skew, fsm.Arrive(a))
	sender, err := source.Send(a)
	must(t, err)
	defer sender.Close()
	source.apply(1020, setItem("second"))
	source.apply(1030, fsm.Freeze(a))
	for item, err := sender.Next(1 << 20); item != nil || err != nil; item, err = sender.Next(1 << 20) {
		must(t, err)
		target.apply(1030+skew, item)
	}
	source.apply(1040, fsm.Give(a, sender.Receipt()))
	target.apply(1050+skew, fsm.Take(a, source.Ownership().Receipt))
	source.apply(1060, fsm.Drop(a))
	target.apply(1200, setItem("third"))
	source.apply(2000)
	target.apply(2000)
	return archiveGroups(t, source, target)
}

// archiveGroups writes the archives of the groups 0, 1 and so on.
func archiveGroups(t *testing.T, groups ...*recordedGroup) (dir string) {
	dir = t.TempDir()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for number, g := range groups {
		archive.NewWriter(filepath.Join(dir, strconv.Itoa(number)), logName("c", number), "a", g, slog.New(slog.DiscardHandler)).Run(ended)
	}
	return dir
}

func rebuildAt(t *testing.T, empty *fsm.Machine, dir string, target Target) *State {
	catalog, err := Find([]string{dir}, "")
	must(t, err)
	r := Rebuild{Catalog: catalog, NewMachine: empty.NewSibling, Dir: t.TempDir(), Applied: func(int, uint64, int64) {},
		Warn: func(err error) { t.Error(err) }}
	state, err := r.To(t.Context(), target)
	must(t, err)
	return state
}

// TestSamePointDuringMove: at each moment of a move, the state has the key exactly once, with the value of that time.
func TestSamePointDuringMove(t *testing.T) {
	t.Parallel()
	empty := fsm.New()
	at := func(ms int64) Target { return Target{Time: time.UnixMilli(ms)} }
	for _, skew := range []int64{-45, 0, 100} {
		dir := archiveMove(t, empty, skew)
		for target, want := range map[Target]string{at(1015): "first", at(1035): "second", at(1045): "second", at(1055): "second",
			at(1065): "second", at(1155): "second", at(1200): "third", {}: "third", {Index: 5}: "second", {Group: 1, Index: 5}: "third"} {
			state := rebuildAt(t, empty, dir, target)
			file := new(bytes.Buffer)
			must(t, state.Check())
			must(t, state.write(file))
			values := regexp.MustCompile("\x05first|\x06second|\x05third") // with their lengths, since names of parameters have "second" too
			if got := values.FindAllString(file.String(), -1); len(got) != 1 || got[0][1:] != want {
				t.Errorf("skew %d, target %v: got %q, want %s", skew, target, got, want)
			}
		}
		// Without the target's log, nothing proves that the source's copy is current.
		if rebuildAt(t, empty, filepath.Join(dir, "0"), at(1055)).Check() == nil {
			t.Errorf("skew %d: slots that were given count without the archive of their target", skew)
		}
	}
}

func TestArchiveOfFormerGroupIsPruned(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newTestService(t, dir, &testNode{id: "a"})
	s.archives[2] = s.archives[0]
	for _, name := range []string{"group-1", "group-2", "group-photo"} {
		writeArchive(t, filepath.Join(dir, name), "c1/1", 1, 2)
	}
	for _, step := range []struct{ hours, left int }{{48, 3}, {50, 2}} {
		s.pruneFormerGroups(time.Now().Add(time.Duration(step.hours)*time.Hour), dir)
		if left, _ := os.ReadDir(dir); len(left) != step.left {
			t.Errorf("after %d hours there are %v", step.hours, left)
		}
	}
}
