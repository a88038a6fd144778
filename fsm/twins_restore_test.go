package fsm_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/state"
)

// mayDifferAfterRestore lists the fields, and the types of sections, that a snapshot does not restore exactly. Before you add one, make sure
// that no result of Apply depends on the difference.
var mayDifferAfterRestore = []string{
	// Their layout in memory depends on their history. TestTwins compares their contents and their behavior.
	"call.State.Databases", "call.State.Blocked", "once.Store", "watch.Changes", "catalog.Index.Index", "catalog.Catalog.prefixes",
	// The same holds for these trees. The suite of component messages compares their contents.
	"messages.census.channels", "messages.census.patterns",
	// They are set before each use.
	"call.State.Sent", "call.State.Observed", "replication.Stream.itemStart", "replication.Stream.selectStart", "state.State.AccessTime",
	// They belong to one node.
	"settings.Values.Version", "state.Digest.OfState",
	// They are used only while a snapshot is read.
	"scripting.store.steps", "state.State.Format",
	// It means nothing once the scan has ended.
	"catalog.scan.visited",
	// They mean nothing while no transaction is known, or are taken at the end of each entry.
	"agreement.Queue.due", "agreement.Queue.changed", "agreement.Queue.posted",
	// It is compiled from the source.
	"lua.Script.code", "lua.Library.code",
}

// expectRestored compares a state with the one that was loaded from its snapshot, field by field. So it finds a new field that snapshots
// lack, which no comparison of snapshots or digests can.
func expectRestored(t *testing.T, original, restored *state.State) {
	t.Helper()
	compareValues(t, "state", reflect.ValueOf(original), reflect.ValueOf(restored))
	if t.Failed() {
		t.FailNow()
	}
}

// compareValues reports the paths at which two values differ. Unlike reflect.DeepEqual, it treats nil slices and maps as empty.
func compareValues(t *testing.T, path string, a, b reflect.Value) {
	equal := true
	kind := a.Kind()
	switch {
	case !a.IsValid() || !b.IsValid():
		equal = a.IsValid() == b.IsValid()
	case kind == reflect.Func || kind == reflect.Pointer && a.Pointer() == b.Pointer():
	case slices.Contains(mayDifferAfterRestore, a.Type().String()):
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
