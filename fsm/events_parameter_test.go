package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestEventsParameter: below level 3 the cluster has no value of notify-keyspace-events, so that each node uses its own. From then on
// the observer must follow the cluster's value, from the next item on and also after a snapshot.
func TestEventsParameter(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	var reported []string
	observe := func(m *Machine) {
		m.Observe(func(value string, ok bool) Observer {
			return func(_ EventClass, event string, _ int, key []byte) {
				reported = append(reported, fmt.Sprintf("%q,%v %s %s", value, ok, event, key))
			}
		})
	}
	check := func(what string, want ...string) {
		t.Helper()
		reported = slices.DeleteFunc(reported, func(line string) bool { return bytes.Contains([]byte(line), []byte(" new ")) })
		if !slices.Equal(reported, want) {
			t.Errorf("%s: got %q, want %q", what, reported, want)
		}
		reported = nil
	}
	observe(l.m)
	set := SetParameters(Setting{ParamEvents, "EKA"})
	var out reply.Recorder
	l.apply([]reply.Sink{nil, &out}, SetLevel(call.LevelFailover-1), set, item("SET", "a", "1"))
	check("below the level", `"",false set a`)
	l.apply([]reply.Sink{nil, nil, &out}, SetLevel(call.LevelFailover), item("SET", "b", "1"), set, item("SET", "c", "1"))
	check("at the level", `"",false set b`, `"AKE",true set c`)
	const refused = "-ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - unknown replicated parameter"
	if want := refused + " \"notify-keyspace-events\"\n+OK\n"; out.String() != want {
		t.Errorf("the replies are %q, want %q", out.String(), want)
	}
	if value, ok := l.m.Setting(ParamEvents); value != "AKE" || !ok {
		t.Errorf("Setting returned %q, %v", value, ok)
	}
	again := newLog(t)
	observe(again.m)
	if err := again.m.Restore(bytes.NewReader(l.image())); err != nil {
		t.Fatal(err)
	}
	again.index, again.stamp = l.index, l.stamp
	again.apply(nil, item("SET", "d", "1"))
	check("after a snapshot", `"AKE",true set d`)
}
