package bucket

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

const testBranch = "20261217T100000Z-abcdef"

// A history is a log whose entries differ from those of other histories after the index common.
type history struct {
	t      *testing.T
	store  objects.Store
	name   string
	common uint64
}

func (h history) frame(index uint64) []byte {
	data := h.name
	if index <= h.common {
		data = "common"
	}
	return archive.AppendEntry(nil, archive.Entry{Index: index, Term: 1, Kind: archive.Command, Data: []byte(data)})
}

// upload creates a segment of group 0. The timestamp of an entry is its index in seconds.
func (h history) upload(start, first, last uint64) Segment {
	s := Segment{Start: start, First: first, Last: last, Time: int64(last) * 1000}
	content := archive.AppendHeader(nil, archive.Header{Cluster: "c", First: first})
	for index := start; index <= last; index++ {
		if index == first {
			s.Before = s.Sum
		}
		if index >= first {
			content = append(content, h.frame(index)...)
		}
		s.Sum = s.Sum.Next(h.frame(index))
	}
	s.Name = s.NameIn(GroupDir(testBranch, 0), false)
	h.create(s.Name, content)
	return s
}

func (h history) base(index uint64) {
	h.create(Base{Index: index, Time: int64(index) * 1000}.NameIn(GroupDir(testBranch, 0), false), nil)
}

func (h history) create(name string, content []byte) {
	h.t.Helper()
	if err := h.store.Replace(h.t.Context(), name, content, ""); err != nil {
		h.t.Fatal(err)
	}
}

func (h history) list() *Group {
	g, err := ListGroup(h.t.Context(), h.store, testBranch, 0)
	if err != nil {
		h.t.Fatal(err)
	}
	return g
}

// read returns the last entry that a Reader gets, and the error that ends it.
func (h history) read(from uint64, confirmed Reach) (last archive.Entry, err error) {
	r := (&Source{Group: h.list(), Store: h.store, Confirmed: confirmed}).NewReader(h.t.Context(), from, func(error) {})
	defer r.Close()
	for next := from; ; next++ {
		e, err := r.Next()
		if err != nil {
			return last, err
		}
		if e.Index != next {
			h.t.Fatalf("entry %d instead of %d", e.Index, next)
		}
		last = e
	}
}

func newHistory(t *testing.T) history {
	return history{t: t, store: objectstest.NewMemory(), name: "a"}
}

func TestGoldenFormat(t *testing.T) {
	h := newHistory(t)
	h.base(2)
	s := h.upload(3, 5, 6)
	lease := Lease{Cluster: "c", Branch: testBranch, Holder: "192.0.2.1:6379", Nonce: "N", Acquired: "A", Lag: 5,
		Checkpoint: Checkpoint{Time: 7000, Groups: map[int]GroupRecord{0: {Reach: Reach{Index: s.Last, Sum: s.Sum, Time: 7000}},
			1: {Since: 1000, Left: 3000}}, LastGroup: 2, Unused: []int{2}, Earliest: 500}}
	branch := Branch{Name: testBranch, Cluster: "c", Replaces: Replaced{"20261216T100000Z-aaaaaa": "M"}}
	if err := errors.Join(new(Lease).Replace(t.Context(), h.store, lease), branch.Create(t.Context(), h.store)); err != nil {
		t.Fatal(err)
	}
	if err := h.store.Create(t.Context(), End{Index: 9}.NameIn(GroupDir(testBranch, 1), true), []byte("end\n")); err != nil {
		t.Fatal(err)
	}
	all, _ := h.store.List(t.Context(), "", "")
	var got strings.Builder
	for _, o := range all {
		fmt.Fprintln(&got, o.Name)
		if body, _, err := h.store.Open(t.Context(), o.Name); err == nil && strings.HasSuffix(o.Name, ".json") {
			_, _ = io.Copy(&got, body)
		}
	}
	want, err := os.ReadFile("testdata/objects.txt")
	if err != nil || got.String() != string(want) {
		t.Errorf("the format has changed (%v):\n%s", err, got.String())
	}
}

func TestReaderTakesTheLongestChain(t *testing.T) {
	h := newHistory(t)
	h.upload(1, 1, 10)
	h.upload(1, 11, 25) // a dead end, from a leader that was deposed
	h.upload(1, 11, 20)
	h.upload(1, 21, 22)
	h.upload(1, 23, 30)
	for _, from := range []uint64{1, 10, 11, 24, 30} {
		if last, err := h.read(from, Reach{}); last.Index != 30 || !errors.Is(err, io.EOF) {
			t.Errorf("from %d: entry %d, %v", from, last.Index, err)
		}
	}
	if _, err := h.read(31, Reach{Index: 35}); !errors.Is(err, ErrGap) {
		t.Errorf("before the checkpoint: %v", err)
	}
}

func TestReaderRefusesForks(t *testing.T) {
	h := newHistory(t)
	h.common = 12
	other := h
	other.name = "b"
	h.upload(1, 1, 10)
	other.upload(1, 11, 15)
	confirmed := h.upload(1, 11, 20)
	if _, err := h.read(1, Reach{}); !errors.Is(err, ErrFork) || !strings.Contains(err.Error(), "after entry 10") {
		t.Errorf("without a checkpoint: %v", err)
	}
	if last, err := h.read(1, Reach{Index: 20, Sum: confirmed.Sum}); string(last.Data) != "a" || !errors.Is(err, io.EOF) {
		t.Errorf("with a checkpoint: %+v, %v", last, err)
	}
	other.upload(1, 16, 30) // the longer chain is not the confirmed one
	if _, err := h.read(1, Reach{Index: 20, Sum: confirmed.Sum}); !errors.Is(err, ErrFork) {
		t.Errorf("with a longer rival: %v", err)
	}
}

func TestReaderChecksContent(t *testing.T) {
	h := newHistory(t)
	s := h.upload(1, 1, 2)
	other := history{name: "b"}
	header := archive.AppendHeader(nil, archive.Header{Cluster: "c", First: 1})
	for want, content := range map[string][]byte{
		"do not match the checksum": slices.Concat(header, h.frame(1), other.frame(2)),
		"ends before entry 2":       slices.Concat(header, h.frame(1)),
		"cut short":                 nil,
		"its name says otherwise":   archive.AppendHeader(nil, archive.Header{Cluster: "c", First: 2}),
	} {
		h.create(s.Name, content)
		if _, err := h.read(1, Reach{}); errors.Is(err, io.EOF) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestSpansAndExpiry(t *testing.T) {
	h := newHistory(t)
	h.base(5)
	h.upload(6, 6, 10)
	h.base(10)
	h.upload(6, 11, 20)
	h.upload(31, 31, 40)
	h.base(35)
	b := &Branch{Lease: Lease{Checkpoint: Checkpoint{Time: 50000, Groups: map[int]GroupRecord{0: {Reach: Reach{Index: 40, Time: 50000}}}}}}
	spans := func() string { return fmt.Sprint(b.Spans(map[int]*Group{0: h.list()})) }
	for _, step := range []struct {
		cutoff int64
		want   string
	}{{4000, "[{5000 20000} {35000 50000}]"}, {34000, "[{10000 20000} {35000 50000}]"}, {99000, "[{35000 50000}]"}} {
		if err := h.store.Delete(t.Context(), h.list().Expired(step.cutoff)...); err != nil || spans() != step.want {
			t.Errorf("after the cutoff %d: %s, %v; want %s", step.cutoff, spans(), err, step.want)
		}
	}
	if names := h.list().Names(); len(names) != 2 {
		t.Errorf("left: %v", names)
	}
}

// A group limits the periods only while it may have had slots.
func TestSpansOfGroupsThatComeAndGo(t *testing.T) {
	root := &Group{Bases: []Base{{Index: 1, Time: 10}}}
	data := &Group{Bases: []Base{{Index: 5, Time: 40}}, Segments: []Segment{{Start: 6, First: 6, Last: 9, Time: 50}}}
	reach := Reach{Index: 9, Time: 60}
	for _, c := range []struct {
		name   string
		record GroupRecord
		ends   []End
		want   string
	}{
		{"added during an outage", GroupRecord{Index: 9, Time: 100, Since: 30}, nil, "[{10 30} {40 100}]"},
		{"dropped", GroupRecord{Reach: reach, Left: 80}, []End{{Index: 9}}, "[{40 100}]"},
		{"dropped, and its last segment is lost", GroupRecord{Reach: reach, Left: 80}, []End{{Index: 9}, {Index: 12}}, "[{40 60} {80 100}]"},
		{"abandoned, or dropped during an outage", GroupRecord{Reach: reach, Left: 80}, nil, "[{40 60} {80 100}]"},
	} {
		data.Ends = c.ends
		checkpoint := Checkpoint{Time: 100, Groups: map[int]GroupRecord{0: {Reach: Reach{Index: 1, Time: 100}}, 1: c.record}}
		b := &Branch{Lease: Lease{Checkpoint: checkpoint}}
		if got := fmt.Sprint(b.Spans(map[int]*Group{0: root, 1: data, 2: {}})); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestLeaseExpires(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{0: LeaseDuration, time.Second: LeaseDuration - time.Second, time.Hour: 0} {
		if got := (&Lease{Nonce: "N", Stored: objects.Object{Age: age}}).Remaining(); got != want {
			t.Errorf("at the age %v: %v", age, got)
		}
	}
}

// FuzzBranches checks that no object makes a reader of a prefix panic, and that a name is accepted only in its exact form.
func FuzzBranches(f *testing.F) {
	f.Add("log/00000000000000000006-5-3-6000-0000000000000001-0000000000000002.entries.age", `{"format":1,"branch":"`+testBranch+`","nonce":"N"}`)
	f.Add("base/00000000000000000002-2000.rdb", `{"format":2}`)
	f.Add("log/00000000000000000001-1-1-0-0000000000000000-0000000000000000.entries", `{"format":1,"checkpoint":{"groups":{"-1":{}}}}`)
	f.Fuzz(func(t *testing.T, name, content string) {
		h := newHistory(t)
		for _, name := range []string{GroupDir(testBranch, 0) + name, leaseName, testBranch + "/" + branchFile} {
			_ = h.store.Replace(t.Context(), name, []byte(content), "") // the store rejects some names
		}
		all, _ := ReadBranches(t.Context(), h.store, func(error) {})
		if b, err := all.Choose("", time.Time{}); err == nil {
			b.Spans(map[int]*Group{0: h.list()})
		}
		for _, s := range h.list().Segments {
			if !strings.HasPrefix(s.Name, s.NameIn(GroupDir(testBranch, 0), false)) {
				t.Errorf("%q is read as %+v", name, s)
			}
			_, _ = h.read(s.First, Reach{})
		}
	})
}
