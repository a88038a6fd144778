package fsm

import (
	"bytes"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A typeCheck runs a command of a transcript on l, with its reply to out, and checks a property around it.
type typeCheck func(l partsLog, out *reply.Recorder, words []string)

// TestTypes is the suite that every type in dataTypes must pass. It runs the transcripts in the type's folder once for each property.
func TestTypes(t *testing.T) {
	t.Parallel()
	checks := map[string]typeCheck{
		"two machines": checkTwoMachines, "snapshot": checkSnapshotBeside, "work": checkStopped,
		"payloads": afterWrites(checkPayloads), "deletion": afterWrites(checkDeletion), "move": checkMove,
	}
	for _, typ := range dataTypes() {
		t.Run(typ.Module.Category, func(t *testing.T) {
			t.Parallel()
			files, _ := filepath.Glob(filepath.Join("internal", "types", typ.Module.Category, "testdata", "*.txt"))
			t.Run("transcripts", func(t *testing.T) { checkCoverage(t, typ, files) })
			if *rewrite {
				return
			}
			for name, check := range checks {
				t.Run(name, func(t *testing.T) {
					for _, file := range files {
						runTranscriptWith(t, file, check)
					}
				})
			}
		})
	}
}

// checkCoverage runs the transcripts as they are. Each command must occur in them.
func checkCoverage(t *testing.T, typ datatype.Type, files []string) {
	used := map[string]bool{}
	for _, file := range files {
		runTranscriptWith(t, file, func(l partsLog, out *reply.Recorder, words []string) {
			l.do(out, words...)
			used[strings.ToLower(words[0])] = true
		})
	}
	for _, spec := range typ.Specs() {
		if !used[spec.Name] {
			t.Errorf("no transcript uses %s", spec.Name)
		}
	}
}

func (l partsLog) parse(words []string) (spec *command.Spec, args [][]byte) {
	for _, w := range words {
		args = append(args, []byte(w))
	}
	spec, _ = l.m.table.Lookup(args)
	return spec, args
}

// logged runs any command in an entry, as a transaction does.
func (l partsLog) logged(out reply.Sink, words []string) {
	if spec, args := l.parse(words); spec.Script == 0 {
		l.apply([]reply.Sink{out}, logitem.Append(nil, 0, args))
	} else {
		l.do(out, words...)
	}
}

// twin returns the log of another machine, which has loaded a snapshot of this one.
func (l partsLog) twin() partsLog {
	other := partsLog{new(*l.testLog)}
	other.m = l.m.NewSibling(l.m.group)
	if err := other.m.Restore(bytes.NewReader(l.image())); err != nil {
		l.t.Fatal(err)
	}
	return other
}

func (l partsLog) digestOfKeys() (d keyspace.Digest) {
	l.m.state.Databases[0].AddTo(&d)
	return d
}

// checkTwoMachines: a node that has just loaded a snapshot, and discards the reply, counts the same work and gets the same state.
func checkTwoMachines(l partsLog, out *reply.Recorder, words []string) {
	other := l.twin()
	other.logged(reply.Discard, words)
	l.logged(out, words)
	if a, b := l.m.state.dataBytes(), other.m.state.dataBytes(); a != b || l.m.worked != other.m.worked {
		l.t.Errorf("%.80q: %d bytes and %d units, but %d and %d after a restart", words, a, l.m.worked, b, other.m.worked)
	}
	if !bytes.Equal(l.image(), other.image()) {
		l.t.Errorf("%.80q: the snapshots of two machines differ", words)
	}
	l.check()
	l.m = other.m
}

// checkSnapshotBeside: a snapshot does not see a later write.
func checkSnapshotBeside(l partsLog, out *reply.Recorder, words []string) {
	if spec, _ := l.parse(words); spec.IsRead() {
		l.do(out, words...)
		return
	}
	want := l.image()
	write, release, err := l.m.Snapshot()
	if err != nil {
		l.t.Fatal(err)
	}
	defer release()
	l.do(out, words...)
	var got bytes.Buffer
	if err := write(&got); err != nil || !bytes.Equal(got.Bytes(), want) {
		l.t.Errorf("%.80q has changed a snapshot that was taken before it (error: %v)", words, err)
	}
}

// checkStopped: wherever the limit of work stops a command, it has changed and answered nothing.
func checkStopped(l partsLog, out *reply.Recorder, words []string) {
	if spec, _ := l.parse(words); !spec.InModule() {
		l.do(out, words...)
		return
	}
	l.apply(nil)
	p, before := &l.m.state.parameters, l.digestOfKeys()
	defer func(work, steps int64) { p.commandWork, p.luaSteps = work, steps }(p.commandWork, p.luaSteps)
	for limit, most := int64(20), p.commandWork; ; limit = min(most, limit+limit/4) {
		p.commandWork, p.luaSteps = limit, limit
		out.Reset()
		l.logged(out, words)
		if !strings.Contains(out.String(), errTooMuchWork) || limit == most {
			return
		}
		if !strings.HasPrefix(out.String(), "-"+errTooMuchWork) || l.digestOfKeys() != before {
			l.t.Fatalf("%.80q has had an effect before it was stopped at %d units: %s", words, limit, out)
		}
	}
}

// afterWrites returns a typeCheck that calls check, on another machine, for a key that a command of a type has changed.
func afterWrites(check func(l partsLog, key string)) typeCheck {
	return func(l partsLog, out *reply.Recorder, words []string) {
		changes := l.m.changes.Load()
		l.do(out, words...)
		if spec, _ := l.parse(words); spec.InModule() && spec.HasKeys() && l.m.changes.Load() != changes {
			if key := words[spec.FirstKey()]; l.ask("EXISTS", key) == ":1\n" {
				check(l.twin(), key)
			}
		}
	}
}

// checkPayloads: a value survives DUMP, RESTORE, COPY and RENAME. Below its feature level, RESTORE refuses it.
func checkPayloads(l partsLog, key string) {
	l.ask("PERSIST", key)
	describe := func() string { return l.ask("TYPE", key) + l.ask("MEMORY", "USAGE", key) + l.ask("DUMP", key) }
	want := describe()
	payload, _ := strconv.Unquote(strings.TrimSpace(l.ask("DUMP", key)))
	got := l.ask("RESTORE", "the copy", "0", payload) + l.ask("COPY", "the copy", "its copy") + l.ask("RENAME", "its copy", key)
	if got != "+OK\n:1\n+OK\n" || describe() != want {
		l.t.Errorf("%q: %q gave %.200q, want %.200q", key, got, describe(), want)
	}
	l.check()
	l.m.state.Level = LevelRedis8
	l.apply(nil)
	if got := l.ask("RESTORE", "too early", "0", payload); !strings.Contains(got, "has no place for a value of the module type") {
		l.t.Errorf("RESTORE of %q at level %d: %s", key, LevelRedis8, got)
	}
}

// checkDeletion: expiry and eviction delete a value, and free the memory that MEMORY USAGE has reported.
func checkDeletion(l partsLog, key string) {
	l.ask("PEXPIRE", key, "1")
	ref, _ := l.m.state.Databases[0].Find([]byte(key))
	want := l.m.state.dataBytes() - l.m.state.Databases[0].Size(ref)
	evicting := l.twin()
	evicting.apply(nil, SetParameters(Setting{"maxmemory-policy", "volatile-lru"}), Evict(0, [][]byte{[]byte(key)}))
	l.stamp++
	l.apply(nil)
	for _, l := range []partsLog{l, evicting} {
		if got := l.m.state.dataBytes(); got > want || l.ask("EXISTS", key) != ":0\n" {
			l.t.Errorf("%q is not gone: the data take %d bytes, want %d", key, got, want)
		}
		l.check()
	}
}

// checkMove: a write reaches the target of a move that has sent its keys already.
func checkMove(l partsLog, out *reply.Recorder, words []string) {
	if spec, args := l.parse(words); spec.InModule() && spec.IsWrite() && spec.HasKeys() {
		var set slots.Set
		spec.EachKey(args, func(key []byte, _ bool) { set.Add(int(command.Slot(key))) })
		from := l.twin()
		to := newDataLog(from, 1)
		v := beginMove(from, to, set).send()
		from.ask(words...)
		want := from.m.DigestSlots(set)
		v.freeze().give().finish()
		if to.m.DigestSlots(set) != want {
			l.t.Errorf("%.80q: the target has other values", words)
		}
		to.check()
	}
	l.do(out, words...)
}

// TestTypesNeedTheirLevel: until all nodes have a type, it is not listed, and its category is unknown.
func TestTypesNeedTheirLevel(t *testing.T) {
	t.Parallel()
	for _, typ := range dataTypes() {
		l := newLog(t)
		for _, level := range []uint64{typ.Level - 1, typ.Level} {
			l.apply(nil, SetLevel(level))
			_, err := acl.Notation{Table: l.m.table, Level: level}.Words(acl.NewUser("u", 1, false), []string{"+@" + typ.Module.Category}, false)
			if want := level == typ.Level; (err == nil) != want || slices.Contains(l.m.Modules(), typ.Module) != want {
				t.Errorf("%s at level %d: the modules are %v, and its category gives the error %v", typ.Module.Name, level, l.m.Modules(), err)
			}
		}
	}
}
