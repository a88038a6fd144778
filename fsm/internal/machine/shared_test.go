package machine_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

const (
	errOnlyGroup0    = "This command concerns all groups of the cluster, so it cannot be in a transaction that has keys" // after ERR or EXECABORT
	errOnlyDataGroup = "ERR only a data group takes a copy of the shared state"
)

func libraryNamed(name string) string {
	return fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return '%[1]s' end)", name)
}

// changesOfShared returns one item of each kind that changes the shared state.
func changesOfShared() [][]byte {
	payload := string(snapshot.AppendFunctions(nil, []string{libraryNamed("restored")}))
	return [][]byte{
		fsm.SetUser("alice", []string{"on", "~a*", "+get", "(", "~b*", "+set", ")"}), fsm.SetUser("bob", []string{"on"}),
		fsm.DeleteUsers("bob"),
		fsm.ReplaceUsers(acl.New().With(acl.NewUser("carol", 0, true))),
		fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: "secret"}),
		fsm.SetParameters(fsm.Setting{Name: fsm.ParamDatabases, Value: "3"}, fsm.Setting{Name: "cluster-auto-balance", Value: "yes"},
			fsm.Setting{Name: "cluster-move-rate", Value: "0"}, fsm.Setting{Name: fsm.ParamEvents, Value: "KA"}),
		machine.Item("FUNCTION", "LOAD", libraryNamed("one")), machine.Item("FUNCTION", "RESTORE", payload),
		machine.Item("FUNCTION", "DELETE", "one"),
		fsm.Transaction(nil, nil, [][]byte{machine.Item("FUNCTION", "LOAD", libraryNamed("two"))}), machine.Item("FUNCTION", "FLUSH"),
		machine.Item("SCRIPT", "FLUSH"),
	}
}

// TestSharedStateIsCopied makes each kind of change in group 0. A data group refuses the same item, and takes the copy.
func TestSharedStateIsCopied(t *testing.T) {
	t.Parallel()
	root, data := machinetest.NewLatestLog(t), machinetest.NewCopyLog(t)
	if v := data.M.SharedVersion(); v != 0 {
		t.Fatalf("version %d before the first copy", v)
	}
	data.CopySharedFrom(root)
	var told []uint64
	root.M.OnShared(func() { told = append(told, root.M.SharedVersion()) })
	for _, change := range changesOfShared() {
		if !root.M.ConcernsAllGroups(change) {
			t.Errorf("%.60q does not concern all groups", change)
		}
		data.Expect(errOnlyGroup0, change)
		data.RequireSharedOf(root)
		told = nil
		root.Apply(nil, change)
		changedAt := root.Index
		root.Apply(nil, machine.Item("SET", "k", "v"), machine.Item("SCRIPT", "LOAD", "return 1"), fsm.DeleteUsers("nobody"),
			fsm.SetLevel(call.LevelGroups))
		if !slices.Equal(told, []uint64{changedAt}) {
			t.Fatalf("%.60q at index %d: the versions are %v", change, changedAt, told)
		}
		data.CopySharedFrom(root)

		restored := machinetest.NewCopyLog(t)
		if err := restored.M.Restore(bytes.NewReader(data.Image())); err != nil {
			t.Fatal(err)
		}
		restored.RequireSharedOf(root)
		if got, want := restored.M.Access().Index, root.M.Access().Index; got != want || data.M.Access().Index != want {
			t.Fatalf("the users have index %d, and %d after a restart, want %d", data.M.Access().Index, got, want)
		}
	}
	root.Restart()
	data.RequireSharedOf(root)
	data.Expect(errOnlyGroup0, machine.Item("SCRIPT", "LOAD", "return 1"), fsm.ChangeMap(clustermap.Change{}))
	it, _ := root.M.SharedItem()
	root.Expect(errOnlyDataGroup, it)
}

func TestAnswerRepeated(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Apply(nil, machine.Item("FUNCTION", "LOAD", libraryNamed("a")), machine.Item("FUNCTION", "LOAD", libraryNamed("b")),
		machine.Item("FUNCTION", "DELETE", "b"))
	payload := func(sources ...string) string { return string(snapshot.AppendFunctions(nil, sources)) }
	for _, c := range []struct {
		words []string
		want  string
	}{
		{[]string{"LOAD", libraryNamed("a")}, "a"}, {[]string{"LOAD", libraryNamed("a") + " "}, ""}, {[]string{"LOAD", "X", libraryNamed("a")}, ""},
		{[]string{"DELETE", "b"}, "OK"}, {[]string{"DELETE", "a"}, ""}, {[]string{"DELETE", "c"}, ""}, {[]string{"FLUSH", "X"}, ""},
		{[]string{"RESTORE", payload(libraryNamed("a"))}, "OK"}, {[]string{"RESTORE", payload(libraryNamed("a")), "X"}, ""},
		{[]string{"RESTORE", payload(libraryNamed("b"), libraryNamed("a"))}, ""}, {[]string{"RESTORE", "damaged"}, ""},
	} {
		var out reply.Recorder
		call := callWithoutUser(l, &out, append([]string{"FUNCTION"}, c.words...)...)
		if ok := l.M.AnswerRepeated(call.Spec, call.Args, &out); ok != (c.want != "") || strings.Trim(out.String(), "+\"\n") != c.want {
			t.Errorf("%q: got %t and %q, want %q", c.words, ok, out.String(), c.want)
		}
	}
}

func TestSharedItemLateOrTwice(t *testing.T) {
	t.Parallel()
	root, data := machinetest.NewLatestLog(t), machinetest.NewCopyLog(t)
	root.SetUser("alice", "on")
	early, _ := root.M.SharedItem()
	root.Apply(nil, fsm.DeleteUsers("alice"), machine.Item("SCRIPT", "FLUSH"))
	late, version := root.M.SharedItem()
	data.Apply(nil, late, fsm.KeepScript([]byte("return 1")))
	data.Expect(fmt.Sprintf(":%d\n", version), early, late)
	data.RequireSharedOf(root)
	if data.M.Stats().ScriptBytes == 0 {
		t.Error("a repeated item has flushed the scripts")
	}
}

// TestSharedItemKeepsWhatIsUnchanged checks that a copy does not compile libraries, disturb sessions or flush scripts without need.
func TestSharedItemKeepsWhatIsUnchanged(t *testing.T) {
	t.Parallel()
	root, data := machinetest.NewLatestLog(t), machinetest.NewCopyLog(t)
	root.Apply(nil, machine.Item("FUNCTION", "LOAD", libraryNamed("b")), fsm.SetUser("alice", []string{"on"}), machine.Item("SCRIPT", "FLUSH"))
	data.CopySharedFrom(root)
	data.Apply(nil, fsm.KeepScript([]byte("return 1")))
	library, access := scripting.Libraries(data.State()).All()[0], data.M.Access()
	root.Apply(nil, machine.Item("FUNCTION", "LOAD", libraryNamed("a")))
	data.CopySharedFrom(root)
	exists := func() string { return data.Ask("SCRIPT", "EXISTS", lua.Digest([]byte("return 1"))) }
	if scripting.Libraries(data.State()).All()[1] != library || data.M.Access() != access || !strings.Contains(exists(), ":1") {
		t.Error("a new library has replaced something else")
	}
	root.Apply(nil, machine.Item("FUNCTION", "LOAD", "REPLACE", strings.Replace(libraryNamed("b"), "return 'b'", "return 'c'", 1)),
		machine.Item("SCRIPT", "FLUSH"))
	data.CopySharedFrom(root)
	if got := data.Ask("FCALL", "b", "0"); !strings.Contains(got, "c") || !strings.Contains(exists(), ":0") {
		t.Errorf("the function answers %s, and SCRIPT EXISTS %s", got, exists())
	}
}

// TestSharedItemHasNoLimits copies a state that is larger than the limits of the data group allow for other items.
func TestSharedItemHasNoLimits(t *testing.T) {
	t.Parallel()
	root, data := machinetest.NewLatestLog(t), machinetest.NewCopyLog(t)
	root.Expect("OK", fsm.SetUser("alice", []string{"~" + strings.Repeat("k", 1<<20)}),
		fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "1000"}, fsm.Setting{Name: "lua-max-steps", Value: "1000"},
			fsm.Setting{Name: "max-upload-bytes", Value: "1048576"}))
	data.CopySharedFrom(root)
	root.Expect("OK", machine.Item("SCRIPT", "FLUSH"))
	data.CopySharedFrom(root)

	root.Expect("OK", machine.Item("SCRIPT", "FLUSH"))
	whole, version := root.M.SharedItem()
	parts, last := fsm.Split("id", whole, 16<<10)
	data.Expect("OK", slices.Collect(parts)...)
	data.Expect(fmt.Sprintf(":%d\n", version), last)
	parts, _ = fsm.Split("other", machine.Item("SET", "k", string(whole)), 16<<10)
	data.Expect(machinetest.ErrUploadLength, slices.Collect(parts)[0])
	parts, _ = fsm.Split("id", whole, 16<<10)
	root.Expect(machinetest.ErrUploadLength, slices.Collect(parts)[0]) // group 0 keeps its limit, as at level 4
}

func TestDamagedSharedItem(t *testing.T) {
	t.Parallel()
	root, data := machinetest.NewLatestLog(t), machinetest.NewCopyLog(t)
	root.Apply(nil, machine.Item("FUNCTION", "LOAD", libraryNamed("a")), fsm.SetUser("alice", []string{"on"}))
	whole, _ := root.M.SharedItem()
	_, args, _ := logitem.Read(whole, nil)
	state, before := string(args[2]), machinetest.DescribeShared(data.M)
	damaged := []string{state + "x", strings.Replace(state, "register_function", "register_nothing_", 1),
		strings.Replace(state, fsm.ParamDatabases, "databasez", 1), strings.Replace(state, "alice", "al ce", 1)}
	for end := 3; end < len(state); end += 37 {
		damaged = append(damaged, state[:end])
	}
	for _, state := range damaged {
		data.Expect("-ERR", machine.Item("redraft-shared", string(args[1]), state))
		if machinetest.DescribeShared(data.M) != before {
			t.Fatalf("%q has changed something", state)
		}
	}

	newer := machine.Item("redraft-shared", strconv.Itoa(fsm.NewestLevel+1), "a later format")
	defer func() {
		if _, stopped := recover().(machine.NewerVersion); !stopped || data.M.CheckItem(newer) == nil {
			t.Error("a level that this version does not know was accepted")
		}
	}()
	data.Apply(nil, newer)
}

// TestSharedFormat reads the bytes that docs/internals/formats/entry.md describes.
func TestSharedFormat(t *testing.T) {
	t.Parallel()
	library := libraryNamed("f")
	encoded := "\x09\x08\x02\x07" + "\x01\x09databases\x012" + "\x01\x03bob\x04\x2a\x02on" + "\x01" + string(rune(len(library))) + library +
		"\x63"
	data := machinetest.NewCopyLog(t)
	data.Expect(":9\n", machine.Item("redraft-shared", "5", encoded))
	st, bob := data.State(), data.M.Access().Users.Named("bob")
	if st.Shared != (state.SharedCounters{Version: 9, UsersAt: 8, ScriptFlushes: 2}) || st.Seed != 7 || len(st.Databases) != 2 ||
		bob == nil || bob.Generation() != 42 ||
		scripting.Libraries(st).All()[0].Steps != 99 {
		t.Errorf("got %v and\n%s", st.Shared, machinetest.DescribeShared(data.M))
	}
	if image := data.Image(); !bytes.Contains(image, []byte("\x0eredraft-shared\x03\x09\x08\x02")) {
		t.Errorf("the snapshot lacks the counters:\n%s", hex.Dump(image))
	}
}

// TestSharedStateBelowLevel5 checks that a snapshot has nothing that the previous version does not write.
func TestSharedStateBelowLevel5(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelGroups-1), fsm.SetUser("alice", []string{"on"}), machine.Item("SCRIPT", "FLUSH"),
		machine.Item("FUNCTION", "LOAD", libraryNamed("a")))
	l.Expect("unknown replicated parameter", fsm.SetParameters(fsm.Setting{Name: "cluster-auto-balance", Value: "yes"}),
		fsm.SetParameters(fsm.Setting{Name: "cluster-move-rate", Value: "1"}))
	if image := l.Image(); bytes.Contains(image, []byte("redraft-shared")) || bytes.Contains(image, []byte("cluster-")) {
		t.Errorf("the snapshot has fields of level 5:\n%q", image)
	}
	l.Apply(nil, fsm.SetLevel(call.LevelGroups))
	machinetest.NewCopyLog(t).CopySharedFrom(l)
}
