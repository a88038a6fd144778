package datafile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// commands returns commands in RESP. The words of each are separated by spaces.
func commands(lines ...string) (text string) {
	for _, line := range lines {
		words := strings.Fields(line)
		text += fmt.Sprintf("*%d\r\n", len(words))
		for _, w := range words {
			text += fmt.Sprintf("$%d\r\n%s\r\n", len(w), w)
		}
	}
	return text
}

// rdb returns an RDB file with one key.
func rdb() string {
	var b strings.Builder
	out := snapshot.NewWriter(&b)
	out.Header()
	out.SelectDB(0)
	out.Key(snapshot.TypeString, []byte("base"))
	out.String([]byte("value"))
	_ = out.Close()
	return b.String()
}

// write writes files to dir, given as name, content, name, content …, and returns the path of the first.
func write(t testing.TB, dir string, files ...string) string {
	for i := 0; i < len(files); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, files[0])
}

// load loads the files at path, and returns the key counts of the non-empty databases, and the log.
func load(ctx context.Context, path string) (keys []int, log string, err error) {
	s, err := Open(path)
	if err != nil {
		return nil, "", err
	}
	defer s.Close()
	m := fsm.New()
	lines := new(bytes.Buffer)
	loader, err := m.NewLoader(fsm.LoadOptions{Now: 1000, Settings: []fsm.Setting{
		{Name: fsm.ParamProtoMaxBulk, Value: "1mb"}, {Name: "lua-max-steps", Value: "10000"}}})
	if err == nil {
		err = s.Load(ctx, loader, meter.New(s.Size(), meter.Bytes), slog.New(slog.NewTextHandler(lines, nil)))
	}
	if err == nil {
		_, err = loader.Finish()
	}
	for _, db := range m.Stats().Databases {
		if db.Keys > 0 {
			keys = append(keys, int(db.Keys))
		}
	}
	return keys, lines.String(), err
}

const manifest = "file old.aof seq 1 type h\nfile base seq 2 type b\nfile \"one 1.aof\" seq 2 type i\nfile two.aof seq 3 type i\n"

func TestDirectory(t *testing.T) {
	t.Parallel()
	one := commands("SELECT 3", "SET a 1")
	two := "#TS:1\r\n" + commands("SET b 1", "SET c 1")
	for name, c := range map[string]struct {
		files []string // these replace the files of a complete directory
		want  string   // expected in the key counts, the log or the error
	}{
		"whole":                 {nil, "[3 1]  <nil>"},
		"a base of commands":    {[]string{"base", commands("MSET x 1 y 2")}, "[4 1]  <nil>"},
		"empty files":           {[]string{"one 1.aof", "", "two.aof", ""}, "[1]  <nil>"},
		"an open transaction":   {[]string{"two.aof", commands("MULTI", "SET b 1")}, "offset=0 bytes_left_out=42\n <nil>"},
		"MULTI with a word":     {[]string{"two.aof", commands("MULTI x", "SET b 1", "EXEC", "SET c 1")}, "[3 1]  <nil>"},
		"a cut in the middle":   {[]string{"one 1.aof", one[:30]}, "one 1.aof: the AOF ends in the middle"},
		"an RDB in the middle":  {[]string{"two.aof", rdb()}, "two.aof: corrupt AOF at byte 0"},
		"an unknown command":    {[]string{"two.aof", commands("MULTI", "NOSUCH a", "EXEC")}, `two.aof: at byte 15: unknown command "NOSUCH"`},
		"an internal command":   {[]string{"two.aof", commands("redraft-level 99")}, "unknown command"},
		"an empty base":         {[]string{"base", ""}, "base: the file ends at byte 0"},
		"a missing file":        {[]string{"a.manifest", manifest + "file three.aof seq 4 type i\n"}, "three.aof: no such file"},
		"a path":                {[]string{"a.manifest", "file ../base seq 1 type b\n"}, "a.manifest: corrupt AOF manifest, line 1"},
		"two manifests":         {[]string{"b.manifest", manifest}, "a.manifest, b.manifest: name the one"},
		"a manifest in writing": {[]string{"temp-a.manifest", "file"}, "[3 1]  <nil>"},
	} {
		dir := t.TempDir()
		write(t, dir, append([]string{"a.manifest", manifest, "base", rdb(), "one 1.aof", one, "two.aof", two}, c.files...)...)
		keys, log, err := load(t.Context(), dir)
		if got := fmt.Sprintf("%v %s %v", keys, log, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if _, _, err := load(t.Context(), t.TempDir()); err == nil || !strings.Contains(err.Error(), "has no manifest") {
		t.Errorf("an empty directory: %v", err)
	}
}

// pieces are the parts of an old AOF with a preamble. Each adds one key.
func pieces() []string {
	return []string{rdb(), commands("RPUSH l a"), commands("MULTI", "SET n 1", "INCR n", "EXEC"), commands("ZADD z 1.5 m")}
}

// TestEveryLength: a cut in the preamble is an error. After that, the whole commands are loaded.
func TestEveryLength(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	before := ""
	for whole, piece := range pieces() {
		for cut := range len(piece) {
			keys, log, err := load(t.Context(), write(t, dir, "file", before+piece[:cut]))
			if whole == 0 && (err == nil || !strings.Contains(err.Error(), "at byte ")) {
				t.Fatalf("%d bytes of the preamble: error %v, want one with the offset", cut, err)
			}
			if whole > 0 && (err != nil || keys[0] != whole || strings.Contains(log, "left out") != (cut > 0)) {
				t.Fatalf("%d bytes after %d pieces: %v keys, error %v, log %q", cut, whole, keys, err, log)
			}
		}
		before += piece
	}
}

// TestEveryByteFlipped: damage in the preamble is an error. Elsewhere it may go unnoticed, but an error says where it is.
func TestEveryByteFlipped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := []byte(strings.Join(pieces(), ""))
	for i := range file {
		for _, bits := range []byte{0x01, 0xff} {
			file[i] ^= bits
			keys, _, err := load(t.Context(), write(t, dir, "file", string(file)))
			if err == nil && i < len(rdb()) || err != nil && (keys != nil || !strings.Contains(err.Error(), "at byte ")) {
				t.Errorf("byte %d xor %#x: %v keys, error %v", i, bits, keys, err)
			}
			file[i] ^= bits
		}
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(strings.Join(pieces(), ""))
	f.Add(commands("SELECT 1", "XADD x 1-1 a b", "XGROUP CREATE x g 0", "BLPOP l 0", "EVAL return(1) 0", "SWAPDB 0 1", "FLUSHALL"))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, file string) {
		if keys, _, err := load(t.Context(), write(t, dir, "file.aof", file)); err != nil && keys != nil {
			t.Errorf("the machine has keys after the error %v", err)
		}
	})
}

func TestDigest(t *testing.T) {
	t.Parallel()
	digest := func(name, content string) string {
		s, err := Open(write(t, t.TempDir(), name, content))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		text, err := s.Digest()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	long := strings.Repeat("x", 2*digestBytes)
	if a := digest("a", long+"1"); a != digest("b", long+"1") || a == digest("a", long+"2") || a == digest("a", "x"+long+"1") {
		t.Error("the digest must depend on the length and the end of a file, and not on its name")
	}
}

func TestStop(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := load(ctx, write(t, t.TempDir(), "file", rdb())); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the end of the context", err)
	}
}

// TestProgress: each byte counts once, although the reader of an RDB reads ahead, and the meter gets the field used-mem.
func TestProgress(t *testing.T) {
	t.Parallel()
	const withMemory = "REDIS0010\xfa\x08used-mem\x044711\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	files, err := Open(write(t, t.TempDir(), "appendonly.aof", withMemory+commands("SET a 1")))
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	loader, err := fsm.New().NewLoader(fsm.LoadOptions{Now: 1})
	if err != nil {
		t.Fatal(err)
	}
	m := meter.New(files.Size(), meter.Bytes)
	err = files.Load(t.Context(), loader, m, slog.New(slog.DiscardHandler))
	if r := m.At(time.Now()); err != nil || r.Done != r.Total || r.Memory != 4711 {
		t.Errorf("the meter shows %#v, and the error is %v", r, err)
	}
}

// TestEndMark: `redis-cli --rdb -` leaves the mark that ends a transfer after the RDB, and redis-server loads such a file.
func TestEndMark(t *testing.T) {
	t.Parallel()
	mark := strings.Repeat("0123456789abcdef", 3)[:40]
	for rest, loads := range map[string]bool{mark: true, mark[1:]: false, mark + "0": false, "x" + mark[1:]: false} {
		keys, _, err := load(t.Context(), write(t, t.TempDir(), "dump.rdb", rdb()+rest))
		if loads != (err == nil && len(keys) == 1) {
			t.Errorf("with %q behind the RDB: keys %v, error %v", rest, keys, err)
		}
	}
}

func TestPartOfDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	dir, alone := t.TempDir(), t.TempDir()
	write(t, dir, "a.manifest", manifest, "base", rdb(), "two.aof", commands("SET a 1"), "dump.rdb", rdb(), "damaged.manifest", "file")
	for _, name := range []string{"base", "two.aof"} {
		if _, _, err := load(t.Context(), dir+"/./"+name); err == nil || !strings.Contains(err.Error(), "name the directory") {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, path := range []string{dir + "/dump.rdb", write(t, alone, "base", rdb(), "a.manifest", "file base seq 1 type b\n")} {
		if _, _, err := load(t.Context(), path); err != nil {
			t.Error(err)
		}
	}
}

func TestGzipIsNamed(t *testing.T) {
	t.Parallel()
	_, _, err := load(t.Context(), write(t, t.TempDir(), "dump.rdb.gz", "\x1f\x8b\x08\x00 and more"))
	if err == nil || !strings.Contains(err.Error(), "unpack it") {
		t.Error(err)
	}
}
