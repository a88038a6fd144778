package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/snapshot"
)

// commands is an archive.Log in which the timestamp of an entry is 1000 times its index.
type commands struct{ first, last uint64 }

func (c commands) Range() (first, last uint64) { return c.first, c.last }
func (c commands) Skipped() []string           { return nil }

func (c commands) Read(index uint64) (archive.Entry, error) {
	data := entry.Append(nil, entry.Head{Timestamp: int64(index) * 1000}, nil)
	return archive.Entry{Index: index, Term: 1, Kind: archive.Command, Data: data}, nil
}

// counter is a Machine for commands and testSnapshot. It panics if an entry is left out or comes twice.
type counter struct {
	cluster.Machine
	index uint64
}

func (c *counter) Clock() int64 { return int64(c.index) * 1000 }

func (c *counter) ApplyAt(index, _ uint64, _ int64, _ []int64, _ uint64, _ [][]byte, _ []any) int {
	c.index++
	if index != c.index {
		panic("out of order")
	}
	return 0
}

func (c *counter) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	if err == nil {
		err = snapshot.Verify(bytes.NewReader(b))
	}
	for rd := snapshot.NewReader(bytes.NewReader(b), snapshot.Limits{}); err == nil; {
		var e snapshot.Entry
		e, err = rd.Next()
		if string(e.Key) == auxIndex {
			_, err = fmt.Sscan(string(e.Value), &c.index)
			break
		}
	}
	return err
}

// writeArchive writes the entries first to last, and bases, to dir.
func writeArchive(t *testing.T, dir, cluster string, first, last uint64, bases ...uint64) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	archive.NewWriter(dir, cluster, "a", commands{first, last}, slog.New(slog.DiscardHandler)).Run(ended)
	for _, index := range bases {
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(index, ".rdb")), testBackup(t, cluster, index), 0o600))
	}
}

// restore returns "BASE to INDEX", or the error.
func restore(t *testing.T, target Target, id string, paths ...string) string {
	catalog, err := Find(paths, id)
	if err != nil {
		return err.Error()
	}
	m := new(counter)
	warnings := ""
	r := Replay{Catalog: catalog, Target: target, Machine: m, Applied: func(uint64) {}, Warn: func(error) { warnings += "warning; " },
		Reading: func(_ Info, r io.Reader, _ int64) io.Reader { return r }}
	reached, err := r.Run(t.Context())
	if err != nil {
		return err.Error()
	}
	if m.index != reached.Index || reached.Time.UnixMilli() != m.Clock() {
		t.Errorf("the machine is at entry %d, and the result is %+v", m.index, reached)
	}
	return fmt.Sprintf("%s%d to %d.", warnings, reached.Base.Index, reached.Index)
}

func TestReplay(t *testing.T) {
	root := t.TempDir()
	a := filepath.Join(root, "a")
	b := filepath.Join(root, "b")
	c := filepath.Join(root, "c")
	writeArchive(t, a, "c1", 1, 10, 5)
	writeArchive(t, b, "c1", 16, 30, 20, 25)
	writeArchive(t, c, "c1", 8, 17)
	writeArchive(t, filepath.Join(root, "other"), "c2", 1, 40, 22)
	must(t, os.Truncate(filepath.Join(b, "25.rdb"), int64(len(testBackup(t, "c1", 25))-1)))
	at := func(ms int64) Target { return Target{Time: time.UnixMilli(ms)} }
	for _, test := range []struct {
		target Target
		id     string
		paths  []string
		want   string
	}{
		{at(4999), "", []string{a}, "0 to 4."},
		{at(5000), "", []string{a}, "5 to 5."},
		{at(9999), "", []string{a}, "5 to 9."},
		{at(999), "", []string{a}, "before the first write"},
		{at(10000), "", []string{a}, "ends with entry 10 of 1970-01-01T00:00:10.000Z"}, // the next entry may have the same timestamp
		{Target{Index: 10}, "", []string{a}, "5 to 10."},
		{Target{Index: 11}, "", []string{a}, "ends with entry 10"},
		{Target{}, "", []string{a}, "5 to 10."},
		{Target{}, "", []string{filepath.Join(b, "20.rdb")}, "20 to 20."},
		{Target{Index: 19}, "", []string{a, b}, "no file has the entries from 11 to 15"},
		{Target{Index: 19}, "", []string{a, b, c}, "5 to 19."},
		{Target{Index: 19}, "", []string{b}, "no undamaged backup is old enough"},
		{Target{Index: 24}, "c1", []string{root}, "20 to 24."},
		{Target{}, "c1", []string{root}, "warning; 20 to 30."},
		{Target{}, "c2", []string{root}, "22 to 40."},
		{Target{}, "", []string{root}, "choose one of these clusters"},
		{Target{}, "c3", []string{a}, "choose one of these clusters"},
		{Target{}, "c", []string{a}, "needs the full id"},
		{Target{}, "", []string{t.TempDir()}, "there is no backup and no archive"},
	} {
		got := restore(t, test.target, test.id, test.paths...)
		if strings.HasSuffix(test.want, ".") && got != test.want || !strings.Contains(got, test.want) {
			t.Errorf("%+v in %v: got %q, want %q", test.target, test.paths, got, test.want)
		}
	}
}

// TestDamagedBeginning: a file with a damaged header does not say which cluster it belongs to. It may have had the newest state, so the
// user is told.
func TestDamagedBeginning(t *testing.T) {
	for name, want := range map[string]string{
		"backup-20261217T060000Z-9-a.rdb": "warning; 5 to 5.",
		"base-20261217T060000Z-9-a.rdb":   "warning; 5 to 5.",
		"6-9.entries":                     "warning; 5 to 5.",
		"6-a.partial":                     "5 to 5.",
		"dump.rdb":                        "5 to 5.",
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		if got := restore(t, Target{}, "", dir); strings.Contains(got, "damaged, for example") != strings.HasPrefix(want, "warning") {
			t.Errorf("with only an empty %s: got %q", name, got)
		}
		must(t, os.WriteFile(filepath.Join(dir, "5.rdb"), testBackup(t, "c1", 5), 0o600))
		if got := restore(t, Target{}, "", dir); got != want {
			t.Errorf("with an empty %s: got %q, want %q", name, got, want)
		}
	}
}
