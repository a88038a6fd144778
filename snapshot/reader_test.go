package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
)

// seal completes a file with the opcode of its end and the correct checksum.
func seal(body string) []byte {
	b := append([]byte(body), byte(OpEOF))
	return binary.LittleEndian.AppendUint64(b, Checksum(0, b))
}

// TestOldVersions reads files of all earlier versions of the format.
func TestOldVersions(t *testing.T) {
	t.Parallel()
	// Version 1 has no checksum, and deadlines in seconds.
	f, err := readBytes([]byte("REDIS0001\xfe\x00\xfd\x80\x51\x01\x00\x00\x01k\x01v\xff"))
	want := item{Type: TypeString, ExpireMS: 86400 * 1000, Form: FormShort, String: "v"}
	if err != nil || !f.DBs[0]["k"].equal(want) {
		t.Errorf("version 1: got %v, error %v", f.DBs, err)
	}
	for version := checksumSince; version <= Version; version++ {
		body := fmt.Sprintf("REDIS%04d\xfe\x02\xf8\x0a\xf9\x05\x00\x01k\x01v", version)
		f, err := readBytes(seal(body))
		if got := f.DBs[2]["k"]; err != nil || got.String != "v" || got.Idle != 10 || got.Freq != 5 {
			t.Errorf("version %d: got %v, error %v", version, f.DBs, err)
		}
		if _, err := readBytes(append([]byte(body), "\xff\x00\x00\x00\x00\x00\x00\x00\x00"...)); err != nil {
			t.Errorf("version %d without a checksum: %v", version, err)
		}
		if _, err := readBytes(append([]byte(body), "\xff\x01\x00\x00\x00\x00\x00\x00\x00"...)); !errors.Is(err, ErrChecksum) {
			t.Errorf("version %d with a wrong checksum: %v", version, err)
		}
	}
}

// TestRefused checks which error the Reader returns for each kind of invalid file.
func TestRefused(t *testing.T) {
	t.Parallel()
	const begin = "REDIS0010"
	tests := []struct {
		name, file string
		want       error
		text       string
	}{
		{"nothing", "", io.ErrUnexpectedEOF, ""},
		{"another file", "PK\x03\x04.........", ErrFormat, "signature"},
		{"no version", "REDIS00x1\xff", ErrFormat, "version"},
		{"signed version", "REDIS+001\xff", ErrFormat, "version"},
		{"version 0", "REDIS0000\xff", ErrVersion, "can't handle RDB format version 0"},
		{"version 18", "REDIS0018\xff", ErrVersion, "can't handle RDB format version 18"},
		{"Valkey's version with Redis' signature", "REDIS0080\xff", ErrVersion, "version 80"},
		{"Redis' version with Valkey's signature", "VALKEY012\xff", ErrVersion, "version 12"},
		{"version 83", "VALKEY083\xff", ErrVersion, "version 83"},
		{"another codec", "VCS\x01\x02\x00\x01....", ErrVersion, "only LZ4"},
		{"unused type", begin + "\x08\x01k", ErrFormat, "neither a type nor an opcode: 8"},
		{"unknown type", begin + "\x14\x01k", ErrFormat, "20"},
		{"unknown opcode", begin + "\xf4", ErrFormat, "244"},
		{"module", begin + "\xf7\x01", ErrUnsupported, "module"},
		{"deadline of nothing", begin + "\xfc12345678\xff", ErrFormat, "opcode 255"},
		{"database", begin + "\xfe\x80\x80\x00\x00\x00", ErrLimit, "2147483648"},
		{"database is a string", begin + "\xfe\xc0\x01", ErrFormat, "a string where"},
		{"length", begin + "\x00\x82", ErrFormat, "0x82"},
		{"form", begin + "\x00\xc4", ErrFormat, "form 4"},
		{"string over 512 MiB", begin + "\x00\x80\x20\x00\x00\x01", ErrLimit, "536870913"},
		{"long string", begin + "\x00\x81\xff\xff\xff\xff\xff\xff\xff\xff", ErrLimit, ""},
		{"hash is huge", begin + "\x04\x01k\x81\x00\x00\x00\x01\x00\x00\x00\x00", ErrLimit, "4294967296"},
		{"hash of nothing that long", begin + "\x04\x01k\x80\xff\xff\xff\xff", io.ErrUnexpectedEOF, ""},
		{"packed over the limit", begin + "\x00\xc3\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01", ErrLimit, ""},
		{"unpacked over the limit", begin + "\x00\xc3\x01\x81\xff\xff\xff\xff\xff\xff\xff\xff", ErrLimit, ""},
		{"unpacked too short", begin + "\x00\xc3\x02\x02\x00a", ErrFormat, "expand"},
		{"unpacked from before", begin + "\x00\xc3\x02\x03\x20\x00", ErrFormat, "expand"},
		{"a set is no hash", begin + "\x02\x01k\x00", ErrFormat, "set (type 2) where a hash is wanted"},
	}
	for _, test := range tests {
		_, err := readBytes([]byte(test.file))
		if !errors.Is(err, test.want) || !strings.Contains(fmt.Sprint(err), test.text) {
			t.Errorf("%s: got error %v, want %v with %q", test.name, err, test.want, test.text)
		}
	}
}

// sample returns a file with an entry of each kind that the Reader supports, and with strings and hashes of each
// encoding.
func sample(t testing.TB) []byte {
	return writeFile(t, func(w *Writer) {
		w.Aux("redis-ver", []byte("7.0.15"))
		w.Function([]byte("#!lua name=l\nredis.register_function('f', function() end)"))
		w.SelectDB(0)
		w.ResizeDB(7, 1)
		w.ExpireMS(4102444800000)
		w.Key(TypeString, []byte("short"))
		w.String([]byte("a string"))
		w.Key(TypeString, []byte("long"))
		w.String(bytes.Repeat([]byte("0123456789"), 30))
		w.Key(TypeString, []byte("packed"))
		w.buf = append(w.buf, "\xc3\x06\x0b\x01ab\xe0\x00\x01"...)
		w.Key(TypeHash, []byte("plain"))
		w.Length(2)
		for _, s := range []string{"f", "v", "g", ""} {
			w.String([]byte(s))
		}
		w.Key(TypeHashListpack, []byte("listpack"))
		w.String(listpackOf("f", 1, -7, "v", "big", 1<<40))
		w.SelectDB(9)
		w.Key(TypeHashZiplist, []byte("ziplist"))
		w.String(ziplistOf("f", 1, -7, "v", "big", 1<<40))
		w.Key(TypeHashZipmap, []byte("zipmap"))
		w.String(zipmapOf("f", "1", "-7", "v"))
	})
}

// TestSample reads the sample from readers that return different amounts of data at a time.
func TestSample(t *testing.T) {
	t.Parallel()
	b := sample(t)
	for name, r := range map[string]io.Reader{
		"at once":          bytes.NewReader(b),
		"by the byte":      iotest.OneByteReader(bytes.NewReader(b)),
		"EOF with":         iotest.DataErrReader(bytes.NewReader(b)),
		"followed by more": io.MultiReader(bytes.NewReader(b), strings.NewReader("what follows")),
		"half by half":     iotest.HalfReader(bytes.NewReader(b)),
	} {
		f, err := read(NewReader(r, Limits{}))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if f.Aux["redis-ver"] != "7.0.15" || len(f.Functions) != 1 || f.Keys[0] != 7 || f.Expires[0] != 1 {
			t.Errorf("%s: %+v", name, f)
		}
		if got := f.DBs[0]["short"]; got.ExpireMS != 4102444800000 || got.String != "a string" {
			t.Errorf("%s: short is %+v", name, got)
		}
		if got := f.DBs[0]["packed"]; got.Form != FormLZF || got.String != "abababababa" {
			t.Errorf("%s: packed is %+v", name, got)
		}
		wants := map[string]string{"f": "1", "-7": "v", "big": "1099511627776"}
		for _, got := range []item{f.DBs[0]["listpack"], f.DBs[9]["ziplist"]} {
			if !maps.Equal(got.Hash, wants) {
				t.Errorf("%s: %v", name, got)
			}
		}
		if got := f.DBs[9]["zipmap"].Hash; !maps.Equal(got, map[string]string{"f": "1", "-7": "v"}) {
			t.Errorf("%s: %v", name, got)
		}
		if got := f.DBs[0]["plain"].Hash; !maps.Equal(got, map[string]string{"f": "v", "g": ""}) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestTruncated checks that the Reader returns an error for each truncated copy of the sample.
func TestTruncated(t *testing.T) {
	t.Parallel()
	b := sample(t)
	for n := range b {
		if _, err := readBytes(b[:n]); !errors.Is(err, io.ErrUnexpectedEOF) || !errors.Is(err, ErrFormat) {
			t.Errorf("first %d of %d bytes: got error %v, want ErrUnexpectedEOF and ErrFormat", n, len(b), err)
		}
	}
}

// TestBitFlips checks that the Reader returns an error for a file in which any one bit has changed.
func TestBitFlips(t *testing.T) {
	t.Parallel()
	b := sample(t)
	for i := range len(b) * 8 {
		b[i/8] ^= 1 << (i % 8)
		if _, err := readBytes(b); err == nil {
			t.Errorf("the file is accepted although bit %d of byte %d has changed", i%8, i/8)
		}
		b[i/8] ^= 1 << (i % 8)
	}
}

// TestReaderErrorStays checks that every method returns the first error again.
func TestReaderErrorStays(t *testing.T) {
	t.Parallel()
	diskError := errors.New("disk error")
	b := sample(t)
	r := NewReader(io.MultiReader(bytes.NewReader(b[:100]), iotest.ErrReader(diskError)), Limits{})
	_, first := read(r)
	if !errors.Is(first, diskError) || errors.Is(first, ErrFormat) {
		t.Fatalf("got error %v, want %v", first, diskError)
	}
	_, next := r.Next()
	_, _, str := r.String()
	_, length := r.Length()
	hash := r.Hash(TypeHashZiplist, nil)
	_, listpack := r.PairListpack()
	for i, err := range []error{next, str, length, hash, listpack} {
		if !errors.Is(err, diskError) {
			t.Errorf("call %d after the error: got %v, want the same error", i, err)
		}
	}
}

// TestVisitorStops checks that the Reader stops at an error of the visitor, and returns that error from then on.
func TestVisitorStops(t *testing.T) {
	t.Parallel()
	stop := errors.New("enough")
	values := map[Type]func(w *Writer){
		TypeHash: func(w *Writer) {
			w.Length(2)
			for range 4 {
				w.Text("x")
			}
		},
		TypeHashZipmap:   func(w *Writer) { w.String(zipmapOf("a", "b", "c", "d")) },
		TypeHashZiplist:  func(w *Writer) { w.String(ziplistOf("a", "b", "c", "d")) },
		TypeHashListpack: func(w *Writer) { w.String(listpackOf("a", "b", "c", "d")) },
	}
	for hash, write := range values {
		var b bytes.Buffer
		w := NewWriter(&b)
		write(w)
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
		r, visits := NewReader(&b, Limits{}), 0
		err := r.Hash(hash, func(_, _ []byte) error {
			visits++
			return stop
		})
		if _, next := r.Next(); !errors.Is(err, stop) || !errors.Is(next, stop) || visits != 1 {
			t.Errorf("%v: got error %v, then %v, after %d calls of the visitor", hash, err, next, visits)
		}
	}
}

// TestLifetimes checks that an Entry's key is still valid after its value has been read, and that AppendString
// appends.
func TestLifetimes(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	w := NewWriter(&b)
	w.Header()
	w.Key(TypeString, []byte("key"))
	w.Text("value")
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	r := NewReader(&b, Limits{})
	e, err := r.Next()
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := r.AppendString([]byte("this "))
	if err != nil || string(got) != "this value" || string(e.Key) != "key" {
		t.Errorf("got value %q of key %q, error %v", got, e.Key, err)
	}
	if r.Offset() != int64(headerLen+1+4+6) {
		t.Errorf("got offset %d, want %d", r.Offset(), headerLen+1+4+6)
	}
}

// TestMemory reads files that contain large lengths but little data. The Reader must not allocate what they claim.
func TestMemory(t *testing.T) {
	for name, body := range map[string]string{
		"string": "REDIS0010\x00\x01k\x80\x1f\xff\xff\xff" + strings.Repeat("x", 1000),
		"packed": "REDIS0010\x00\x01k\xc3\x80\x1f\xff\xff\xff\x80\x1f\xff\xff\xff" + strings.Repeat("x", 1000),
		"bomb":   "REDIS0010\x00\x01k\xc3\x04\x80\x1f\xff\xff\xff\x00a\x20\x00",
		"hash":   "REDIS0010\x04\x01k\x80\xff\xff\xff\xff" + strings.Repeat("\x01x", 500),
		"key":    "REDIS0010\x00\x80\x1f\xff\xff\xff" + strings.Repeat("x", 1000),
		"aux":    "REDIS0010\xfa\x01k\x80\x1f\xff\xff\xff" + strings.Repeat("x", 1000),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := readBytes([]byte(body))
		runtime.ReadMemStats(&after)
		if err == nil {
			t.Errorf("%s: got no error", name)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 8*chunk {
			t.Errorf("%s: %d bytes allocated, want at most %d", name, allocated, 8*chunk)
		}
	}
}

// TestLimits reads strings and lengths below and above the Reader's limits.
func TestLimits(t *testing.T) {
	t.Parallel()
	limits := Limits{String: 10, Elements: 3}
	tests := []struct {
		value string
		ok    bool
	}{
		{"\x0a0123456789", true},
		{"\x0b0123456789x", false},
		{"\xc3\x05\x0a\x01ab\xc0\x01", true},
		{"\xc3\x05\x0b\x01ab\xe0\x00\x01", false},
		{"\xc3\x0b\x05", false},
	}
	for _, test := range tests {
		_, _, err := NewReader(strings.NewReader(test.value), limits).String()
		if (err == nil) != test.ok || !test.ok && !errors.Is(err, ErrLimit) {
			t.Errorf("%q: got error %v, want ErrLimit: %v", test.value, err, !test.ok)
		}
	}
	for n, want := range []error{nil, nil, nil, nil, ErrLimit} {
		_, err := NewReader(bytes.NewReader([]byte{byte(n)}), limits).Length()
		if !errors.Is(err, want) {
			t.Errorf("%d elements: got error %v, want %v", n, err, want)
		}
	}
}

func BenchmarkReader(b *testing.B) {
	file := writeFile(b, func(w *Writer) {
		for i := range 10000 {
			w.ExpireMS(1700000000000)
			w.Key(TypeString, fmt.Append(nil, "user:", i))
			w.String(make([]byte, 100))
		}
	})
	b.SetBytes(int64(len(file)))
	b.ReportAllocs()
	for b.Loop() {
		r := NewReader(bytes.NewReader(file), Limits{})
		for {
			e, err := r.Next()
			if err != nil {
				b.Fatal(err)
			}
			if e.Op == OpEOF {
				break
			}
			if _, _, err := r.String(); err != nil {
				b.Fatal(err)
			}
		}
	}
}
