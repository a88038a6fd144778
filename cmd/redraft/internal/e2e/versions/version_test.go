package versions

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestDefaultsFollowVersion: the limits of listpack sets have the defaults of redis-version until they are set, even after a snapshot.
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

// TestReplacedFunctionAtFollower: a function that only reads stays out of the log, even just after it has replaced one that writes.
func TestReplacedFunctionAtFollower(t *testing.T) {
	harness.Simulated(t, testReplacedFunctionAtFollower)
}

func testReplacedFunctionAtFollower(t *harness.T) {
	nodes := t.StartCluster(3, harness.AvoidElections(as86...)...)
	caller := nodes[2].Talk()
	load := func(body string) {
		nodes[2].Must("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nredis.register_function('f', function() return "+body+" end)")
	}
	for range 20 {
		load("redis.call('set', 'k', 'v')")
		caller("FCALL f 0", "OK")
		load("redis.call('exists', 'missing')")
		caller("FCALL f 0", "0")
	}
	if misses, _ := nodes[0].InfoField("keyspace_misses"); misses != "0" {
		t.Errorf("the leader has run the function %s times", misses)
	}
}
