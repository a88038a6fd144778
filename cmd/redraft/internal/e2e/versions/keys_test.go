package versions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestSeveralKeysSpread runs MSETEX, and SORT with patterns, in a spread cluster.
func TestSeveralKeysSpread(t *testing.T) { harness.Simulated(t, testSeveralKeysSpread) }

func testSeveralKeysSpread(t *harness.T) {
	p := t.StartSpread(3, as86...).Nodes[1]
	for _, step := range [][2]string{
		{"MSETEX 4 a 1 b 2 c 3 a 4 EXAT 9000000000", "1"},
		{"MSETEX 2 b 5 d 6 KEEPTTL", "1"},
		{"MGET a b c d", "[4 5 3 6]"},
		{"EXPIRETIME b", "9000000000"},
		{"EXPIRETIME d", "-1"},
		{"MSETEX 2 {list}x 2 {list}y 1 NX", "1"},
		{"RPUSH list x y", "2"},
		{"SORT list BY {list}* GET # GET {list}*", "[y 1 x 2]"},
	} {
		if got := fmt.Sprint(p.Must(strings.Fields(step[0])...)); got != step[1] {
			t.Errorf("%s: got %s, want %s", step[0], got, step[1])
		}
	}
	for text, want := range map[string]string{
		"MSETEX 2 a 1 b 2 XX":           "CROSSSLOT",
		"MSETEX 2 a 1 b":                "key-value pairs",
		"MSETEX 2 a 1 b 2 GET":          "syntax error",
		"MSETEX 2 a 1 b 2 EX x":         "not an integer",
		"MSETEX 2 a 1 b 2 EX 0":         "invalid expire time",
		"SORT list BY *{list}":          "BY option of SORT denied",
		"SORT list BY {}{list}*":        "BY option of SORT denied",
		"SORT list BY {list}* GET {a}*": "GET option of SORT denied",
	} {
		p.ExpectError(want, strings.Fields(text)...)
	}
}

// TestDefaultsFollowVersion: the limits of listpack sets have the defaults of redis-version until they are set, also after a snapshot.
func TestDefaultsFollowVersion(t *testing.T) { harness.Simulated(t, testDefaultsFollowVersion) }

func testDefaultsFollowVersion(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	for _, step := range []struct{ name, value, want string }{
		{"maxmemory", "0", "0"}, {"redis-version", "8.6", "128"}, {"redis-version", "7.0", "0"},
		{"set-max-listpack-entries", "0", "0"}, {"redis-version", "8.6", "0"},
	} {
		p.Must("CONFIG", "SET", step.name, step.value)
		p.Must("RAFT", "SNAPSHOT")
		p.Stop()
		got := fmt.Sprint(p.Start().Ready().Must("CONFIG", "GET", "set-max-listpack-entries"))
		if got != "[set-max-listpack-entries "+step.want+"]" {
			t.Errorf("after %s %s: got %s, want %s", step.name, step.value, got, step.want)
		}
	}
}

// TestVersionChangesAtFollower: after the reply to CONFIG SET, all clients of that node have the new value.
func TestVersionChangesAtFollower(t *testing.T) { harness.Simulated(t, testVersionChangesAtFollower) }

func testVersionChangesAtFollower(t *harness.T) {
	nodes := t.StartCluster(3, harness.AvoidElections()...)
	operator, other := nodes[2].Talk(), nodes[2].Talk()
	for i := range 50 {
		version := []string{"8.6", "7.0"}[i%2]
		operator("CONFIG SET redis-version "+version, "OK")
		other("HELLO", "version "+version)
	}
}
