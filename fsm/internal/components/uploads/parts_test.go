package uploads_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/upload"
)

// bytesPerWorkLimit is the size for which an item in parts gets the work limit of one more item.
const bytesPerWorkLimit = 16 << 20

func TestSplit(t *testing.T) {
	t.Parallel()
	small := machine.Item("SET", "k", "v")
	if parts, last := machinetest.InParts("a", small); len(parts) > 0 || !bytes.Equal(last, small) {
		t.Errorf("an item that fits has %d parts and the last item %q", len(parts), last)
	}
	l := machinetest.NewLatestLog(t)
	parts, last := machinetest.InParts(strings.Repeat("i", upload.MaxID), machine.Item("APPEND", "k", machinetest.LongText))
	for _, it := range append(parts, last) {
		if len(it) > 1024 || l.M.CheckItem(it) != nil {
			t.Fatalf("an item of %d bytes: %v", len(it), l.M.CheckItem(it))
		}
		if l.M.AdmitShort(it, false) != nil || !l.M.NeedsSpace(it) || !l.M.HasFlag(it, command.Write) {
			t.Fatalf("%.30q does not count as a write that needs memory and space", it)
		}
	}
	if l.M.AdmitShort(fsm.DropParts("a"), false) == nil || l.M.NeedsSpace(fsm.DropParts("a")) {
		t.Error("an upload cannot be dropped while memory or space is short")
	}
	l.Expect("OK", parts...)
	if l.Ask("DBSIZE") != l.Ask("EXISTS", "nothing") || l.M.Used() < int64(len(machinetest.LongText)) {
		t.Errorf("before the last item there are %s keys and %d bytes", l.Ask("DBSIZE"), l.M.Used())
	}
	l.Expect("3000", last)
	if got, _ := machinetest.Bulk(l.Ask("GET", "k")); got != machinetest.LongText || state.Of[upload.Set](l.State()).Bytes() != 0 ||
		l.M.Due() != 0 {
		t.Errorf("afterwards the value has %d bytes, and the uploads %d", len(got), state.Of[upload.Set](l.State()).Bytes())
	}
}

func TestPartsTwiceLateOrNever(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	parts, last := machinetest.InParts("a", machine.Item("APPEND", "k", machinetest.LongText))
	l.Expect(fsm.UploadIncomplete, parts[1], last)
	l.Expect("OK", parts[0], parts[0], parts[1], parts[0])
	l.Expect(fsm.UploadIncomplete, parts[3])
	l.Expect("OK", parts[1:]...)
	l.Expect("OK", parts[2])
	l.Expect("3000", last)
	l.Expect(fsm.UploadIncomplete, last, parts[1])

	l.Expect("OK", parts[:len(parts)-1]...)
	l.Expect(fsm.UploadIncomplete, last)

	other, _ := machinetest.InParts("a", machine.Item("APPEND", "K", machinetest.LongText))
	l.Expect("OK", other[0])
	l.Expect("OK", parts[1:]...)
	l.Expect(machinetest.ErrPartsInvalid, last)
	l.Expect("3000", machine.Item("STRLEN", "k"))
	l.Expect("1", machine.Item("DBSIZE"))
}

func TestInvalidParts(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Expect("OK", machine.Item("redraft-part", "a", "10", "0", "12345"))
	l.Expect(machinetest.ErrPartsInvalid, machine.Item("redraft-part", "a", "11", "5", "6"),
		machine.Item("redraft-part", "a", "10", "3", "456"),
		machine.Item("redraft-part", "a", "10", "5", "678901"), machine.Item("redraft-part", "b", "-1", "0", "x"),
		machine.Item("redraft-part", "b", "10", "-1", "x"),
		machine.Item("redraft-part", "b", "x", "0", "x"), machine.Item("redraft-part", "b", "10", "0", ""),
		machine.Item("redraft-part", machinetest.LongText, "10", "0", "x"),
		machine.Item("redraft-part", "b", "10", "9223372036854775807", "x"))

	nested, _ := machinetest.InParts("n", machine.Item("SET", "k", machinetest.LongText))
	for _, whole := range [][]byte{
		[]byte("no item"), machine.Item("NOSUCH"), machine.Item("SET", "k"), append([]byte{99}, machine.Item("SET", "k", "v")[1:]...),
		nested[0], machine.Item("redraft-run-parts", "a", "0"), fsm.SetLevel(fsm.NewestLevel + 1),
		machine.Item("redraft-starved", string(machine.Item("SET", "k", "v"))),
		fsm.Transaction(nil, nil, [][]byte{machine.Item("NOSUCH")}), fsm.Transaction(nil, nil, [][]byte{nested[0]}),
		fsm.ForScript("default", []byte("x")),
	} {
		l.Expect("OK", machine.Item("redraft-part", "w", strconv.Itoa(len(whole)), "0", string(whole)))
		l.Expect(machinetest.ErrPartsInvalid, machine.Item("redraft-run-parts", "w", fmt.Sprint(crc32.ChecksumIEEE(whole))))
	}

	old := machinetest.NewLog(t)
	old.Apply(nil, fsm.SetLevel(call.LevelMigration-1))
	old.Expect(machinetest.ErrPartsInvalid, nested[0])
}

func TestTransactionInParts(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	parts, last := machinetest.InParts("a",
		fsm.Transaction(nil, nil, [][]byte{machine.Item("SET", "k", machinetest.LongText), machine.Item("APPEND", "k", "x")}))
	l.Expect("OK", parts...)
	l.Expect("3001", last)
}

func TestAbandonedUpload(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	parts, _ := machinetest.InParts("a", machine.Item("SET", "k", machinetest.LongText))
	l.Expect("OK", parts[0])
	l.Stamp += upload.Patience - 1
	l.Expect("OK", parts[1])
	l.Stamp += upload.Patience
	if l.M.Due() != l.Stamp {
		t.Errorf("an entry is due at %d, want %d", l.M.Due(), l.Stamp)
	}
	l.Apply(nil)
	if l.M.Used() != 0 || l.M.Due() != 0 {
		t.Errorf("an abandoned upload has left %d bytes", l.M.Used())
	}
	l.Expect(fsm.UploadIncomplete, parts[2])
}

func TestUploadsAreLimited(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Expect("OK", fsm.SetParameters(fsm.Setting{Name: "max-upload-bytes", Value: "2000000"}),
		machine.Item("redraft-part", "a", "1500000", "0", "x"))
	l.Expect(machinetest.ErrUploadLength, machine.Item("redraft-part", "b", "2000001", "0", "x"))
	l.Expect(fsm.UploadsFull, machine.Item("redraft-part", "b", "500001", "0", "x"))
	l.Expect("OK", fsm.DropParts("a"))
	for i := range upload.MaxCount {
		l.Expect("OK", machine.Item("redraft-part", strconv.Itoa(i), "1000", "0", "x"))
	}
	l.Expect(fsm.UploadsFull, machine.Item("redraft-part", "b", "2", "0", "x"))
}

func TestUploadInSnapshot(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	parts, last := machinetest.InParts("a", machine.Item("APPEND", "k", machinetest.LongText))
	l.Expect("OK", parts[0], machine.Item("redraft-part", "b", "10", "0", "x"), parts[1])
	write, release, err := l.M.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	restored := machinetest.NewLog(t)
	restored.Index = l.Index
	finish := func(l *machinetest.Log) {
		l.Expect("OK", parts[2:]...)
		l.Expect("3000", last)
	}
	finish(l) // the snapshot must not see this
	var image bytes.Buffer
	if err := write(&image); err != nil {
		t.Fatal(err)
	}
	release()
	if err := restored.M.Restore(&image); err != nil {
		t.Fatal(err)
	}
	finish(restored)
	if !bytes.Equal(l.Image(), restored.Image()) || restored.M.Due() == 0 {
		t.Error("a machine that was restored in the middle of an upload has another state")
	}
}

// TestWorkOfItemInParts: the limit of work applies, once for each 16 MiB.
func TestWorkOfItemInParts(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Ask("SET", "from", strings.Repeat("x", bytesPerWorkLimit+1))
	payload, _ := machinetest.Bulk(l.Ask("DUMP", "from"))
	args := [][]byte{[]byte("RESTORE"), []byte("to"), []byte("0"), []byte(payload)}
	for _, c := range []struct{ limit, problem, answer string }{{"1000000", machinetest.ErrTooMuchWork, machinetest.ErrTooMuchWork},
		{"2500000", "", "OK"}} {
		l.Expect("OK", fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: c.limit},
			fsm.Setting{Name: "lua-max-steps", Value: c.limit}))
		if problem := l.M.Check(l.Commands().Named("restore"), args); machinetest.WithoutFigures(problem) != c.problem {
			t.Errorf("with a limit of %s, Check returns %q", c.limit, problem)
		}
		parts, last := fsm.Split("a", machine.Item("RESTORE", "to", "0", payload), bytesPerWorkLimit)
		l.Expect("OK", slices.Collect(parts)...)
		l.Expect(c.answer, last)
	}
}

// TestValueKeepsUpload: a value may use the memory of its upload. Changing it must not change a snapshot that has the parts.
func TestValueKeepsUpload(t *testing.T) {
	t.Parallel()
	for _, duringSnapshot := range []bool{false, true} {
		l, value := machinetest.NewLatestLog(t), strings.Repeat(machinetest.LongText, 10)
		parts, last := machinetest.InParts("a",
			fsm.Transaction(nil, nil, [][]byte{machine.Item("SET", "k", value), machine.Item("SETRANGE", "k", "0", "changed"),
				machine.Item("APPEND", "k", strings.Repeat("x", 100)), machine.Item("SET", "next", "intact")}))
		l.Expect("OK", parts...)
		want := l.Image()
		write, release, err := l.M.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if !duringSnapshot {
			release()
		}
		l.Ask("FLUSHALL") // no view sees the new database
		l.Expect("30100", last)
		if got, _ := machinetest.Bulk(l.Ask("GET", "k")); !strings.HasPrefix(got, "changed"+value[7:]) ||
			!strings.Contains(l.Ask("GET", "next"), "intact") {
			t.Errorf("the values are %.20q and %s", got, l.Ask("GET", "next"))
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
