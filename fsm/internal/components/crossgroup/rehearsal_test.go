package crossgroup_test

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// checkRehearsals runs transactions that carry an element from a to b and back, so that both groups need several passes. In the first two, one
// group exceeds a limit at the end, and in the third at the beginning.
func checkRehearsals(t *testing.T, p pair) {
	const tooMany = " -20000000"
	for i, c := range []struct{ first, lastOfA, lastOfB string }{{" 1", tooMany, " 1"}, {" 1", " 1", tooMany}, {tooMany, " 1", " 1"}, {" 1", " 1", " 1"}} {
		p[0].Want("EXISTS {a}set {a}count {a}back", ":0")
		p[1].Want("EXISTS {b}set {b}count", ":0")
		for group, lines := range [][]string{
			{"SADD {a}set 7 8", "SRANDMEMBER {a}set" + c.first, "INCR {a}count", "SRANDMEMBER {a}set" + c.lastOfA},
			{"SADD {b}set 9", "SRANDMEMBER {b}set 1", "INCR {b}count", "SRANDMEMBER {b}set" + c.lastOfB},
		} {
			head := headOf(50+uint64(i),
				crossgroup.Step{Command: 2, Kind: crossgroup.Borrowed, Groups: []int{0, 1}, Keys: []int{1 + group}},
				crossgroup.Step{Command: 3, Kind: crossgroup.Borrowed, Groups: []int{1, 0}, Keys: []int{2 - group}})
			head.Rehearsed = true
			p.propose(group, head, lines[0], lines[1], "SMOVE {a}set {b}set 7", "COPY {b}set {a}back", lines[2], lines[3])
		}
		p.exchange(t)
	}
	p[0].Want("GET {a}count", `"1"`)
	p[0].Want("SCARD {a}set", ":1")
	p[0].Want("SCARD {a}back", ":2")
	p[1].Want("GET {b}count", `"1"`)
	p[1].Want("SCARD {b}set", ":2")
}

// proposeRehearsed proposes a transaction in which each group runs a script.
func (p pair) proposeRehearsed(serial uint64, scripts ...string) {
	head := headOf(serial)
	head.Rehearsed = true
	for group, line := range scripts {
		script := scripting.DraftScript(acl.Default, logitem.Draft{Args: componenttest.Words(line)})
		draft := crossgroup.DraftPart(nil, head.Append(nil), nil, []logitem.Draft{script})
		p[group].Apply(draft.Encode())
	}
}

// checkChangesAfterRehearsal: a group has sent its verdict, and then something changes that would stop its script. The other group has run
// its part by then.
func checkChangesAfterRehearsal(t *testing.T, p pair) {
	load := func(body string) {
		p[0].Do(fmt.Sprintf(`FUNCTION LOAD REPLACE "#!lua name=lib\nredis.register_function('add', function(keys) %s end)"`, body))
	}
	const add = "for i = 1, 1000 do end assert(redis.call('PUBLISH', 'c', 'm') == 0) return redis.call('INCR', keys[1])"
	steps := p[0].Machine().Settings().Text("lua-max-steps")
	for i, change := range []func(){
		func() { load("return 0") },
		func() {
			var census messages.Census
			census.AddChannel("c", false, 1)
			p[1].Apply(census.Item())
		},
		func() { p[0].Set("lua-max-steps", "1000") },
	} {
		p[1].Apply((&messages.Census{Replaces: true}).Item())
		load(add)
		p.proposeRehearsed(60+uint64(i), "FCALL add 1 {a}calls", "FCALL add 1 {b}calls")
		p.deliver(0)
		p.deliver(1)
		if p.pending(0) != 0 || p.pending(1) != 1 {
			t.Fatal("want a transaction that only group 0 has run")
		}
		change()
		p.exchange(t)
		p[0].Want("GET {a}calls", fmt.Sprintf(`"%d"`, i+1))
		p[1].Want("GET {b}calls", fmt.Sprintf(`"%d"`, i+1))
	}
	p[0].Set("lua-max-steps", steps)

	// A key that is not held could change too, so a script must not use it.
	p.proposeRehearsed(65, "FCALL add 1 {a}calls", `EVAL "return redis.call('INCR', 'c')" 1 {b}calls`)
	p.exchange(t)
	p[0].Want("GET {a}calls", `"3"`)
	p[1].Want("EXISTS c", ":0")
}
