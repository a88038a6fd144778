package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// recorder returns a Config whose registered functions record their calls. They return an error for the value 13. calls returns
// the calls since it was last called.
func recorder(t *testing.T) (c *Config, calls func() string) {
	t.Helper()
	var log []string
	c = New()
	for _, name := range []string{"timeout", "loglevel"} {
		c.OnChange(name, func(value string) error {
			log = append(log, fmt.Sprintf("%s %s->%s", name, c.Get(name), value))
			if value == "13" {
				return errors.New("unlucky")
			}
			return nil
		})
	}
	c.OnChangeTogether(func() error {
		log = append(log, "ports "+c.Get("port")+" "+c.Get("tls-port"))
		if c.Int("port") == 13 {
			return errors.New("unlucky port")
		}
		return nil
	}, "port", "tls-port")
	return c, func() string {
		s := strings.Join(log, ", ")
		log = nil
		return s
	}
}

// set executes a CONFIG SET with the given arguments, and reverts the changes if one fails.
func set(c *Config, line string) error {
	var args [][]byte
	for w := range strings.FieldsSeq(line) {
		args = append(args, []byte(w))
	}
	changes, err := c.Changes(args)
	if err != nil {
		return err
	}
	if err := c.Apply(changes); err != nil {
		return errors.Join(err, c.Revert(changes))
	}
	return nil
}

func TestApply(t *testing.T) {
	t.Parallel()
	c, calls := recorder(t)
	if err := c.ApplyAll(); err != nil {
		t.Fatal(err)
	}
	if got := calls(); got != "timeout 0->0, loglevel notice->notice, ports 6379 0" {
		t.Errorf("ApplyAll made the calls %s", got)
	}
	failed := func(name, why string) string {
		return "CONFIG SET failed (possibly related to argument '" + name + "') - " + why
	}
	for _, step := range []struct{ line, calls, fail string }{
		{"timeout 5", "timeout 0->5", ""},
		{"tls-port 7 timeout 6 port 8", "timeout 5->6, ports 8 7", ""},
		{"maxmemory 100", "", ""}, // replicated parameters have no functions
		{"port 9 TIMEOUT 13", "timeout 6->13, timeout 6->6, ports 8 7", failed("TIMEOUT", "unlucky")},
		{"timeout 7 tls-port 10 port 13", "timeout 6->7, ports 13 10, timeout 7->6, ports 8 7", failed("tls-port", "unlucky port")},
		{"port 8 timeout 13", "timeout 6->13, timeout 6->6", failed("timeout", "unlucky")}, // the ports have nothing to restore
		{"timeout 7 port x", "", failed("port", "argument couldn't be parsed into an integer")},
		{"timeout 7 timeout 8", "", failed("timeout", "duplicate parameter")},
		{"dir . timeout 6", "timeout 6->6", ""},
		{"dir /", "", failed("dir", "can't set immutable config")},
		{"timeout", "", "syntax error"},
		{"nosuch 1", "", "Unknown option or number of arguments for CONFIG SET - 'nosuch'"},
	} {
		err := set(c, step.line)
		if err == nil && step.fail != "" || err != nil && err.Error() != step.fail {
			t.Errorf("%s: error %v, want %q", step.line, err, step.fail)
		}
		if got := calls(); got != step.calls {
			t.Errorf("%s: calls %s, want %s", step.line, got, step.calls)
		}
	}
	if c.Get("timeout") != "6" || c.Get("port") != "8" || c.Get("tls-port") != "7" || c.Get("maxmemory") != "0" {
		t.Error("a failed change was not reverted, or a replicated value was stored")
	}
}

// TestRegister: OnChange must panic for unknown and for replicated parameters, for aliases, and for parameters that have a
// function already.
func TestRegister(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"timeout": true, "nosuch": false, "Timeout": false, "lua-time-limit": false, "maxmemory": false, "port": false} {
		c := New()
		c.OnChange("port", func(string) error { return nil })
		registered := func() (ok bool) {
			defer func() { ok = recover() == nil }()
			c.OnChange(name, func(string) error { return nil })
			return
		}()
		if registered != want {
			t.Errorf("OnChange(%q) succeeded: %v, want %v", name, registered, want)
		}
	}
}

// testCluster is a cluster at a feature level. Its value of notify-keyspace-events is events, or missing if that is empty.
type testCluster struct {
	level  uint64
	events string
}

func (c *testCluster) FeatureLevels() (current, newest uint64) { return c.level, fsm.NewestLevel }

func (c *testCluster) Setting(name string) (string, bool) {
	if name == fsm.ParamEvents {
		return c.events, c.events != ""
	}
	return "the cluster's " + name, true
}

// TestOwnFirst: notify-keyspace-events must belong to the node until the cluster has the feature level, and the node's value must
// stay in force until the cluster has one.
func TestOwnFirst(t *testing.T) {
	t.Parallel()
	c, cluster, applied := New(), &testCluster{}, ""
	c.ReplicatedFrom(cluster)
	c.OnChange(fsm.ParamEvents, func(value string) error { applied = value; return nil })
	if err := errors.Join(c.Set(fsm.ParamEvents, "KEA"), c.ApplyAll()); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		level         uint64
		events        string // the cluster's
		set           string
		current, node string // after that
	}{
		{0, "", "Kg", "gK", "gK"},
		{fsm.NewestLevel, "", "KEg", "gK", "gK"},
		{fsm.NewestLevel, "AE", "Kx", "AE", "gK"},
	} {
		cluster.level, cluster.events = step.level, step.events
		if err := set(c, "notify-keyspace-events "+step.set); err != nil {
			t.Fatal(err)
		}
		p, _ := c.Lookup(fsm.ParamEvents)
		if got := c.Current(p); got != step.current || applied != step.node {
			t.Errorf("%+v: the value is %s, and the node's own %s", step, got, applied)
		}
	}
}

func TestMatch(t *testing.T) {
	t.Parallel()
	c := New()
	c.ReplicatedFrom(&testCluster{})
	for patterns, want := range map[string]string{
		"PORT port nosuch":   "port 6379",
		"[rt][al][fs]*-port": "tls-port 0 raft-port 0",
		"hash-max-*-entries": "hash-max-listpack-entries the cluster's hash-max-listpack-entries hash-max-ziplist-entries the cluster's hash-max-listpack-entries",
		"key-load-*":         "",
		"key-load-delay":     "key-load-delay 0",
		"cluster-secret":     "",
		"cluster-se*t":       "",
	} {
		var list [][]byte
		for p := range strings.FieldsSeq(patterns) {
			list = append(list, []byte(p))
		}
		if got := strings.Join(c.Match(list), " "); got != want {
			t.Errorf("Match(%s) returned %s, want %s", patterns, got, want)
		}
	}
	if all := c.Match([][]byte{[]byte("*"), []byte("port")}); len(all) < 200 || slices.Contains(all, "user") {
		t.Errorf("the pattern * matches %d parameters, or one that must not be shown", len(all)/2)
	}
}
