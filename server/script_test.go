package server

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// applied returns the index of the last entry that the node's machine has applied.
func (n *node) applied() uint64 {
	index, _ := n.cluster.m.Applied()
	return index
}

// TestScriptEntries: a script that writes must cause one entry each time. A script that only reads must cause none, except that
// the first EVAL stores the script.
func TestScriptEntries(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("set key value", "+OK")
		c.expect(`eval "return redis.call('get',KEYS[1])" 1 key`, "value")
		before := n.applied()
		c.expect(`eval "return redis.call('get',KEYS[1])" 1 key`, "value")
		c.expect(`eval_ro "return redis.call('get',KEYS[1])" 1 key`, "value")
		c.expect(`eval "return redis.call('ping')" 0`, "+PONG")
		c.expect(`eval "return redis.call('ping')" 0`, "+PONG")
		if got := n.applied(); got != before+1 {
			t.Errorf("scripts that only read caused %d entries, want one that stores the new script", got-before)
		}
		before = n.applied()
		for i := range 20 {
			c.expect(`eval "return redis.call('incr',KEYS[1])" 1 counter`, fmt.Sprint(":", i+1))
		}
		if got := n.applied(); got != before+20 {
			t.Errorf("20 scripts that write caused %d entries, want 20", got-before)
		}
	})
}

// TestScriptNodeCommands calls commands about the node or the connection from scripts. SELECT must have an effect only within the
// script.
func TestScriptNodeCommands(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for _, step := range [][2]string{
			{`eval "return redis.call('ping')" 0`, "+PONG"},
			{`eval "return redis.call('ping','x')" 0`, "x"},
			{`eval "return redis.call('echo','x')" 0`, "x"},
			{`eval "return #redis.call('time')" 0`, ":2"},
			{`eval "return redis.call('select',1)" 0`, "+OK"},
			{`eval "redis.call('select',1) redis.call('set','there',1) return redis.call('dbsize')" 0`, ":1"},
			{"dbsize", ":0"},
			{`eval "return redis.pcall('select',99).err" 0`, "ERR DB index is out of range"},
			{`eval "return redis.pcall('multi').err" 0`, "ERR This Redis command is not allowed from script"},
			{`eval "return redis.pcall('config','get','x').err" 0`, "ERR This Redis command is not allowed from script"},
			{`eval "return redis.pcall('eval','return 1',0).err" 0`, "ERR This Redis command is not allowed from script"},
			{`eval "return redis.pcall('redraft-digest').err" 0`, "ERR Unknown Redis command called from script"},
			{"script debug no", "+OK"},
			{"script debug maybe", "-ERR Use SCRIPT DEBUG YES/SYNC/NO"},
			{"script kill", "-NOTBUSY No scripts in execution right now."},
		} {
			c.expect(step[0], step[1])
		}
	})
}

// TestScriptEverywhere executes scripts in transactions and in pipelines, on the leader and on a follower.
func TestScriptEverywhere(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, _, n *node) {
		c := n.dial()
		c.expect("flushall", "+OK")
		c.expect(`eval "return redis.call('incr',KEYS[1])" 1 n`, ":1")
		for _, line := range []string{"multi", `eval "return redis.call('incr',KEYS[1])" 1 n`,
			`eval_ro "return redis.call('get',KEYS[1])" 1 n`, "get n"} {
			c.do(line)
		}
		c.expect("exec", "[:2 2 2]")
		c.expect("multi", "+OK")
		c.expect(`eval_ro "return redis.call('get',KEYS[1])" 1 n`, "+QUEUED")
		c.expect("exec", "[2]")
		var lines []string
		for range 30 {
			lines = append(lines, `eval "return redis.call('incr',KEYS[1])" 1 n`, "get n")
		}
		c.send(lines...)
		for i := range 30 {
			if a, b := c.read(), c.read(); a != fmt.Sprint(":", i+3) || b != fmt.Sprint(i+3) {
				t.Fatalf("pair %d of the pipeline: got %s and %s, want %d for both", i, a, b, i+3)
			}
		}
	})
}

// TestScriptBusy: while a script that only reads runs for too long, other clients must get -BUSY. SCRIPT KILL must stop it.
func TestScriptBusy(t *testing.T) {
	t.Parallel()
	n := start(t, "busy-reply-threshold", "10")
	slow, other := n.dial(), n.dial()
	slow.send(`eval "while true do pcall(redis.call,'get','x') end" 0`)
	redistest.Eventually(t, "other clients to get -BUSY", func() bool { return strings.HasPrefix(other.do("ping"), "-BUSY") })
	other.expect("get x", "-"+errs.BusyScript)
	other.expect("function kill", "-"+errs.BusyScript)
	other.expect("script kill", "+OK")
	if got := slow.read(); !strings.HasPrefix(got, "-ERR Script killed by user with SCRIPT KILL... script: ") {
		t.Errorf("got %q, want a reply that begins with %q", got, "-ERR Script killed by user with SCRIPT KILL... script: ")
	}
	redistest.Eventually(t, "the script to end", func() bool { return other.do("ping") == "+PONG" })
	slow.expect("ping", "+PONG")
}

// TestScriptExceedsLimit: SCRIPT KILL must refuse to stop a script that has written. The script must end after lua-max-steps
// instructions.
func TestScriptExceedsLimit(t *testing.T) {
	// Not parallel: with the race detector, one command computes for a good part of clientTimeout.
	n := start(t, "busy-reply-threshold", "10")
	slow, other := n.dial(), n.dial()
	other.expect("config set lua-max-steps 60000000", "+OK")
	slow.send(`eval "redis.call('set','x',1) while true do end" 0`)
	// Until its first write, the script runs outside the log and can be killed. On a busy machine that may exceed the threshold.
	redistest.Eventually(t, "the script to run in the log", func() bool {
		s := runningScripts(n.srv).Overdue(10 * time.Millisecond)
		return s != nil && s.Logged
	})
	other.expect("ping", "-"+errs.BusyScript)
	other.expect("script kill", "-"+errs.Unkillable)
	if got := slow.read(); !strings.Contains(got, "lua-max-steps") {
		t.Errorf("got %q, want a reply that contains %q", got, "lua-max-steps")
	}
	redistest.Eventually(t, "the script to end", func() bool { return other.do("ping") == "+PONG" })
	other.expect("exists x", ":0")
}

// TestScriptEndsWithServer: a server that stops must also stop scripts that only read.
func TestScriptEndsWithServer(t *testing.T) {
	t.Parallel()
	n := start(t, "busy-reply-threshold", "10")
	n.dial().send(`eval "while true do end" 0`)
	redistest.Eventually(t, "the script to run", func() bool { return runningScripts(n.srv).Overdue(10*time.Millisecond) != nil })
	began := time.Now()
	_, _, cancel := stagesOfClose(n.srv)
	cancel()
	redistest.Eventually(t, "the script to end", func() bool { return runningScripts(n.srv).Overdue(1) == nil })
	t.Logf("the script ended after %v", time.Since(began))
}

// TestScriptDeterminism calls every command from scripts on two machines, whose nodes have different subscribers, observers and
// hooks. Their replies and their data must be equal.
func TestScriptDeterminism(t *testing.T) {
	t.Parallel()
	table := commandTable(startLoading(t).srv)
	var machines [2]*scriptMachine
	for i := range machines {
		machines[i] = newScriptMachine(i, table)
	}
	for _, spec := range withSubcommands(table) {
		if spec.Container() {
			continue
		}
		for seed := range uint64(8) {
			args := randomWords(seed, spec)
			a, b := machines[0].run(args), machines[1].run(args)
			if a != b {
				t.Fatalf("%q: one machine replied\n%s\nthe other\n%s", args, a, b)
			}
		}
	}
	if a, b := machines[0].m.DebugDigest(), machines[1].m.DebugDigest(); a != b {
		t.Errorf("the digests of the two machines are %s and %s, want equal ones", a, b)
	}
}

// TestScriptMonitored: MONITOR must show the commands that a script calls, after the script itself.
func TestScriptMonitored(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, seen := n.dial(), n.dial()
		seen.expect("monitor", "+OK")
		c.expect(`eval "redis.call('select',3) return redis.call('set',KEYS[1],'v')" 1 k`, "+OK")
		c.expect(`eval_ro "return redis.pcall('get')" 0`, "-ERR Wrong number of args calling Redis command from script")
		for _, want := range []string{`"eval"`, ` lua] "select" "3"`, `[3 lua] "set" "k" "v"`, `"eval_ro"`} {
			got := seen.read()
			for want == `[3 lua] "set" "k" "v"` && strings.Contains(got, "select") {
				got = seen.read() // the script was first run as a read, up to its first write
			}
			if !strings.Contains(got, want) {
				t.Errorf("MONITOR shows %s, want %s", got, want)
			}
		}
	})
}

// TestMonitorShowsOriginalScript: a script that has written before is proposed at once, in an internal form. MONITOR and SLOWLOG
// must still show the command that the client sent.
func TestMonitorShowsOriginalScript(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "slowlog-log-slower-than", "0")
		c, seen := n.dial(), n.dial()
		const line = `eval "return redis.call('incr',KEYS[1])" 1 k`
		for i := range 20 {
			c.expect(line, fmt.Sprintf(":%d", i+1))
		}
		seen.expect("monitor", "+OK")
		c.expect(line, ":21")
		if got := seen.read(); !strings.Contains(got, `"eval" "return redis.call('incr',KEYS[1])" "1" "k"`) {
			t.Errorf("MONITOR shows the script as %s", got)
		}
		if got := c.do("slowlog get -1"); strings.Contains(got, "redraft-") || !strings.Contains(got, "[eval return redis.call('incr',KEYS[1]) 1 k]") {
			t.Errorf("SLOWLOG GET returned %s", got)
		}
	})
}

// TestScriptMonitoredExpensive: an entry may spend only a limited time on showing the commands of its scripts. If it takes
// longer, the monitoring client must be disconnected. There is no such limit for scripts that run without an entry.
func TestScriptMonitoredExpensive(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setEntryBudget(n.srv, 20_000)
		c, seen := n.dial(), n.dial()
		seen.expect("monitor", "+OK")
		const line = `eval%s "%s for i=1,%d do redis.call('echo',string.rep('x',1000)) end" 0`
		c.expect(fmt.Sprintf(line, "_ro", "", 100), "(nil)")
		for range 5 { // each of these is a separate entry
			c.expect(fmt.Sprintf(line, "", "redis.call('set','k','v')", 5), "(nil)")
		}
		c.expect(fmt.Sprintf(line, "", "redis.call('set','k','v')", 100), "(nil)")
		_, _ = io.Copy(io.Discard, seen.in) // until the client is disconnected
		seen = n.dial()
		seen.expect("monitor", "+OK")
		c.expect("echo 1", "1")
		if got := seen.read(); !strings.HasSuffix(got, `"echo" "1"`) {
			t.Errorf("got %q, want a reply that ends with %q", got, `"echo" "1"`)
		}
	})
}
