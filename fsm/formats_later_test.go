package fsm_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes in this file are written by hand, for versions whose servers were not at hand.

const (
	moduleID    = "\x81\x82\xb6\xa9\x85\xd6\xad\x68\x03" // graphdata, version 3
	moduleParts = "\x01\x05\x02\x40\x80\x03" + "4444" + "\x04" + "88888888" + "\x05\x01s\x05\xc1\x01\x02\x05\xc3\x02\x01\x00a\x00"
	keyMetadata = "\xf3\x02" + "cls1" + moduleParts + "cls2\x00"
	later       = 4102444800000 // a deadline
)

func rdbTime(ms int64) string { return string(binary.LittleEndian.AppendUint64(nil, uint64(ms))) }

func rdbLong(n uint64) string { return string(binary.BigEndian.AppendUint64([]byte{0x81}, n)) }

func rdbID(ms, seq uint64) string {
	b := snapshot.StreamID{MS: ms, Seq: seq}.Binary()
	return string(b[:])
}

// rdbStrings returns strings with their lengths.
func rdbStrings(all ...string) (b string) {
	for _, s := range all {
		if len(s) >= 64 {
			b += string([]byte{0x40 | byte(len(s)>>8)})
		}
		b += string([]byte{byte(len(s))}) + s
	}
	return b
}

// rdbPack returns a string with a listpack of the words in a text.
func rdbPack(text string) string {
	return rdbStrings(string(listpack.New(nil).Append(nil, machinetest.Args(strings.Fields(text))...)))
}

func rdbFile(version int, entries string) []byte {
	header := fmt.Sprintf("REDIS%04d", version)
	if version >= snapshot.VersionValkey {
		header = fmt.Sprintf("VALKEY%03d", version)
	}
	b := []byte(header + entries + "\xff")
	return binary.LittleEndian.AppendUint64(b, snapshot.Checksum(0, b))
}

// compressedFile returns a file as Valkey compresses it. The only checksum is that of the frame.
func compressedFile(t testing.TB, file []byte) []byte {
	b := bytes.NewBufferString("VCS\x01\x01\x00\x01")
	w := lz4.NewWriter(b)
	err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb))
	if err == nil {
		_, err = w.Write(append(bytes.Clone(file[:len(file)-8]), 0, 0, 0, 0, 0, 0, 0, 0))
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// laterValue is the value of the key "k".
type laterValue struct {
	name    string
	version int
	before  string // opcodes before the type byte
	value   string // the type byte and the parts
	want    string // commands that make the same value, separated by semicolons
}

func (v laterValue) file() []byte {
	return rdbFile(v.version, "\xfe\x00"+v.before+v.value[:1]+"\x01k"+v.value[1:]+"\x00\x04next\x01v")
}

// payload returns the value as a payload of DUMP. ok is false if only files have this form.
func (v laterValue) payload() (payload string, ok bool) {
	return payloadOf(v.version, v.before+v.value), v.before == "" || v.before[0] == keyMetadata[0] && v.version < snapshot.VersionValkey
}

func laterValues() []laterValue {
	const (
		hash     = "HSET k b 1 a x"
		timed    = hash + ";HPEXPIREAT k 4102444800000 FIELDS 1 a"
		template = "\xf2\x07\x01\x01z" + "\xf2\x09\x02\x01b\x01a"
		stream   = "XADD k 5-1 f a;XADD k 5-2 f b;XGROUP CREATE k g 0;XREADGROUP GROUP g ann STREAMS k >;XCLAIM k g ann 0 5-1 TIME 7 RETRYCOUNT 1"
	)
	long := strings.Repeat("x", 70)
	entries := "\x01" + rdbStrings(rdbID(5, 1)) + rdbPack("2 0 1 f 0  2 0 0 a 4  2 0 1 b 4") + "\x02\x05\x02\x05\x01\x00\x00\x02"
	group := "\x01\x01g\x05\x02\x02" + "\x02" + rdbID(5, 1) + rdbTime(7) + "\x01" + rdbID(5, 2) + rdbTime(0) + "\x01" +
		"\x01\x03ann" + rdbTime(9) + rdbTime(-1)
	producers := "\x3c\x0a" + "\x02" + "\x01p\x02\x02i1\x05\x01\x02i2\x05\x02" + "\x01q\x00" + "\x02\x01"
	return []laterValue{
		{"set in a listpack", 11, "", "\x14" + rdbPack("a 7"), "SADD k a 7"},
		{"hash of a release candidate", 12, "", "\x16\x02\x00\x01b\xc0\x01" + rdbLong(later) + "\x01a\x01x", timed},
		{"small hash of a release candidate", 12, "", "\x17" + rdbPack("b 1 0 a x 4102444800000"), timed},
		{"relative deadlines", 12, "", "\x18" + rdbTime(later-4) + "\x02\x00\x01b\x011\x05\x01a\x01x", timed},
		{"deadline beyond the maximum", 12, "", "\x19" + rdbTime(0) + rdbPack("b 1 0 a x 281474976710655"),
			hash + ";HPEXPIREAT k 70368744177663 FIELDS 1 a"},
		{"expired field", 12, "", "\x19" + rdbTime(5) + rdbPack("c 1 5 b 1 0 a x 4102444800000"), timed},
		{"only expired fields", 12, "", "\x19" + rdbTime(5) + rdbPack("c 1 5"), "DEL k"},
		{"Valkey's hash", 80, "", "\x16\x03\x01b\x011" + rdbTime(-1) + "\x01a\x01x" + rdbTime(later) + "\x01c\x01y" + rdbTime(0), timed},
		{"Valkey's large hash", 82, "", "\x16\x02\x01a\x01x" + rdbTime(1<<63-1) + rdbStrings("b", long) + rdbTime(later),
			"HSET k a x b " + long + ";HPEXPIREAT k 70368744177663 FIELDS 1 a;HPEXPIREAT k 4102444800000 FIELDS 1 b"},
		{"idempotent producers", 13, "", "\x1a" + entries + group + "\x02" + rdbID(5, 1) + rdbID(5, 2) + producers,
			stream + ";XCLAIM k g ann 0 5-2 TIME 0 RETRYCOUNT 1"},
		{"released entry", 14, "", "\x1b" + entries + group + "\x01" + rdbID(5, 1) + "\x01" + rdbID(5, 2) + producers,
			stream + ";XCLAIM k g  0 5-2 TIME 0 RETRYCOUNT 1"},
		{"names and values in listpacks", 15, "", "\x1d\x00" + rdbPack("b a") + rdbPack("3 1 x"), hash},
		{"plain names, values in a listpack", 15, "", "\x1d\x01\x02\x01b\x01a" + rdbPack("3 1 x"), hash},
		{"template, values in a listpack", 15, template, "\x1e" + rdbPack("9 1 x"), hash},
		{"names in a listpack, plain values", 16, "", "\x1f\x00" + rdbPack("b a") + rdbStrings("1", long), "HSET k b 1 a " + long},
		{"template, plain values", 17, template, "\x20\x09\xc0\x01\x01x", hash},
		{"metadata", 13, keyMetadata, "\x00\x01v", "SET k v"},
		{"not to be evicted", 17, "\xfc" + rdbTime(later) + "\xf9\x05\xf1" + keyMetadata, "\x00\x01v", "SET k v PXAT 4102444800000"},
		{"slots", 80, "\xf4\x7f\xff\x01\x00" + "\xf3" + rdbStrings(strings.Repeat("n", 40)) + "\x02\x00\x05\x09\x7f\xff", "\x00\x01v", "SET k v"},
	}
}

// describeKey returns all that there is to know about the key "k".
func describeKey(l *machinetest.Log) string {
	l.Apply(nil) // removes expired fields
	l.Check()
	text := l.M.DebugDigestValue(0, []byte("k"))
	for _, line := range []string{"OBJECT ENCODING k", "PEXPIRETIME k", "HPEXPIRETIME k FIELDS 3 a b c", "XPENDING k g - + 9", "XINFO GROUPS k"} {
		text += l.Ask(strings.Fields(line)...)
	}
	if strings.Contains(l.Ask("OBJECT", "ENCODING", "k"), "listpack") {
		text += l.Ask("HKEYS", "k")
	}
	return text
}

// TestFormatsLater reads the types and opcodes of the versions after 10, from a file and from a payload.
func TestFormatsLater(t *testing.T) {
	t.Parallel()
	for _, v := range laterValues() {
		t.Run(v.name, func(t *testing.T) {
			model := machinetest.NewLatestLog(t)
			for line := range strings.SplitSeq(v.want, ";") {
				model.Ask(strings.Split(line, " ")...)
			}
			want := describeKey(model)
			loaded := logOfFile(t, v.file())
			if got := describeKey(loaded); got != want || loaded.Ask("GET", "next") != "\"v\"\n" {
				t.Errorf("from a file: got\n%s\nwant\n%s", got, want)
			}
			if payload, ok := v.payload(); ok {
				l := machinetest.NewLatestLog(t)
				if answer, got := l.Ask("RESTORE", "k", "0", payload), describeKey(l); answer != "+OK\n" || got != want {
					t.Errorf("from a payload: got %s\n%s\nwant\n%s", answer, got, want)
				}
			}
		})
	}
}

// unsupportedValues has the text of the error in the field want. The last ones cannot be skipped.
func unsupportedValues() (skippable, unknown []laterValue) {
	return []laterValue{
		{"module", 9, "\xfc" + rdbTime(later), "\x07" + moduleID + moduleParts, "a value of the module type graphdata (type 7)"},
		{"array", 14, "", "\x1c\x04\x01\x09\x00\x00\x01s\x01\x01" + rdbTime(1) + "\x02\x02" + rdbTime(2) + "\x07\x03\x01t", "an array (type 28)"},
		{"bitmap", 17, "", "\x21\x10\x03abc", "a compressed bitmap (type 33)"},
		{"small set", 17, "", "\x22" + rdbTime(5) + rdbPack("a 5"), "a set with deadlines of members (type 34)"},
		{"set", 17, "", "\x23" + rdbTime(5) + "\x02\x01\x01a\x00\x01b", "a set with deadlines of members (type 35)"},
		{"rate limiter", 17, "", "\x24" + rdbLong(later), "a rate limiter (type 36)"},
		{"path hash", 81, "", "\x17\x02\x01p\x01\x01f\x01v\x01q\x00", "a path hash (type 23)"},
	}, []laterValue{
		{"early module", 8, "", "\x06" + moduleID + "\x05", "a value of the module type graphdata (type 6)"},
		{"Valkey's set", 82, "", "\x18\x01\x01a" + rdbTime(-1), "a set with deadlines of members (type 24)"},
	}
}

// TestFormatsUnsupported: what has no place is an error that names the key, the type and the offset, or is skipped and counted.
func TestFormatsUnsupported(t *testing.T) {
	t.Parallel()
	skippable, unknown := unsupportedValues()
	l := machinetest.NewLatestLog(t)
	for i, v := range append(skippable, unknown...) {
		want := fmt.Sprintf(`at byte %d: key "k" holds %s`, len("REDIS0000\xfe\x00"+v.before), v.want)
		if _, err := readKeys(v.file(), false); !errors.Is(err, snapshot.ErrUnsupported) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", v.name, err, want)
		}
		switch got, err := readKeys(v.file(), true); {
		case i >= len(skippable):
			if !errors.Is(err, snapshot.ErrUnsupported) || !strings.Contains(err.Error(), "cannot be skipped") {
				t.Errorf("%s with skipping: got error %v", v.name, err)
			}
		case err != nil || got.skipped != snapshot.Skipped{Keys: 1} || got.db.Len() != 1 || got.db.Expires() != 0:
			t.Errorf("%s with skipping: got %+v, error %v", v.name, got, err)
		}
		if got := l.Ask("RESTORE", "k", "0", payloadOf(v.version, v.value)); !strings.HasPrefix(got, "-"+errBadData) ||
			!strings.Contains(got, v.want) {
			t.Errorf("%s: RESTORE answers %s", v.name, got)
		}
	}
}

// TestFormatsInvalid reads values that have a valid checksum, but contradict themselves.
func TestFormatsInvalid(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 70)
	for _, v := range []laterValue{
		{"member twice", 11, "", "\x14" + rdbPack("a 7 a"), "duplicate"},
		{"type of a later version", 11, "", "\x19" + rdbTime(0) + rdbPack("a 1 0"), "nor an opcode: 25"},
		{"Redis' type for Valkey", 80, "", "\x19" + rdbTime(0) + rdbPack("a 1 0"), "nor an opcode: 25"},
		{"field twice", 12, "", "\x17" + rdbPack("a 1 0 a 2 5"), "duplicate"},
		{"field twice in a large hash", 12, "", "\x17" + rdbPack("a 1 0 b "+long+" 0 a 2 5"), "duplicate"},
		{"no deadline", 12, "", "\x17" + rdbPack("a 1"), "2 elements"},
		{"deadline as a text", 12, "", "\x17" + rdbPack("a 1 soon"), "out of range"},
		{"deadline overflows", 12, "", "\x18" + rdbTime(later) + "\x01" + rdbLong(1<<64-1) + "\x01a\x01x", "out of range"},
		{"negative deadline", 80, "", "\x16\x01\x01a\x01x" + rdbTime(-2), "out of range"},
		{"unknown template", 15, "", "\x20\x09\x01x", "template 9"},
		{"template twice", 15, "\xf2\x07\x01\x01a\xf2\x07\x01\x01b", "\x20\x07\x01x", "twice"},
		{"too few values", 15, "", "\x1d\x00" + rdbPack("b a") + rdbPack("3 1"), "do not fit"},
		{"too many values", 15, "", "\x1d\x00" + rdbPack("b") + rdbPack("3 1 2"), "do not fit"},
		{"slot out of range", 12, "\xf4\x80\x00\x00\x40\x00\x01\x00", "\x00\x01v", "slot 16384"},
		{"command that is none", 81, "\xf2*1\r\n$4\r\nPINGxx", "\x00\x01v", "a command with"},
		{"command without a name", 81, "\xf2*0\r\n", "\x00\x01v", "without a name"},
	} {
		if _, err := readKeys(v.file(), true); !errors.Is(err, snapshot.ErrFormat) || !strings.Contains(err.Error(), v.want) {
			t.Errorf("%s: got error %v, want one with %q", v.name, err, v.want)
		}
	}
}

func fileWithCommand() []byte {
	return rdbFile(81, "\x00\x01k\x01v"+"\xf2*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$0\r\n\r\n"+"\x00\x04next\x01v")
}

// TestFormatsCommand: a command inside a file reaches the caller. A caller that cannot run it must not ignore it.
func TestFormatsCommand(t *testing.T) {
	t.Parallel()
	got, err := readKeys(fileWithCommand(), false)
	if want := `[["APPEND" "k" ""]]`; err != nil || fmt.Sprintf("%q", got.commands) != want || got.db.Len() != 2 {
		t.Errorf("got the commands %q and error %v, want %s", got.commands, err, want)
	}
	if err := fsm.New().Restore(bytes.NewReader(fileWithCommand())); err == nil {
		t.Error("a snapshot with a command was accepted")
	}
}

// TestFormatsEmptyValues: keys without elements in an old file are passed over.
func TestFormatsEmptyValues(t *testing.T) {
	t.Parallel()
	loader, err := fsm.New().NewLoader(fsm.LoadOptions{Now: 1, Seed: 1})
	if err == nil {
		_, err = loader.ReadRDB(bytes.NewReader(rdbFile(9, "\x0e\x01l\x00"+"\x05\x01z\x00"+"\x00\x01k\x01v")))
	}
	if err != nil {
		t.Fatal(err)
	}
	if summary, err := loader.Finish(); err != nil || summary.Keys != 1 {
		t.Errorf("got %+v, error %v, want one key", summary, err)
	}
}

func TestFormatsEarlyFunctions(t *testing.T) {
	t.Parallel()
	_, source, _ := strings.Cut(rdbLibrary, "\n")
	l := logOfFile(t, rdbFile(10, "\xf6"+rdbStrings("lib", "LUA")+"\x01"+rdbStrings("about it", source)))
	if got := l.Ask("FCALL", "one", "0"); got != ":1\n" {
		t.Errorf("got %s", got)
	}
}

// TestFormatsWithoutChecksum: only the versions of Redis that send payloads without a checksum may do so.
func TestFormatsWithoutChecksum(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	for version, want := range map[int]bool{10: false, 12: false, 15: true, 80: false} {
		payload := payloadOf(version, "\x00\x01v")[:5] + rdbTime(0)
		if got := l.Ask("RESTORE", "k", "0", payload, "REPLACE"); (got == "+OK\n") != want {
			t.Errorf("version %d: got %s", version, got)
		}
	}
}

// TestFormatsCompressed reads a compressed file of several blocks. Raft must accept neither that nor a later version as a snapshot.
func TestFormatsCompressed(t *testing.T) {
	t.Parallel()
	l := logOfVersion(t, snapshot.VersionValkey)
	l.Ask("SETRANGE", "long", "300000", "end")
	l.Config(fsm.ParamRDBVersion, "80")
	plain := exportFile(l)
	file := compressedFile(t, plain)
	requireSame(logOfFile(t, file), l)
	for _, b := range [][]byte{plain, file} {
		if err := snapshot.VerifyAny(bytes.NewReader(b)); err != nil || snapshot.Verify(bytes.NewReader(b)) == nil {
			t.Errorf("%.9q: VerifyAny returns %v, and Verify must fail", b, err)
		}
	}
}
