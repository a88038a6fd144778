package aof

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// encode returns commands in RESP. The words of each are separated by spaces.
func encode(commands ...string) string {
	var b strings.Builder
	for _, c := range commands {
		words := strings.Split(c, " ")
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
		}
	}
	return b.String()
}

// readAll returns what each call of Next has returned, as text, and the error. That is nil at the end of a whole file.
func readAll(in io.Reader) (groups []string, complete int64, err error) {
	r := NewReader(in, 0)
	for {
		commands, err := r.Next()
		if errors.Is(err, io.EOF) {
			return groups, r.Complete(), nil
		}
		if err != nil {
			return groups, r.Complete(), err
		}
		var texts []string
		for _, c := range commands {
			texts = append(texts, string(bytes.Join(c.Args, []byte(" "))))
		}
		groups = append(groups, strings.Join(texts, ";"))
	}
}

// piece is a part of a file that counts only as a whole, and what Next returns for it.
type piece struct{ text, group string }

func pieces() []piece {
	return []piece{
		{"#TS:1700000000\r\n", ""},
		{encode("SELECT 0"), "SELECT 0"},
		{encode("SET a\r\n*1 "), "SET a\r\n*1 "},
		{encode("MULTI", "INCR n") + "#TS:1700000001\r\n" + encode("RPUSH l 0123456789", "exec"), "INCR n;RPUSH l 0123456789"},
		{encode("multi", "EXEC"), ""},
		{encode("EXEC"), ""},
		{encode("MULTI", "DEL a", "DISCARD"), ""},
		{encode("MULTI", "DEL b", "MULTI", "DEL c", "EXEC"), "DEL b;DEL c"},
	}
}

func sample() (file string) {
	for _, p := range pieces() {
		file += p.text
	}
	return file
}

// TestEveryLength cuts a file at every length. The whole pieces before the cut are returned, and nothing else.
func TestEveryLength(t *testing.T) {
	t.Parallel()
	file := sample()
	for length := range len(file) + 1 {
		var want []string
		whole := 0
		for _, p := range pieces() {
			if whole+len(p.text) > length {
				break
			}
			whole += len(p.text)
			if p.group != "" {
				want = append(want, p.group)
			}
		}
		got, complete, err := readAll(iotest.OneByteReader(strings.NewReader(file[:length])))
		if !slices.Equal(got, want) || complete != int64(whole) {
			t.Fatalf("%d bytes: %q up to byte %d, want %q up to %d", length, got, complete, want, whole)
		}
		if whole == length && err != nil || whole < length && !errors.Is(err, ErrTruncated) {
			t.Fatalf("%d bytes, of which %d are whole: error %v", length, whole, err)
		}
	}
}

func TestLongArguments(t *testing.T) {
	t.Parallel()
	var commands []string
	for i, size := range []int{chunk - 20, 10, chunk - 2, chunk, 5*chunk + 1, 0, 7} {
		commands = append(commands, "SET k "+strings.Repeat(string(rune('a'+i)), size))
	}
	got, _, err := readAll(strings.NewReader(encode(commands...) + encode("MULTI") + encode(commands...) + encode("EXEC")))
	if want := append(slices.Clone(commands), strings.Join(commands, ";")); err != nil || !slices.Equal(got, want) {
		t.Errorf("the commands differ, error %v", err)
	}
}

func TestDamage(t *testing.T) {
	t.Parallel()
	first := encode("PING")
	for rest, offset := range map[string]int{
		"SET a b\r\n":                       0,
		"\x00\x00\x00":                      0,
		"*0\r\n":                            0,
		"*-1\r\n":                           0,
		"*\r\n":                             0,
		"*1\n$1\nx\n":                       0,
		"*1x":                               0,
		"*99999999999999999999999\r\n":      0,
		"*1\r\n:1\r\n":                      4,
		"*1\r\n$2147483648\r\n":             4,
		"*1\r\n$1\r\nab\r\n":                9,
		"#" + strings.Repeat("x", chunk+10): 0,
	} {
		got, _, err := readAll(strings.NewReader(first + rest))
		if len(got) != 1 || !errors.Is(err, ErrFormat) || !strings.Contains(err.Error(), fmt.Sprintf("at byte %d:", len(first)+offset)) {
			t.Errorf("%.30q: %q, error %v, want one command and damage at byte %d", rest, got, err, len(first)+offset)
		}
	}
	failure := errors.New("the disk has failed")
	if _, _, err := readAll(io.MultiReader(strings.NewReader(first[:9]), iotest.ErrReader(failure))); !errors.Is(err, failure) {
		t.Errorf("an error of the disk is reported as %v", err)
	}
}

func TestLengthsAllocateNothing(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := readAll(strings.NewReader("*2000000000\r\n$2000000000\r\nabc"))
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrTruncated) || used > 16*chunk {
		t.Errorf("error %v, and %d bytes were allocated", err, used)
	}
}

// checkAny checks what has to hold for any input.
func checkAny(t *testing.T, file []byte) {
	groups, complete, err := readAll(bytes.NewReader(file))
	if err != nil && !errors.Is(err, ErrFormat) && !errors.Is(err, ErrTruncated) || (err == nil) != (complete == int64(len(file))) {
		t.Fatalf("%q: complete up to byte %d, error %v", file, complete, err)
	}
	if again, _, err := readAll(bytes.NewReader(file[:complete])); err != nil || !slices.Equal(again, groups) {
		t.Fatalf("%q: its complete part has %q, error %v, want %q", file, again, err, groups)
	}
}

func TestEveryByteFlipped(t *testing.T) {
	t.Parallel()
	file := []byte(sample())
	for i := range file {
		for _, bits := range []byte{0x01, 0x08, 0xff} {
			file[i] ^= bits
			checkAny(t, file)
			file[i] ^= bits
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte(sample()))
	f.Add([]byte("*2000000000\r\n$2000000000\r\nabc"))
	f.Fuzz(checkAny)
}

const sampleManifest = "# a comment\n" +
	"file a.1.incr.aof seq 1 type h\n" +
	"file \"a b\\xc3\\xa4\\\".2.incr.aof\" seq 2 type i startoffset 17\n" +
	"TYPE b seq 7 file a.7.base.rdb\r\n" +
	"file a.3.incr.aof seq 3 type i\n"

func TestManifest(t *testing.T) {
	t.Parallel()
	got, err := ParseManifest(strings.NewReader(sampleManifest))
	if want := []string{"a.7.base.rdb", `a bä".2.incr.aof`, "a.3.incr.aof"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, error %v, want %q", got, err, want)
	}
	for text, want := range map[string]string{
		"":                                           "lists no file",
		"file a seq 1 type h\n":                      "lists no file",
		"file a seq 1 type b":                        "line 1: it has no end",
		"file a seq 1 type b\n\n":                    "line 2: it needs",
		"file a type b\n":                            "it needs",
		"file a seq 0 type b\n":                      "it needs",
		"file a seq 1 type\n":                        "has no value",
		"file a seq 1 type x\n":                      "no type",
		"file \"a seq 1 type b\n":                    "wrong quotes",
		"file \"a\"b seq 1 type b\n":                 "wrong quotes",
		"file ../a seq 1 type b\n":                   "not the name of a file",
		"file \"\\x2fa\" seq 1 type b\n":             "not the name of a file",
		"file .. seq 1 type i\n":                     "not the name of a file",
		"file a seq 1 type b\nfile b seq 2 type b\n": "base file already",
		"file a seq 1 type b\nfile a seq 1 type i\n": "comes twice",
		"file a seq 2 type i\nfile b seq 2 type i\n": "seq 2 comes after 2",
		strings.Repeat("#\n", maxManifest):           "more than",
	} {
		if got, err := ParseManifest(strings.NewReader(text)); !errors.Is(err, ErrManifest) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50q: got %q, error %v, want an error with %q", text, got, err, want)
		}
	}
}

func FuzzManifest(f *testing.F) {
	for i := range len(sampleManifest) {
		f.Add(sampleManifest[:i] + "\n")
	}
	f.Fuzz(func(t *testing.T, text string) {
		names, err := ParseManifest(strings.NewReader(text))
		if (err == nil) != (len(names) > 0) {
			t.Fatalf("got %q, error %v", names, err)
		}
		for _, name := range names {
			if name == "" || name == ".." || strings.Contains(name, "/") {
				t.Fatalf("%q is no name of a file", name)
			}
		}
	})
}
