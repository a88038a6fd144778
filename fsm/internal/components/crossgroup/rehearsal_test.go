package crossgroup_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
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
