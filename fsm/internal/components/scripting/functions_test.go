package scripting_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/snapshot"
)

// library returns the source of a library with a function that sets a key and one that reads it.
func library(name, marker string) string {
	return fmt.Sprintf(`#!lua name=%[1]s
local marker = '%[2]s'
redis.register_function('put_%[1]s', function(keys, args) return redis.call('set', keys[1], marker .. args[1]) end)
redis.register_function{function_name='get_%[1]s', callback=function(keys) return redis.call('get', keys[1]) end,
	flags={'no-writes', 'allow-stale'}, description='reads'}
`, name, marker)
}

// TestFunctionsInSnapshot loads libraries and restores the machine from its snapshot. The restored machine must
// have the same libraries and write the same snapshot.
func TestFunctionsInSnapshot(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	empty := l.Ask("redraft-digest")
	for _, name := range []string{"b", "a", "c"} {
		if got := l.Ask("FUNCTION", "LOAD", library(name, name)); got != fmt.Sprintf("%q\n", name) {
			t.Fatalf("FUNCTION LOAD: got %s", got)
		}
	}
	l.Ask("FCALL", "put_a", "1", "key", "1")
	before := l.Ask("FUNCTION", "LIST", "WITHCODE")
	digest := l.Ask("redraft-digest")
	if strings.Split(empty, "\n")[2] == strings.Split(digest, "\n")[2] {
		t.Error("the digest does not depend on the libraries")
	}
	image := l.Image()
	back := machinetest.NewLog(t)
	if err := back.M.Restore(bytes.NewReader(image)); err != nil {
		t.Fatal(err)
	}
	back.Index, back.Stamp = l.Index, l.Stamp
	if !bytes.Equal(back.Image(), image) {
		t.Error("the restored machine writes another snapshot")
	}
	if got := back.Ask("FUNCTION", "LIST", "WITHCODE"); got != before {
		t.Errorf("FUNCTION LIST after a restore:\n%s\nbefore it:\n%s", got, before)
	}
	if libraries, functions := back.M.FunctionCounts(); libraries != 3 || functions != 6 {
		t.Errorf("got %d libraries and %d functions, want 3 and 6", libraries, functions)
	}
	if got := back.Ask("FCALL", "GET_A", "1", "key"); got != "\"a1\"\n" {
		t.Errorf("FCALL: got %s, want a1", got)
	}
	back.Ask("FLUSHALL")
	if libraries, _ := back.M.FunctionCounts(); libraries != 3 {
		t.Error("FLUSHALL has deleted libraries")
	}
}

// TestFunctionsDamaged restores snapshots whose libraries cannot be loaded. Restore must return an error and
// change nothing.
func TestFunctionsDamaged(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"", "return 1", "#!lua name=x\nreturn 1", "#!lua name=x\nx = 1", library("b", "b")} {
		var image bytes.Buffer
		w := snapshot.NewWriter(&image)
		w.Header()
		w.Function([]byte(library("b", "b")))
		w.Function([]byte(source))
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		l := machinetest.NewLog(t)
		l.Ask("FUNCTION", "LOAD", library("a", "a"))
		if err := l.M.Restore(&image); err == nil {
			t.Errorf("Restore accepts the library %q", source)
		}
		if got := l.Ask("FCALL", "get_a", "1", "key"); got != "_\n" {
			t.Errorf("FCALL of the previous library: got %s", got)
		}
	}
}

// TestFunctionsInRedis moves libraries to redis-server and back, both in snapshots and with FUNCTION DUMP and
// RESTORE.
func TestFunctionsInRedis(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	long := library("long", strings.Repeat("marker ", 500)) // long enough that Redis compresses it
	for _, source := range []string{library("a", "a"), library("b", "\\0\\255"), long} {
		l.Ask("FUNCTION", "LOAD", source)
	}
	l.Ask("SET", "key", "value")
	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	if err := os.WriteFile(file, l.Image(), 0o644); err != nil {
		t.Fatal(err)
	}
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, dir))
	for _, name := range []string{"a", "b", "long"} {
		c.Ask("HELLO", "3")
		words := []string{"FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE"}
		if ours, theirs := sortedLines(l.Ask(words...)), sortedLines(c.Ask(words...)); ours != theirs {
			t.Errorf("%s: got\n%s\nRedis has\n%s", name, ours, theirs)
		}
	}
	if got := c.Ask("FCALL", "put_a", "1", "key", "2"); got != "+OK\n" {
		t.Errorf("FCALL: Redis replies %s", got)
	}
	theirs, ok := machinetest.Unquote(c.Ask("FUNCTION", "DUMP"))
	if !ok {
		t.Fatal("FUNCTION DUMP: Redis returns no payload")
	}
	ours, _ := machinetest.Unquote(l.Ask("FUNCTION", "DUMP"))
	if got := c.Ask("FUNCTION", "RESTORE", ours, "FLUSH"); got != "+OK\n" {
		t.Errorf("FUNCTION RESTORE of our payload: Redis replies %s", got)
	}
	if got := l.Ask("FUNCTION", "RESTORE", theirs, "FLUSH"); got != "+OK\n" {
		t.Errorf("FUNCTION RESTORE of Redis' payload: got %s", got)
	}
	if again, _ := machinetest.Unquote(l.Ask("FUNCTION", "DUMP")); again != ours {
		t.Error("Redis' payload contains other libraries than ours")
	}
	if got := c.Ask("SAVE"); got != "+OK\n" {
		t.Fatal(got)
	}
	dump, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	back := machinetest.NewLog(t)
	if err := back.M.Restore(bytes.NewReader(dump)); err != nil {
		t.Fatal(err)
	}
	if again, _ := machinetest.Unquote(back.Ask("FUNCTION", "DUMP")); again != ours {
		t.Error("Redis' snapshot contains other libraries than our payload")
	}
	if got := back.Ask("FCALL", "get_a", "1", "key"); got != "\"a2\"\n" {
		t.Errorf("FCALL: got %s, want a2", got)
	}
}

// sortedLines sorts the lines of a reply, because redis-server lists functions in another order.
func sortedLines(answer string) string {
	lines := strings.Split(answer, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// TestFunctionsDeterminism runs random commands on libraries on two machines. From time to time, one of them is
// replaced by a machine that is restored from its snapshot. Replies, digests and snapshots must be the same.
func TestFunctionsDeterminism(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	a, b := machinetest.NewLog(t), machinetest.NewLog(t)
	payloads := []string{"", "x"}
	for i := range 600 {
		name := string(rune('a' + rnd.IntN(5)))
		words := [][]string{
			{"FUNCTION", "LOAD", library(name, fmt.Sprint(i))},
			{"FUNCTION", "LOAD", "REPLACE", strings.ReplaceAll(library(name, fmt.Sprint(i)), "put_"+name, "put_"+string(rune('a'+rnd.IntN(5))))},
			{"FUNCTION", "LOAD", "REPLACE", library(name, "') error('")},
			{"FUNCTION", "DELETE", name},
			{"FUNCTION", "RESTORE", payloads[rnd.IntN(len(payloads))], []string{"APPEND", "REPLACE", "FLUSH"}[rnd.IntN(3)]},
			{"FUNCTION", "LIST", "WITHCODE"},
			{"FUNCTION", "DUMP"},
			{"FCALL", "put_" + name, "1", "key" + name, "v"},
			{"FCALL", "put_" + name, "1", "key" + name, "v"},
			{"FCALL", "get_" + name, "1", "key" + name},
			{"FCALL_RO", "get_" + name, "1", "key" + name},
		}[rnd.IntN(11)]
		gotA, gotB := a.Ask(words...), b.Ask(words...)
		if gotA != gotB {
			t.Fatalf("%q: one machine replies\n%s\nthe other\n%s", words, gotA, gotB)
		}
		if words[1] == "DUMP" {
			payload, _ := machinetest.Unquote(gotA)
			payloads = append(payloads, payload)
		}
		if rnd.IntN(20) == 0 {
			b.Restart()
		}
	}
	machinetest.RequireEqual(t, a, b)
	if libraries, _ := a.M.FunctionCounts(); libraries == 0 {
		t.Log("there are no libraries at the end")
	}
}

// TestFunctionsFull loads more libraries than the limit on their total size allows.
func TestFunctionsFull(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	const room = 64 << 20 // bytes
	filler := "\n--" + strings.Repeat("x", 1<<20-1000)
	for i := range room>>20 + 1 {
		source := library(fmt.Sprintf("lib%d", i), "") + filler
		full := i >= room/len(source)
		var got string
		if full {
			got = l.Ask("FUNCTION", "LOAD", source)
		} else {
			got = machinetest.Replies(l,
				[][]byte{machine.Item("FUNCTION", "LOAD", source)}) // without Check, which would compile the library too
		}
		if full != (got == "-ERR the libraries of functions have more than 67108864 bytes\n") {
			t.Fatalf("library %d: got %s", i, got)
		}
	}
	if got := l.Ask("FUNCTION", "DELETE", "lib7"); got != "+OK\n" {
		t.Fatalf("FUNCTION DELETE: got %s", got)
	}
	if got := l.Ask("FUNCTION", "LOAD", library("last", "")+filler); got != "\"last\"\n" {
		t.Fatalf("FUNCTION LOAD after a library was deleted: got %s", got)
	}
}

// FuzzFunctionRestore runs FUNCTION RESTORE with arbitrary payloads that have a valid checksum. An invalid one
// must not change the libraries.
func FuzzFunctionRestore(f *testing.F) {
	f.Add([]byte(snapshot.AppendFunctions(nil, []string{library("a", "a"), library("b", "b")})))
	f.Add([]byte("\xf5\x0a#!lua name="))
	f.Add([]byte("\xf5\xc3\x05\x41\x00\x04#!lua"))
	f.Add([]byte("\xf6\x01a\x03LUA\x00\x01b"))
	f.Add([]byte("\x00\x01a"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		l := machinetest.NewLog(t)
		l.Ask("FUNCTION", "LOAD", library("z", "z"))
		before := l.Ask("FUNCTION", "DUMP")
		payload = binary.LittleEndian.AppendUint16(bytes.Clone(payload), snapshot.Version)
		payload = binary.LittleEndian.AppendUint64(payload, snapshot.Checksum(0, payload))
		item := logitem.Append(nil, 0, [][]byte{[]byte("FUNCTION"), []byte("RESTORE"), payload, []byte("REPLACE")})
		valid := l.M.CheckItem(item) == nil
		l.Apply(nil, item)
		after := l.Ask("FUNCTION", "DUMP")
		if !valid && before != after {
			t.Fatalf("the invalid payload %q has changed the libraries to %s", payload, after)
		}
	})
}

// TestFunctionsSlow loads libraries that take long to load, until they exceed the limit on the total time. That
// limit exists because a node loads all of them when it starts. A restored machine must count the same time.
func TestFunctionsSlow(t *testing.T) {
	t.Parallel()
	slow := func(name string) string {
		return fmt.Sprintf("#!lua name=%s\nfor i = 1, 24000 do end redis.register_function('%[1]s', function() return 1 end)", name)
	}
	const refused = "-ERR the libraries of functions take more than 100000000 instructions to load, all together\n"
	l := machinetest.NewLog(t)
	l.Ask("FUNCTION", "LOAD", slow("early")) // before the feature level that counts the time
	l.Apply(nil, fsm.SetLevel(call.LevelAllWork))
	for _, name := range []string{"a", "b", "c", "d"} {
		if got := l.Ask("FUNCTION", "LOAD", slow(name)); got != fmt.Sprintf("%q\n", name) {
			t.Fatalf("FUNCTION LOAD: got %s", got)
		}
	}
	for _, library := range scripting.Libraries(l.State()).All() {
		if counts := library.Steps > 24_000; counts == (library.Name == "early") {
			t.Errorf("%s took %d steps to load", library.Name, library.Steps)
		}
		if library.Steps > 0 {
			others := scripting.Libraries(l.State()).Without(library.Name)
			library.Steps = 100_000_000 / 4 // as if it had taken a thousand times as long
			all, _ := others.With(library)
			scripting.SetLibraries(l.State(), all)
		}
	}
	image := l.Image()
	for range 2 {
		if got := l.Ask("FUNCTION", "LOAD", slow("e")); got != refused {
			t.Errorf("FUNCTION LOAD above the limit: got %s", got)
		}
		if libraries, _ := l.M.FunctionCounts(); libraries != 5 {
			t.Errorf("got %d libraries, want 5", libraries)
		}
		l.Restart()
	}
	back := machinetest.NewLog(t)
	if err := back.M.Restore(bytes.NewReader(image)); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(back.Image(), image) {
		t.Error("the restored machine writes another snapshot")
	}
	payload := snapshot.AppendFunctions(nil, []string{slow("e")})
	if got := l.Ask("FUNCTION", "RESTORE", string(payload)); got != refused {
		t.Errorf("FUNCTION RESTORE above the limit: got %s", got)
	}
	if got := l.Ask("FUNCTION", "LOAD", "REPLACE", slow("a")); got != "\"a\"\n" {
		t.Errorf("FUNCTION LOAD REPLACE: got %s", got)
	}
	l.Ask("FUNCTION", "DELETE", "b")
	if got := l.Ask("FUNCTION", "LOAD", slow("e")); got != "\"e\"\n" {
		t.Errorf("FUNCTION LOAD after a library was deleted: got %s", got)
	}
}
