package command

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command/usage"
)

// TestArity checks the arity that follows from a usage line.
func TestArity(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"": 1, "key": 2, "key value": 3, "key [value]": -2, "key [key ...]": -2, "[key [key ...]]": -1,
		"<host port | NO ONE>": 3, "<a | b c>": -2, "A b <C d | E>": -4, "<[A b] | [C d]>": 3,
		"field value [field value ...]": -3, "[X]": -1, "STREAMS key [key ...] id [id ...]": -4,
	} {
		u, err := usage.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		if got := arity(1, u.Args); got != want {
			t.Errorf("%q: got arity %d, want %d", line, got, want)
		}
	}
}

// FuzzUsage parses arbitrary usage lines. Parse must not panic. Parsing the Syntax of a valid line must give the
// same Syntax, and random arguments must match the arity.
func FuzzUsage(f *testing.F) {
	for _, c := range redisCommands {
		f.Add(c.usage, uint32(len(c.usage)))
	}
	for seed := range uint32(8) {
		f.Add("key [key ...] [KEYS key [key ...]]", seed) // only the second list may be empty
	}
	f.Fuzz(func(t *testing.T, line string, seed uint32) {
		if len(line) > 500 {
			return
		}
		u, err := usage.Parse(line)
		if err != nil {
			return
		}
		again, err := usage.Parse(u.Syntax)
		if err != nil {
			t.Fatalf("%q: its syntax %q is refused: %v", line, u.Syntax, err)
		}
		// Syntax leaves out the types of arguments. What remains of a name may end in the name of another type.
		if again.Syntax != u.Syntax && !strings.Contains(u.Syntax, ":") {
			t.Fatalf("%q: got syntax %q, and from that %q", line, u.Syntax, again.Syntax)
		}
		s := spec("x", line, nil)
		state := seed
		pick := func(n int) int {
			state = state*1664525 + 1013904223
			return int(state>>8) % n
		}
		if args := s.Random(pick, nil); len(args) < 10000 && !s.Accepts(len(args)) {
			t.Fatalf("%q: arity %d does not match the random arguments %q", line, s.Arity(), args)
		}
	})
}

// FuzzAppendKeys checks that AppendKeys and AppendKeyRefs agree for arbitrary arguments, and return only valid
// indexes.
func FuzzAppendKeys(f *testing.F) {
	table, err := NewTable(declared()...)
	if err != nil {
		f.Fatal(err)
	}
	for _, line := range []string{
		"migrate h 1  0 10 auth2 keys keys keys a b", "sort k by store get store store", "eval s 9 a", "xread streams",
		"xread streams a 0", "georadius k 1 2 3 m store", "zunionstore d 1 a", "mset a b c", "bitfield k get", "set k v get",
		"lmpop 999999999999 a", "eval s -1", "memory usage k",
	} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		args := bytesOf(strings.Split(line, " "))
		own, _ := table.Lookup(args)
		for _, s := range table.All() {
			for _, s := range append([]*Spec{s}, s.Sub...) {
				if s != own && len(s.Keys) < 2 && !s.MovableKeys() {
					continue
				}
				keys, err := s.AppendKeys(nil, args)
				refs, err2 := s.AppendKeyRefs(nil, args)
				if err != err2 || len(keys) != len(refs) || err != nil && len(keys) > 0 {
					t.Fatalf("%s %q: AppendKeys returns %q and %v, AppendKeyRefs %v and %v", s.Name, args, keys, err, refs, err2)
				}
				for _, r := range refs {
					if r.Index < 1 || r.Index >= len(args) {
						t.Fatalf("%s %q: got an invalid index in %v", s.Name, args, refs)
					}
				}
			}
		}
	})
}
