package fsm

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// The state digest sees differences that the digest of the data does not, and is the same after a restore or during a snapshot.
func TestStateDigest(t *testing.T) {
	t.Parallel()
	digests := func(it []byte, disturb bool) (ofData, ofState string) {
		l := newPartsLog(t)
		l.apply(nil, item("SET", "k", "v", "EX", "100"), item("XADD", "s", "1", "f", "v"), it)
		if disturb {
			l.restart()
			_, release, _ := l.m.Snapshot()
			defer release()
		}
		l.apply(nil, TakeDigest())
		_, ofData = l.m.Digest()
		_, ofState = StateDigest(l.m)
		return ofData, ofState
	}
	plainData, plainState := digests(item("DEL", "none"), false)
	parts, _ := inParts("id", item("SET", "k", string(make([]byte, 2000))))
	for name, it := range map[string][]byte{
		"token":           newPartsLog(t).withToken("t", nil, "DEL none"),
		"TTL":             item("EXPIRE", "k", "200"),
		"consumer group":  item("XGROUP", "CREATE", "s", "g", "0"),
		"user":            SetUser("u", nil),
		"parameter":       SetParameters(Setting{paramOnceKeep, "7"}),
		"script":          KeepScript([]byte("return 1")),
		"upload":          parts[0],
		"blocked command": Blocking(logitem.Origin{Node: "n"}, 0, bytesOf([]string{"BLPOP", "l", "0"})),
		"move":            Leave(Attempt{To: 1, Number: 1, Slots: slotsOf("k")}),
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
