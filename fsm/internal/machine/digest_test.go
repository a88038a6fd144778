package machine_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// The state digest sees differences that the digest of the data does not, and is the same after a restore or during a snapshot.
func TestStateDigest(t *testing.T) {
	t.Parallel()
	digests := func(it []byte, disturb bool) (ofData, ofState string) {
		l := machinetest.NewLatestLog(t)
		l.Apply(nil, machine.Item("SET", "k", "v", "EX", "100"), machine.Item("XADD", "s", "1", "f", "v"), it)
		if disturb {
			l.Restart()
			_, release, _ := l.M.Snapshot()
			defer release()
		}
		l.Apply(nil, fsm.TakeDigest())
		_, ofData = l.M.Digest()
		_, ofState = fsm.StateDigest(l.M)
		return ofData, ofState
	}
	plainData, plainState := digests(machine.Item("DEL", "none"), false)
	parts, _ := machinetest.InParts("id", machine.Item("SET", "k", string(make([]byte, 2000))))
	for name, it := range map[string][]byte{
		"token":           machinetest.NewLatestLog(t).WithToken("t", nil, "DEL none"),
		"TTL":             machine.Item("EXPIRE", "k", "200"),
		"consumer group":  machine.Item("XGROUP", "CREATE", "s", "g", "0"),
		"user":            fsm.SetUser("u", nil),
		"parameter":       fsm.SetParameters(fsm.Setting{Name: "once-keep-seconds", Value: "7"}),
		"script":          fsm.KeepScript([]byte("return 1")),
		"upload":          parts[0],
		"blocked command": fsm.Blocking(logitem.Origin{Node: "n"}, 0, machinetest.Args([]string{"BLPOP", "l", "0"})),
		"move":            fsm.Leave(fsm.Attempt{To: 1, Number: 1, Slots: machinetest.SlotsOf("k")}),
	} {
		ofData, ofState := digests(it, false)
		if ofData != plainData || ofState == plainState {
			t.Errorf("%s: the digests are %s and %s, and without it %s and %s", name, ofData, ofState, plainData, plainState)
		}
		_, restored := digests(it, true)
		if restored != ofState {
			t.Errorf("%s: the state digest is %s, but %s after a restore", name, ofState, restored)
		}
	}
}
