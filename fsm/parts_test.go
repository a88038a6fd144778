package fsm

import (
	"bytes"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/upload"
)

// partsLog is a log at the newest level.
type partsLog struct{ *testLog }

func newPartsLog(t *testing.T) partsLog {
	l := partsLog{newLog(t)}
	l.apply(nil, SetLevel(NewestLevel))
	return l
}

// expect applies each item in an entry of its own. Each answer must contain want.
func (l partsLog) expect(want string, items ...[]byte) {
	l.t.Helper()
	for i, it := range items {
		var out reply.Recorder
		l.apply([]reply.Sink{&out}, it)
		if !strings.Contains(out.String(), want) {
			l.t.Fatalf("item %d, %.60q: got %s, want %s", i, it, out.String(), want)
		}
	}
}

// inParts splits an item into parts of at most 1024 bytes.
func inParts(id string, whole []byte) (parts [][]byte, last []byte) {
	seq, last := Split(id, whole, 1024)
	return slices.Collect(seq), last
}

var longText = strings.Repeat("0123456789", 300)

func TestSplit(t *testing.T) {
	t.Parallel()
	small := item("SET", "k", "v")
	if parts, last := inParts("a", small); len(parts) > 0 || !bytes.Equal(last, small) {
		t.Errorf("an item that fits has %d parts and the last item %q", len(parts), last)
	}
	l := newPartsLog(t)
	parts, last := inParts(strings.Repeat("i", upload.MaxID), item("APPEND", "k", longText))
	for _, it := range append(parts, last) {
		if len(it) > 1024 || l.m.CheckItem(it) != nil {
			t.Fatalf("an item of %d bytes: %v", len(it), l.m.CheckItem(it))
		}
		if l.m.AdmitShort(it, false) != nil || !l.m.NeedsSpace(it) || !l.m.HasFlag(it, command.Write) {
			t.Fatalf("%.30q does not count as a write that needs memory and space", it)
		}
	}
	if l.m.AdmitShort(DropParts("a"), false) == nil || l.m.NeedsSpace(DropParts("a")) {
		t.Error("an upload cannot be dropped while memory or space is short")
	}
	l.expect("OK", parts...)
	if l.ask("DBSIZE") != l.ask("EXISTS", "nothing") || l.m.Used() < int64(len(longText)) {
		t.Errorf("before the last item there are %s keys and %d bytes", l.ask("DBSIZE"), l.m.Used())
	}
	l.expect("3000", last)
	if got, _ := bulk(l.ask("GET", "k")); got != longText || l.m.state.uploads.Bytes() != 0 || l.m.Due() != 0 {
		t.Errorf("afterwards the value has %d bytes, and the uploads %d", len(got), l.m.state.uploads.Bytes())
	}
}

func TestPartsTwiceLateOrNever(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	parts, last := inParts("a", item("APPEND", "k", longText))
	l.expect(UploadIncomplete, parts[1], last)
	l.expect("OK", parts[0], parts[0], parts[1], parts[0])
	l.expect(UploadIncomplete, parts[3])
	l.expect("OK", parts[1:]...)
	l.expect("OK", parts[2])
	l.expect("3000", last)
	l.expect(UploadIncomplete, last, parts[1])

	l.expect("OK", parts[:len(parts)-1]...)
	l.expect(UploadIncomplete, last)

	other, _ := inParts("a", item("APPEND", "K", longText))
	l.expect("OK", other[0])
	l.expect("OK", parts[1:]...)
	l.expect(errPartsInvalid, last)
	l.expect("3000", item("STRLEN", "k"))
	l.expect("1", item("DBSIZE"))
}

func TestInvalidParts(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.expect("OK", item(namePart, "a", "10", "0", "12345"))
	l.expect(errPartsInvalid, item(namePart, "a", "11", "5", "6"), item(namePart, "a", "10", "3", "456"),
		item(namePart, "a", "10", "5", "678901"), item(namePart, "b", "-1", "0", "x"), item(namePart, "b", "10", "-1", "x"),
		item(namePart, "b", "x", "0", "x"), item(namePart, "b", "10", "0", ""), item(namePart, longText, "10", "0", "x"),
		item(namePart, "b", "10", "9223372036854775807", "x"))

	nested, _ := inParts("n", item("SET", "k", longText))
	for _, whole := range [][]byte{
		[]byte("no item"), item("NOSUCH"), item("SET", "k"), append([]byte{99}, item("SET", "k", "v")[1:]...),
		nested[0], item(nameRunParts, "a", "0"), SetLevel(NewestLevel + 1), item(nameOutOfMemory, string(item("SET", "k", "v"))),
		Transaction(nil, nil, [][]byte{item("NOSUCH")}), Transaction(nil, nil, [][]byte{nested[0]}), ForScript("default", []byte("x")),
	} {
		l.expect("OK", item(namePart, "w", strconv.Itoa(len(whole)), "0", string(whole)))
		l.expect(errPartsInvalid, item(nameRunParts, "w", formatChecksum(crc32.ChecksumIEEE(whole))))
	}

	old := partsLog{newLog(t)}
	old.apply(nil, SetLevel(call.LevelMigration-1))
	old.expect(errPartsInvalid, nested[0])
}

func TestTransactionInParts(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	parts, last := inParts("a", Transaction(nil, nil, [][]byte{item("SET", "k", longText), item("APPEND", "k", "x")}))
	l.expect("OK", parts...)
	l.expect("3001", last)
}

func TestAbandonedUpload(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	parts, _ := inParts("a", item("SET", "k", longText))
	l.expect("OK", parts[0])
	l.stamp += upload.Patience - 1
	l.expect("OK", parts[1])
	l.stamp += upload.Patience
	if l.m.Due() != l.stamp {
		t.Errorf("an entry is due at %d, want %d", l.m.Due(), l.stamp)
	}
	l.apply(nil)
	if l.m.Used() != 0 || l.m.Due() != 0 {
		t.Errorf("an abandoned upload has left %d bytes", l.m.Used())
	}
	l.expect(UploadIncomplete, parts[2])
}

func TestUploadsAreLimited(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.expect("OK", SetParameters(Setting{paramUpload, "2000000"}), item(namePart, "a", "1500000", "0", "x"))
	l.expect(errUploadLength, item(namePart, "b", "2000001", "0", "x"))
	l.expect(UploadsFull, item(namePart, "b", "500001", "0", "x"))
	l.expect("OK", DropParts("a"))
	for i := range upload.MaxCount {
		l.expect("OK", item(namePart, strconv.Itoa(i), "1000", "0", "x"))
	}
	l.expect(UploadsFull, item(namePart, "b", "2", "0", "x"))
}

func TestUploadInSnapshot(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	parts, last := inParts("a", item("APPEND", "k", longText))
	l.expect("OK", parts[0], item(namePart, "b", "10", "0", "x"), parts[1])
	write, release, err := l.m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	restored := partsLog{newLog(t)}
	restored.index = l.index
	finish := func(l partsLog) {
		l.expect("OK", parts[2:]...)
		l.expect("3000", last)
	}
	finish(l) // the snapshot must not see this
	var image bytes.Buffer
	if err := write(&image); err != nil {
		t.Fatal(err)
	}
	release()
	if err := restored.m.Restore(&image); err != nil {
		t.Fatal(err)
	}
	finish(restored)
	if !bytes.Equal(l.image(), restored.image()) || restored.m.Due() == 0 {
		t.Error("a machine that was restored in the middle of an upload has another state")
	}
}

// TestWorkOfItemInParts: the limit of work applies, once for each 16 MiB.
func TestWorkOfItemInParts(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.ask("SET", "from", strings.Repeat("x", bytesPerWorkLimit+1))
	payload, _ := bulk(l.ask("DUMP", "from"))
	args := [][]byte{[]byte("RESTORE"), []byte("to"), []byte("0"), []byte(payload)}
	for _, c := range []struct{ limit, problem, answer string }{{"1000000", errTooMuchWork, errTooMuchWork}, {"2500000", "", "OK"}} {
		l.expect("OK", SetParameters(Setting{paramWork, c.limit}, Setting{paramLuaSteps, c.limit}))
		if problem := l.m.Check(l.m.table.Named("restore"), args); withoutFigures(problem) != c.problem {
			t.Errorf("with a limit of %s, Check returns %q", c.limit, problem)
		}
		parts, last := Split("a", item("RESTORE", "to", "0", payload), bytesPerWorkLimit)
		l.expect("OK", slices.Collect(parts)...)
		l.expect(c.answer, last)
	}
}

// TestValueKeepsUpload: a value may use the memory of its upload. Changing it must not change a snapshot that has the parts.
func TestValueKeepsUpload(t *testing.T) {
	t.Parallel()
	for _, duringSnapshot := range []bool{false, true} {
		l, value := newPartsLog(t), strings.Repeat(longText, 10)
		parts, last := inParts("a", Transaction(nil, nil, [][]byte{item("SET", "k", value), item("SETRANGE", "k", "0", "changed"),
			item("APPEND", "k", strings.Repeat("x", 100)), item("SET", "next", "intact")}))
		l.expect("OK", parts...)
		want := l.image()
		write, release, err := l.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if !duringSnapshot {
			release()
		}
		l.ask("FLUSHALL") // no view sees the new database
		l.expect("30100", last)
		if got, _ := bulk(l.ask("GET", "k")); !strings.HasPrefix(got, "changed"+value[7:]) || !strings.Contains(l.ask("GET", "next"), "intact") {
			t.Errorf("the values are %.20q and %s", got, l.ask("GET", "next"))
		}
		if duringSnapshot {
			var got bytes.Buffer
			if err := write(&got); err != nil || !bytes.Equal(got.Bytes(), want) {
				t.Errorf("the snapshot has changed, or failed: %v", err)
			}
			release()
		}
	}
}
