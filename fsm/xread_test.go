package fsm_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestXReadReply checks the reply to XREAD and XREADGROUP in both protocols. RESP3 has a map of keys, RESP2 an
// array of pairs.
func TestXReadReply(t *testing.T) {
	t.Parallel()
	d := &differential{T: t, log: machinetest.NewLog(t)}
	d.log.Ask("XADD", "s", "1-1", "f", "v")
	d.log.Ask("XGROUP", "CREATE", "s", "g", "0")
	for _, words := range [][]string{
		{"XREAD", "STREAMS", "s", "none", "0", "0"},
		{"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"},
		{"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "0"},
	} {
		d.log.Ask("XGROUP", "SETID", "s", "g", "0")
		want := "*1\n  *2\n    \"s\"\n    *1\n      *2\n        \"1-1\"\n        *2\n          \"f\"\n          \"v\"\n"
		if got := d.run(words, false); got != want {
			t.Errorf("%q in RESP2: got %s, want %s", words, got, want)
		}
		d.log.Ask("XGROUP", "SETID", "s", "g", "0")
		want = "%1\n  \"s\"\n  *1\n    *2\n      \"1-1\"\n      *2\n        \"f\"\n        \"v\"\n"
		if got := d.run(words, true); got != want {
			t.Errorf("%q in RESP3: got %s, want %s", words, got, want)
		}
	}
}
