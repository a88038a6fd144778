package fsm

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/lua"
)

// mayDifferAfterRestore lists the fields that a snapshot does not restore exactly. Before you add a field, make sure that no result of
// Apply depends on the difference.
var mayDifferAfterRestore = []string{
	// Their layout in memory depends on their history. TestTwins compares their contents and their behavior.
	"call.State.Databases", "call.State.Blocked", "fsm.state.tokens", "fsm.state.recent", "catalog.Index.Index",
	// They are set before each use.
	"call.State.Sent", "call.State.Observed", "replication.Stream.itemStart", "replication.Stream.selectStart", "fsm.state.accessTime",
	// They belong to one node.
	"fsm.parameters.version", "fsm.digest.ofState",
	// They are used only while a snapshot is read.
	"fsm.state.librarySteps", "fsm.state.format",
	// It means nothing once the scan has ended.
	"catalog.scan.visited",
	// It is compiled from the source.
	"lua.Script.code", "lua.Library.code",
}

// expectRestored compares a state with the one that was loaded from its snapshot, field by field. So it finds a new field that snapshots
// lack, which no comparison of snapshots or digests can.
func expectRestored(t *testing.T, original, restored *state) {
	t.Helper()
	compareValues(t, "state", reflect.ValueOf(original), reflect.ValueOf(restored))
	if t.Failed() {
		t.FailNow()
	}
}

// compareValues reports the paths at which two values differ. Unlike reflect.DeepEqual, it treats nil slices and maps as empty.
func compareValues(t *testing.T, path string, a, b reflect.Value) {
	equal := true
	switch kind := a.Kind(); {
	case !a.IsValid() || !b.IsValid():
		equal = a.IsValid() == b.IsValid()
	case kind == reflect.Func || kind == reflect.Pointer && a.Pointer() == b.Pointer():
	case kind == reflect.Pointer || kind == reflect.Interface:
		compareValues(t, path, a.Elem(), b.Elem())
	case kind == reflect.Struct:
		for i := range a.NumField() {
			name := "." + a.Type().Field(i).Name
			if !slices.Contains(mayDifferAfterRestore, a.Type().String()+name) {
				compareValues(t, path+name, a.Field(i), b.Field(i))
			}
		}
	case kind == reflect.Slice || kind == reflect.Array:
		equal = a.Len() == b.Len()
		for i := range min(a.Len(), b.Len()) {
			compareValues(t, path, a.Index(i), b.Index(i))
		}
	case kind == reflect.Map:
		equal = a.Len() == b.Len()
		for _, key := range a.MapKeys() {
			compareValues(t, path, a.MapIndex(key), b.MapIndex(key))
		}
	default:
		equal = a.Equal(b)
	}
	if !equal {
		t.Errorf("%s is %.200s, but %.200s after a restore", path, fmt.Sprint(a), fmt.Sprint(b))
	}
}

// A snapshot does not say which overdue TTLs of an arriving slot were parked, so only a restored copy finds them due.
func TestRestoreDuringMoveKeepsTokens(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"SET x v PX 100", "HSETEX x PX 100 FIELDS 1 f v", "XADD x IDMP p i * f v"} {
		var replies [2]string
		for i := range replies {
			from := newPartsLog(t)
			from.apply(nil, SetParameters(Setting{paramOnceKeep, "2"}, Setting{"stream-idmp-duration", "1"}))
			to := newDataLog(from, 1)
			moveSlots(from, to, slotsOf("n"))
			to.once(":1", "t", "INCR n")
			from.says("", line)
			beginMove(from, to, slotsOf("x")).send()
			to.stamp += 1900
			to.apply(nil)
			if i == 1 {
				to.reload()
			}
			to.stamp += 200
			from.config(paramOnceKeep, "300")
			to.copyFrom(from)
			to.once(":", "t", "INCR n")
			replies[i] = to.ask("GET", "n")
		}
		if replies[0] != replies[1] {
			t.Errorf("%s: the counter is %q, but %q after a restore", line, replies[0], replies[1])
		}
	}
}

// Below LevelProduction an expired token stays until something is due, as it does on nodes of earlier versions.
func TestTokenRemovalByLevel(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]int{LevelOnce: 1, LevelProduction: 0} {
		l := partsLog{logAtLevel(t, level, Setting{paramOnceKeep, "1"})}
		l.once(":1", "t", "INCR n")
		l.stamp += 1500
		l.says("OK", "SET k v PX 1")
		l.hasTokens(want)
		l.stamp++
		l.apply(nil)
		l.hasTokens(0)
	}
}

// A script from before LevelSizes has a lower limit for the size of the cache. Loading it must not evict the scripts before it.
func TestRestoreEvictsNoScript(t *testing.T) {
	t.Parallel()
	l := partsLog{logAtLevel(t, LevelSizes-1)}
	large := "return 2 --" + strings.Repeat("x", 4<<20)
	l.expect("OK", KeepScript([]byte("return 1")), SetLevel(NewestLevel), SetParameters(Setting{ParamRedisVersion, "8.6"}))
	l.expect(":2", ForScript("default", item("EVAL", large, "0")))
	l.expect(":1", ForScript("default", item("EVAL", "return 1", "0")))
	l.restart()
	l.expect(":2", ForScript("default", item("EVALSHA", lua.Digest([]byte(large)), "0")))
}
