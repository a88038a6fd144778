package lua

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
)

// killer is a Host that stops a script when the thread has used a given CPU time.
type killer struct {
	quietHost
	t     *testing.T
	after time.Duration // CPU time of the thread, see cpuTime
}

func (k *killer) Interrupted() bool { return cpuTime(k.t) > k.after }

// TestKillIsQuick interrupts scripts during expensive operations. SCRIPT KILL must work soon even then, because
// scripts that only read have no limit on steps.
func TestKillIsQuick(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const soon, late = 50 * time.Millisecond, 600 * time.Millisecond // the aim is 100 ms; the rest allows for busy machines
	const long = `local s, u = string.rep('a', 2e7), string.rep('a', 2e7) `
	e := NewEngine()
	for _, source := range []string{
		`while true do end`,
		`local t = {} t[1] = t t[2] = t return t`,
		long + `while true do local x = s < u end`,
		long + `while true do local x = s == u end`,
		long + `local t = {} while true do t[s] = 1 t[u] = nil end`,
		long + `while true do tonumber(s) end`,
		long + `while true do redis.sha1hex(s) end`,
		long + `while true do s:find('a-b') end`,
		long + `while true do pcall(error, s) end`,
		`local t = {} for i = 1, 300000 do t[i] = i end while true do table.insert(t, 1, 0) table.remove(t, 1) end`,
		`local a, b = 1.7976931348623157e308, 1.5e-323 while true do local x = a % b end`,
		`local t = {} for i = 1, 100000 do t[i] = 'k' .. i end while true do table.sort(t, function(a, b) return a > b end) end`,
		`while true do pcall(function() while true do pcall(error) end end) end`,
	} {
		s, err := Compile([]byte(source), true)
		if err != nil {
			t.Fatal(err)
		}
		from := cpuTime(t)
		k := &killer{t: t, after: from + soon}
		var out reply.Recorder
		e.Run(s, Call{Host: k, Limits: Limits{Steps: 1 << 62, Memory: 256 << 20, CountAll: true, CountRest: true}}, &out)
		if took := cpuTime(t) - from; took > late || !strings.Contains(out.String(), errKilled) {
			t.Errorf("%s\ngot %.100s after %v, want %s within %v", source, out.String(), took, errKilled, late)
		}
	}
}

// TestKillDuringRecount interrupts the search for garbage, which would otherwise end with another error.
func TestKillDuringRecount(t *testing.T) {
	t.Parallel()
	got := eval(t, NewEngine(), &killer{t: t, after: -1}, newest(), `return ('x'):rep(1e10)`, make([]string, checkInterval)...)
	if !strings.Contains(got, errKilled) {
		t.Errorf("got %s, want %s", got, errKilled)
	}
}
