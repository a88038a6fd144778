package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// repeatUntil repeats a command until its reply contains text, and returns that reply.
func (c *client) repeatUntil(line, text string) string {
	c.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; {
		got := c.do(line)
		if strings.Contains(got, text) {
			return got
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%s: the reply is still %q, want one with %q", line, got, text)
		}
	}
}

const endless = `"#!lua name=endless\nredis.register_function('loop', function() local a = 1 while true do a = a + 1 end end)"`

// TestFunctionKill: FUNCTION KILL must stop a function that runs forever, and SCRIPT KILL a script. While either runs, the other
// command and commands of other clients must return -BUSY.
func TestFunctionKill(t *testing.T) {
	t.Parallel()
	f := start(t, "busy-reply-threshold", "10")
	c := f.dial()
	c.expect("function kill", "-NOTBUSY No scripts in execution right now.")
	c.expect("function load "+endless, "endless")
	for _, kind := range []string{"function", "script"} {
		runs := f.dial()
		other := "script"
		if kind == "function" {
			runs.send("fcall loop 1 key arg")
		} else {
			runs.send(`eval "while true do end" 0`)
			other = "function"
		}
		c.repeatUntil("get key", "-BUSY Redis is busy running a script. You can only call "+strings.ToUpper(kind)+" KILL")
		stats := c.do("function stats")
		if kind == "function" && !strings.Contains(stats, "loop") || kind == "script" && !strings.HasPrefix(stats, "-BUSY") {
			t.Errorf("FUNCTION STATS while a %s runs returned %s", kind, stats)
		}
		if got := c.do(other + " kill"); !strings.HasPrefix(got, "-BUSY") {
			t.Errorf("%s KILL returned %s, want -BUSY", other, got)
		}
		c.expect(kind+" kill", "+OK")
		if got := runs.read(); !strings.HasPrefix(got, "-ERR") || !strings.Contains(got, "Script killed by user") {
			t.Errorf("a killed %s returned %s", kind, got)
		}
		c.repeatUntil("ping", "+PONG")
	}
}

// TestFunctionCounts: INFO must show the number of libraries and functions.
func TestFunctionCounts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for i := range 3 {
			c.expect(fmt.Sprintf(`function load "#!lua name=l%[1]d\nlocal f = redis.register_function f('a%[1]d', f) f('b%[1]d', f)"`, i), fmt.Sprintf("l%d", i))
		}
		c.expect("function delete l1", "+OK")
		info := c.info("memory")
		if info["number_of_libraries"] != "2" || info["number_of_functions"] != "4" {
			t.Errorf("INFO shows %s libraries and %s functions, want 2 and 4", info["number_of_libraries"], info["number_of_functions"])
		}
		c.expect("function list \"X\\r\\n+INJECTED\"", "-ERR Unknown argument X  +INJECTED")
		c.expect("function flush", "+OK")
		if info := c.info("memory"); info["number_of_libraries"] != "0" || info["number_of_functions"] != "0" {
			t.Errorf("after FUNCTION FLUSH, INFO shows %s libraries and %s functions, want 0 and 0", info["number_of_libraries"], info["number_of_functions"])
		}
	})
}

// TestFunctionReload: DEBUG RELOAD NOFLUSH must fail if a library exists already, unless MERGE is given.
func TestFunctionReload(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "yes").dial()
		c.expect("debug reload noflush", "+OK")
		c.expect("function load "+endless, "endless")
		c.expect("debug reload noflush", "-ERR Error trying to load the RDB dump")
		c.expect("debug reload noflush merge", "+OK")
		c.expect("debug reload", "+OK")
		c.expect("function load "+endless, "-ERR Library 'endless' already exists")
		c.expect("debug reload sometimes", "-"+errs.ReloadOption)
		c.expect("debug reload nosave", "-"+errs.ReloadNoSave)
	})
}
