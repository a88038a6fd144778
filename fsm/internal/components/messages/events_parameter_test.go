package messages_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestEventsParameter: below level 3 the cluster has no value of notify-keyspace-events, so that each node uses its own. From then on
// the observer must follow the cluster's value, from the next item on and also after a snapshot.
func TestEventsParameter(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	var reported []string
	observe := func(m *fsm.Machine) {
		m.Observe(func(value string, ok bool) fsm.Observer {
			return func(_ fsm.EventClass, event string, _ int, key []byte) {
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
	observe(l.M)
	set := fsm.SetParameters(fsm.Setting{Name: fsm.ParamEvents, Value: "EKA"})
	var out reply.Recorder
	l.Apply([]reply.Sink{nil, &out}, fsm.SetLevel(call.LevelFailover-1), set, machine.Item("SET", "a", "1"))
	check("below the level", `"",false set a`)
	l.Apply([]reply.Sink{nil, nil, &out}, fsm.SetLevel(call.LevelFailover), machine.Item("SET", "b", "1"), set, machine.Item("SET", "c", "1"))
	check("at the level", `"",false set b`, `"AKE",true set c`)
	const refused = "-ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - unknown replicated parameter"
	if want := refused + " \"notify-keyspace-events\"\n+OK\n"; out.String() != want {
		t.Errorf("the replies are %q, want %q", out.String(), want)
	}
	if value, ok := l.M.Setting(fsm.ParamEvents); value != "AKE" || !ok {
		t.Errorf("Setting returned %q, %v", value, ok)
	}
	again := machinetest.NewLog(t)
	observe(again.M)
	if err := again.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	again.Index, again.Stamp = l.Index, l.Stamp
	again.Apply(nil, machine.Item("SET", "d", "1"))
	check("after a snapshot", `"AKE",true set d`)
}
