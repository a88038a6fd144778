package archive

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const testCluster = "c1"

// testLog is a Log whose entry i is testEntry(i).
type testLog struct {
	first, last uint64
	damaged     []uint64
	skipped     []string
}

func testEntry(index uint64) Entry {
	return Entry{Index: index, Term: 1 + index/10, Kind: Command, Data: fmt.Appendf(nil, "entry %d", index)}
}

func (l *testLog) Range() (first, last uint64) { return l.first, l.last }
func (l *testLog) Skipped() []string           { return l.skipped }

func (l *testLog) Read(index uint64) (Entry, error) {
	if index < l.first || slices.Contains(l.damaged, index) {
		return Entry{}, errors.New("not there")
	}
	return testEntry(index), nil
}

func newTestWriter(dir, node string, l *testLog) *Writer {
	return NewWriter(dir, testCluster, node, l, slog.New(slog.DiscardHandler))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fileBytes returns a file with the entries first to last.
func fileBytes(cluster string, first, last uint64, skipped ...string) []byte {
	b := AppendHeader(nil, Header{Cluster: cluster, First: first, Skipped: skipped})
	for i := first; i <= last; i++ {
		b = AppendEntry(b, testEntry(i))
	}
	return b
}

// writeFile writes a complete file, and returns its path.
func writeFile(t *testing.T, dir, cluster string, first, last uint64, skipped ...string) string {
	t.Helper()
	path := filepath.Join(dir, completeName(first, last))
	must(t, os.WriteFile(path, fileBytes(cluster, first, last, skipped...), 0o600))
	return path
}

// wantFiles checks the files of a directory, which are given as "1-5 6-", where the second is partial.
func wantFiles(t *testing.T, dir, want string) {
	t.Helper()
	files, err := List(dir)
	must(t, err)
	var got []string
	for _, f := range files {
		got = append(got, strings.Replace(fmt.Sprintf("%d-%d", f.First, f.Last), "-0", "-", 1))
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("the files are %v, want %s", got, want)
	}
}

// readAll reads and checks the entries from an index on. It returns the last one, the number of warnings, and the error unless
// that is io.EOF.
func readAll(t *testing.T, from uint64, dirs ...string) (last uint64, warnings int, err error) {
	t.Helper()
	r, err := NewReader(testCluster, dirs, from, func(error) { warnings++ })
	must(t, err)
	defer r.Close()
	for last = from - 1; ; last++ {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return last, warnings, nil
		} else if err != nil {
			return last, warnings, err
		}
		if want := testEntry(last + 1); fmt.Sprint(e) != fmt.Sprint(want) {
			t.Fatalf("read %v, want %v", e, want)
		}
	}
}

func wantEntries(t *testing.T, from, to uint64, dirs ...string) {
	t.Helper()
	if last, warnings, err := readAll(t, from, dirs...); last != to || warnings != 0 || err != nil {
		t.Fatalf("read up to entry %d with %d warnings and the error %v, want all up to %d", last, warnings, err, to)
	}
}

// TestFormat holds the bytes that docs/internals/formats/archive.md describes.
func TestFormat(t *testing.T) {
	const want = "524544524146542d4152434849564531" +
		"150000008172aa980700000000000000633120333a3030303061626364" +
		"18000000fd5162500107000000000000000100000000000000656e7472792037"
	if got := hex.EncodeToString(fileBytes("c1", 7, 7, "3:0000abcd")); got != want {
		t.Errorf("the file is\n%s, want\n%s", got, want)
	}
	if got := completeName(7, 12) + " " + partialName(13, "a/b"); got !=
		"00000000000000000007-00000000000000000012.entries 00000000000000000013-a%2Fb.partial" {
		t.Errorf("the names are %s", got)
	}
}

func TestWriterCompletesFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	l := &testLog{first: 1, last: 5}
	now := time.Now()
	w := newTestWriter(dir, "a", l)
	w.step(now, false)
	wantFiles(t, dir, "1-")
	wantEntries(t, 1, 5, dir)
	l.last = 8
	w.step(now.Add(maxFileAge), false)
	wantFiles(t, dir, "1-8")
	l.last = 9
	w.step(now, false)
	l.last, l.skipped = 11, []string{"10:00000000"}
	w.step(now, true)
	wantFiles(t, dir, "1-8 9-9 10-11")
	wantEntries(t, 3, 11, dir)
	if s := w.Status(); s != (Status{First: 1, Last: 11}) {
		t.Errorf("the status is %+v", s)
	}
	r, err := NewReader(testCluster, []string{dir}, 1, nil)
	must(t, err)
	if got := r.Skipped(); !slices.Equal(got, l.skipped) {
		t.Errorf("the skipped entries are %v", got)
	}
	if about, err := os.Stat(filepath.Join(dir, completeName(1, 8))); err != nil || about.Mode().Perm() != 0o600 {
		t.Errorf("the file has the wrong mode: %v, %v", about, err)
	}
}

// TestWriterAfterCrash: wherever the partial file ends, the next start leaves an archive without a gap.
func TestWriterAfterCrash(t *testing.T) {
	whole := fileBytes(testCluster, 4, 5)
	for length := 0; length <= len(whole); length += 7 {
		dir := t.TempDir()
		writeFile(t, dir, testCluster, 1, 3)
		must(t, os.WriteFile(filepath.Join(dir, partialName(4, "a")), whole[:length], 0o600))
		w := newTestWriter(dir, "a", &testLog{first: 2, last: 7})
		w.step(time.Now(), true)
		wantEntries(t, 1, 7, dir)
		if left, _ := filepath.Glob(filepath.Join(dir, "*"+partialSuffix)); len(left) > 0 || w.Status() != (Status{First: 1, Last: 7}) {
			t.Fatalf("length %d: %v are left, and the status is %+v", length, left, w.Status())
		}
	}
}

func TestGaps(t *testing.T) {
	dir, l := t.TempDir(), &testLog{first: 1, last: 3}
	w := newTestWriter(dir, "a", l)
	w.step(time.Now(), false)
	l.first, l.last, l.damaged = 7, 14, []uint64{11, 12}
	w.step(time.Now(), true)
	wantFiles(t, dir, "1-3 7-10 13-14")
	if s := w.Status(); s != (Status{First: 13, Last: 14, Gaps: 2}) {
		t.Errorf("the status is %+v", s)
	}
	if last, _, err := readAll(t, 1, dir); last != 3 || err == nil || !strings.Contains(err.Error(), "from 4 to 6") {
		t.Errorf("read up to %d, with the error %v", last, err)
	}

	again := newTestWriter(dir, "a", &testLog{first: 13, last: 15})
	again.step(time.Now(), true)
	if s := again.Status(); s != (Status{First: 13, Last: 15}) {
		t.Errorf("after a restart the status is %+v", s)
	}

	// A node that shares the directory, and has the entries, closes the gaps.
	newTestWriter(dir, "b", &testLog{first: 2, last: 16}).step(time.Now(), false)
	wantEntries(t, 1, 16, dir)
}

func TestWriterAfterErrors(t *testing.T) {
	dir, l := filepath.Join(t.TempDir(), "archive"), &testLog{first: 1, last: 3}
	must(t, os.WriteFile(dir, nil, 0o600))
	w := newTestWriter(dir, "a", l)
	w.step(time.Now(), false)
	if w.Status().Err == nil || w.Status().Last != 0 {
		t.Fatalf("without a directory the status is %+v", w.Status())
	}
	must(t, os.Remove(dir))
	w.step(time.Now(), false)
	must(t, w.open.file.Close()) // the next write fails
	l.last = 6
	w.step(time.Now(), false)
	if w.Status().Err == nil || w.Status().Last != 3 {
		t.Fatalf("after a failed write the status is %+v", w.Status())
	}
	w.step(time.Now(), false)
	wantEntries(t, 1, 6, dir)

	must(t, os.RemoveAll(dir))
	l.last = 7
	w.step(time.Now(), false)
	if w.Status().Err == nil {
		t.Fatal("the Writer has not noticed that its file is gone")
	}
	w.step(time.Now(), false)
	wantEntries(t, 1, 7, dir)
	must(t, w.Status().Err)
}

// otherLog is a testLog whose entries differ from an index on.
type otherLog struct {
	testLog
	from uint64
}

func (l *otherLog) Read(index uint64) (Entry, error) {
	e, err := l.testLog.Read(index)
	if index >= l.from {
		e.Data = []byte("other")
	}
	return e, err
}

// TestOtherHistory: the cluster was put back to entry 5 from a copy of its directories, and its archive reaches up to entry 10.
func TestOtherHistory(t *testing.T) {
	for _, last := range []uint64{7, 12} {
		dir, now := t.TempDir(), time.Now()
		old := writeFile(t, dir, testCluster, 1, 10)
		l := &otherLog{testLog{first: 1, last: 5}, 6}
		w := NewWriter(dir, testCluster, "a", l, slog.New(slog.DiscardHandler))
		w.step(now, false)
		must(t, w.Status().Err) // so far it is like a node that lags behind another one
		for _, l.testLog = range []testLog{{first: 1, last: last}, {first: 11, last: 14}} {
			w.step(now, false)
			if !errors.Is(w.Status().Err, errOtherHistory) {
				t.Fatalf("with the entries %d to %d, the error is %v", l.first, l.last, w.Status().Err)
			}
			wantFiles(t, dir, "1-10")
		}
		must(t, os.Remove(old))
		w.step(now, true)
		must(t, w.Status().Err)
		wantFiles(t, dir, "11-14")
	}
}

func TestFlush(t *testing.T) {
	w := newTestWriter(t.TempDir(), "a", &testLog{first: 1, last: 3})
	ended, end := context.WithCancel(t.Context())
	end()
	w.Flush(ended)
	w.Flush(t.Context()) // it must not wait for a Writer that hangs
	<-w.flushes

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	w.Flush(t.Context())
	if w.Status().Last != 3 {
		t.Errorf("the status is %+v", w.Status())
	}
	stop()
	running.Wait()
}

func TestReaderCombinesNodes(t *testing.T) {
	a, b := t.TempDir(), t.TempDir()
	writeFile(t, a, testCluster, 1, 5)
	writeFile(t, b, testCluster, 3, 9)
	writeFile(t, a, testCluster, 8, 12)
	writeFile(t, b, "another", 13, 20)
	writeFile(t, b, "another", 30, 40)
	wantEntries(t, 1, 12, a, b)

	// The partial file gets its final name after the Reader has listed it.
	l := &testLog{first: 13, last: 15}
	w := newTestWriter(a, "a", l)
	w.step(time.Now(), false)
	r, err := NewReader(testCluster, []string{a}, 13, func(err error) { t.Error(err) })
	must(t, err)
	defer r.Close()
	w.step(time.Now(), true)
	if e, err := r.Next(); err != nil || e.Index != 13 {
		t.Errorf("read %v, %v", e, err)
	}
}

// TestDamage: each changed byte and each truncation must be an error that names the file, unless another node has the entries.
func TestDamage(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	path, whole := writeFile(t, dir, testCluster, 2, 4), fileBytes(testCluster, 2, 4)
	writeFile(t, other, testCluster, 1, 4)
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 0xff
		for _, content := range [][]byte{flipped, whole[:i]} {
			must(t, os.WriteFile(path, content, 0o600))
			if _, _, err := readAll(t, 2, dir); err == nil || !strings.Contains(err.Error(), path+": at offset") {
				t.Fatalf("byte %d, length %d: the error is %v", i, len(content), err)
			}
			if last, warnings, err := readAll(t, 2, dir, other); last != 4 || warnings != 1 || err != nil {
				t.Fatalf("byte %d, length %d: read up to %d, with %d warnings and the error %v", i, len(content), last, warnings, err)
			}
		}
	}
	must(t, os.WriteFile(path, fileBytes(testCluster, 3, 5), 0o600))
	if _, _, err := readAll(t, 2, dir); err == nil {
		t.Error("a file with a wrong name was read")
	}
}

func TestPrune(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	writeFile(t, dir, testCluster, 1, 5)
	writeFile(t, dir, "another", 2, 3)
	writeFile(t, dir, testCluster, 6, 11)
	for first, changed := range map[uint64]time.Time{4: now.Add(-2 * time.Hour), 7: now} {
		path := filepath.Join(dir, partialName(first, "gone"))
		must(t, os.WriteFile(path, fileBytes(testCluster, first, 9), 0o600))
		must(t, os.Chtimes(path, changed, changed))
	}
	_, err := Prune(dir, testCluster, 10, now.Add(-time.Hour))
	must(t, err)
	wantFiles(t, dir, "2-3 6-11 7-")
}

// FuzzDecoder: what the decoder accepts must be the bytes that the encoder writes for it.
func FuzzDecoder(f *testing.F) {
	f.Add(fileBytes(testCluster, 1, 3))
	f.Add(fileBytes(testCluster, 1<<63, 1<<63, "3:0000abcd"))
	f.Fuzz(func(t *testing.T, content []byte) {
		// The second file has the input in frames with right checksums.
		framed := appendFrame(appendFrame([]byte(magic), content[:len(content)/2], nil), content[len(content)/2:], nil)
		for _, file := range [][]byte{content, framed} {
			d, err := NewDecoder(bytes.NewReader(file))
			for err == nil {
				from := d.offset
				var e Entry
				e, err = d.Next()
				if err == nil && !bytes.Equal(AppendEntry(nil, e), file[from:d.offset]) {
					t.Fatalf("the entry at offset %d is %v", from, e)
				}
			}
		}
	})
}
