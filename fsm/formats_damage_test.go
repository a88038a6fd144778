package fsm_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime/metrics"
	"strings"
	"testing"

	"github.com/pierrec/lz4/v4"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// fileKeys is what readKeys has found in a file.
type fileKeys struct {
	db       *keyspace.Database // the keys of all databases
	commands [][][]byte
	skipped  snapshot.Skipped
	reports  []string // of what was skipped
}

var defaultLimits = machinetest.Core(fsm.New()).Settings().Data.Limits

func foreignOptions() keyspace.ReadOptions {
	return keyspace.ReadOptions{Limits: defaultLimits, Foreign: true, StreamExtras: true}
}

// readKeys reads a file into a new database. skip says whether unsupported content is skipped.
func readKeys(file []byte, skip bool) (fileKeys, error) {
	return readKeysInto(keyspace.New(1), file, skip, foreignOptions())
}

func readKeysInto(db *keyspace.Database, file []byte, skip bool, o keyspace.ReadOptions) (got fileKeys, err error) {
	got.db = db
	r := snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{})
	if skip {
		r.SkipUnsupported(func(e *snapshot.UnsupportedError) { got.reports = append(got.reports, e.Error()) })
	}
	for e := (snapshot.Entry{}); err == nil && e.Op != snapshot.OpEOF; {
		e, err = r.Next()
		switch {
		case err != nil:
		case e.Op == snapshot.OpKey:
			err = db.ReadKey(r, e, o)
		case e.Op == snapshot.OpCommand:
			got.commands = append(got.commands, e.Args)
		}
	}
	got.skipped = r.Skipped()
	return got, err
}

// smallFiles returns files that have all types and opcodes between them.
func smallFiles(t testing.TB) [][]byte {
	files := [][]byte{rdbData(t, "redis-7.4-cluster-module.rdb"), fileWithCommand(), rdbFile(10, "\xf6\x01n\x03LUA\x01\x01d\x01s")}
	for _, s := range realServers() {
		files = append(files, rdbData(t, s.name+".rdb"))
	}
	skippable, _ := unsupportedValues()
	for _, v := range append(laterValues(), skippable...) {
		files = append(files, v.file())
	}
	// The types of the oldest versions: a plain list, scores as text, a zipmap, and a list in one ziplist.
	files = append(files, rdbFile(6, "\x01\x01l\x02\x01a\x01b"+"\x03\x01z\x02\x01a\x031.5\x01b\xfe"+"\x09\x01h\x07\x01\x01f\x01\x00v\xff"+
		"\xfd\x00\x00\x00\x7f\x0a\x01p\x0e\x0e\x00\x00\x00\x0a\x00\x00\x00\x01\x00\x00\x01a\xff"))
	return append(files, compressedFile(t, rdbFile(80, strings.Repeat("\xfa\x01a\x01b", 9)+"\x00\x01k\x01v")))
}

// smallPayloads returns payloads that have all types between them.
func smallPayloads(t testing.TB) (payloads []string) {
	for _, s := range realServers() {
		for _, p := range s.payloads(t) {
			if p[0] != "functions" {
				payloads = append(payloads, p[1])
			}
		}
	}
	for _, v := range laterValues() {
		if payload, ok := v.payload(); ok {
			payloads = append(payloads, payload)
		}
	}
	return payloads
}

// resealed returns a file or a payload with the right checksum in its last 8 bytes.
func resealed(b []byte) []byte {
	body := b[:max(0, len(b)-8)]
	return binary.LittleEndian.AppendUint64(bytes.Clone(body), snapshot.Checksum(0, body))
}

// eachFlip calls try with copies of b in which one byte has changed: all of its bits, or one. With REDRAFT_NIGHTLY it is each bit in turn.
func eachFlip(b []byte, try func(damaged []byte)) {
	for i := range b {
		for _, mask := range testsize.Of([]byte{0xff, 1 << (i % 8)}, []byte{0xff, 1, 2, 4, 8, 16, 32, 64, 128}) {
			damaged := bytes.Clone(b)
			damaged[i] ^= mask
			try(damaged)
		}
	}
}

// sameWhenDecompressed reports whether two files are compressed, and differ only in bits that LZ4 does not use. The last sequence of a
// block has four such bits.
func sameWhenDecompressed(a, b []byte) bool {
	const headerBytes = 7
	if !bytes.HasPrefix(a, []byte("VCS")) || !bytes.HasPrefix(b, a[:headerBytes]) {
		return false
	}
	plainA, errA := io.ReadAll(lz4.NewReader(bytes.NewReader(a[headerBytes:])))
	plainB, errB := io.ReadAll(lz4.NewReader(bytes.NewReader(b[headerBytes:])))
	return errA == nil && errB == nil && bytes.Equal(plainA, plainB)
}

// damageReader reads damaged input, and checks the error and the memory that it takes.
type damageReader struct {
	t       testing.TB
	db      *keyspace.Database
	options keyspace.ReadOptions
}

func newDamageReader(t testing.TB) *damageReader {
	return &damageReader{t, keyspace.New(1), foreignOptions()}
}

// try calls read, which reads input into the database, and returns its error. Then it empties the database.
func (d *damageReader) try(input []byte, read func() error) error {
	d.t.Helper()
	// Buffers, and the memory for the first keys of a database, do not depend on the input. LZF expands at most 88 times.
	limit := uint64(4<<20 + 500*len(input))
	if bytes.HasPrefix(input, []byte("VCS")) {
		limit = 10*limit + uint64(len(input))<<16 // the blocks of LZ4, which expands at most 255 times
	}
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(allocated)
	before := allocated[0].Value.Uint64()
	err := read()
	metrics.Read(allocated)
	if allocated[0].Value.Uint64()-before > limit {
		d.t.Errorf("reading has allocated %d bytes: %q", allocated[0].Value.Uint64()-before, input)
	}
	if err != nil && !strings.Contains(err.Error(), "at byte ") {
		d.t.Errorf("the error %q has no offset: %q", err, input)
	}
	var keys [][]byte
	d.db.Each(func(ref keyspace.Ref) {
		keys = append(keys, bytes.Clone(d.db.Key(ref)))
		if err == nil { // what was accepted can be written again
			d.db.AppendPayload(nil, ref, 9)
			d.db.AppendPayload(nil, ref, snapshot.VersionFieldDeadlines)
		}
	})
	for _, key := range keys {
		ref, _ := d.db.Find(key)
		d.db.Delete(ref)
	}
	d.db.FreeAll()
	return err
}

func (d *damageReader) file(b []byte) error {
	d.t.Helper()
	return d.try(b, func() error {
		_, err := readKeysInto(d.db, b, true, d.options)
		return err
	})
}

var errNotOpened = errors.New("the version or the checksum at byte -10 is wrong")

func (d *damageReader) payload(b []byte) error {
	d.t.Helper()
	return d.try(b, func() error {
		r, typ, ok := snapshot.OpenPayload(b)
		if !ok {
			return errNotOpened
		}
		return d.db.ReadKey(r, snapshot.Entry{Type: typ}, d.options)
	})
}

// TestFormatsDamagedFiles changes each byte of small files, and cuts them at each length. With a corrected checksum the file may be
// valid again. So may a file that now claims a version from before there were checksums.
func TestFormatsDamagedFiles(t *testing.T) {
	d := newDamageReader(t)
	for _, file := range smallFiles(t) {
		if err := d.file(file); err != nil {
			t.Fatalf("%q: %v", file, err)
		}
		eachFlip(file, func(damaged []byte) {
			hasNoChecksum := bytes.HasPrefix(damaged, []byte("REDIS000")) && damaged[8] < '5'
			if d.file(damaged) == nil && !hasNoChecksum && !sameWhenDecompressed(file, damaged) {
				t.Errorf("no error for %q, which was %q", damaged, file)
			}
			_ = d.file(resealed(damaged))
		})
		for n := range file {
			if err := d.file(file[:n]); !errors.Is(err, snapshot.ErrFormat) {
				t.Errorf("got error %v for %d bytes of %q", err, n, file)
			}
		}
	}
}

// TestFormatsDamagedPayloads does the same with payloads. If RESTORE REPLACE refuses one, the key must keep its value.
func TestFormatsDamagedPayloads(t *testing.T) {
	d, l := newDamageReader(t), machinetest.NewLatestLog(t)
	l.Ask("SET", "k", "before")
	try := func(damaged []byte) (refused bool) {
		err := d.payload(damaged)
		var answer reply.Recorder
		l.Apply([]reply.Sink{&answer}, l.ItemOf("RESTORE", "k", "0", string(damaged), "REPLACE"))
		switch {
		case (err == nil) != (answer.String() == "+OK\n"):
			t.Errorf("%q: got error %v, and RESTORE answers %s", damaged, err, answer.String())
		case err == nil:
			l.Ask("SET", "k", "before")
		case l.Ask("GET", "k") != "\"before\"\n":
			t.Fatalf("%q has changed the key", damaged)
		}
		return err != nil
	}
	for _, payload := range smallPayloads(t) {
		eachFlip([]byte(payload), func(damaged []byte) {
			if !try(damaged) {
				t.Errorf("no error for %q, which was %q", damaged, payload)
			}
			try(resealed(damaged))
		})
		for n := range len(payload) {
			cut := payloadOf(snapshot.PayloadVersion([]byte(payload)), payload[:min(n, len(payload)-11)])
			if !try([]byte(payload[:n])) || !try([]byte(cut)) {
				t.Errorf("no error for %d bytes of %q", n, payload)
			}
		}
	}
	l.Check()
}

// TestFormatsDamageKeepsData: a machine keeps its data if a file turns out to be damaged, however much of it was read.
func TestFormatsDamageKeepsData(t *testing.T) {
	t.Parallel()
	l := logOfVersion(t, snapshot.Version)
	before := l.Image()
	file := rdbData(t, "redis-7.4.rdb")
	for n := len(file) - 1; n > 0; n -= 23 {
		flipped := bytes.Clone(file)
		flipped[n] ^= 0xff
		for _, damaged := range [][]byte{flipped, file[:n]} {
			if err := l.M.Restore(bytes.NewReader(damaged)); !strings.Contains(fmt.Sprint(err), "at byte ") {
				t.Errorf("damage at byte %d: got error %v", n, err)
			}
		}
	}
	if !bytes.Equal(l.Image(), before) {
		t.Error("the data have changed")
	}
}

// FuzzForeignFile reads arbitrary bytes as a file of any version, as they are and with a correct checksum.
func FuzzForeignFile(f *testing.F) {
	for _, file := range smallFiles(f) {
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		d := newDamageReader(t)
		_ = d.file(b)
		_ = d.file(resealed(b))
		_ = snapshot.VerifyAny(bytes.NewReader(b))
	})
}

// FuzzForeignPayload restores arbitrary values of any version. What RESTORE accepts must survive DUMP in version 12 and a restart.
func FuzzForeignPayload(f *testing.F) {
	for _, p := range smallPayloads(f) {
		f.Add(byte(snapshot.PayloadVersion([]byte(p))), []byte(p[:len(p)-10]))
	}
	f.Add(byte(snapshot.Version), []byte("\xf5\x39#!lua name=l\nredis.register_function('f', function() end)"))
	f.Fuzz(func(t *testing.T, version byte, value []byte) {
		payload := payloadOf(int(version), string(value))
		if len(value) > 0 && snapshot.Op(value[0]) == snapshot.OpFunction2 {
			machinetest.NewLatestLog(t).Ask(restoreWords("functions", payload)...)
		}
		if newDamageReader(t).payload([]byte(payload)) != nil {
			return // most inputs end here, and a machine takes long to create
		}
		l := machinetest.NewLatestLog(t)
		if l.Ask("RESTORE", "k", "0", payload) != "+OK\n" {
			return
		}
		l.Config(fsm.ParamRDBVersion, "12")
		describeKey(l)
		digest := l.M.DebugDigest()
		if again, ok := machinetest.Bulk(l.Ask("DUMP", "k")); ok && l.Ask(restoreWords("k", again)...) != "+OK\n" {
			t.Fatalf("RESTORE refuses %q, which DUMP returned", again)
		}
		l.Restart()
		if l.M.DebugDigest() != digest {
			t.Fatal("the value has changed")
		}
	})
}
