package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/slots"
)

// salvage sends RAFT SALVAGE until it succeeds.
func (p *process) salvage(group int, words ...string) (answer any) {
	p.t.Helper()
	eventually(p.t, "the salvage of group "+strconv.Itoa(group), func() (err error) {
		answer, err = p.ask(append([]string{"RAFT", "SALVAGE", strconv.Itoa(group)}, words...)...)
		return err
	})
	return answer
}

// TestSalvageGroup: two of five nodes fail. The groups that they leave without a majority must be served again, from a copy or empty. A
// member that comes back must keep its copy, and must not serve it.
func TestSalvageGroup(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const keys = 200
	c := startSpread(t, 5, "--request-timeout", "2000")
	awaitVoters(t, c.nodes[0], 5)
	c.fill(keys / 2)
	group := c.groups()[1]
	survivor, dead := c.node(group.members[0]), []*process{c.node(group.members[1]), c.node(group.members[2])}
	survivor.must("SAVE") // so the copy has a snapshot, and entries after it
	c.fill(keys)
	c.verify(survivor, keys)
	survivor.mustFail("has a majority", "RAFT", "ABANDON", strconv.Itoa(group.number))
	survivor.mustFail("no abandoned group", "RAFT", "SALVAGE", strconv.Itoa(group.number), "COPY")
	lost := slices.DeleteFunc(c.groups()[1:], func(g groupInfo) bool {
		return !slices.Contains(g.members, dead[0].addr) || !slices.Contains(g.members, dead[1].addr)
	})
	abandon := []string{"RAFT", "ABANDON"}
	for _, g := range lost {
		abandon = append(abandon, strconv.Itoa(g.number))
		for _, addr := range g.members {
			c.verify(c.node(addr), keys) // a member that lags would lack writes
		}
	}
	dead[0].kill()
	dead[1].kill()
	c.admin(abandon...)
	mustRefuse(t, "abandoned", "backup", "--from", survivor.addr, filepath.Join(t.TempDir(), "backup.rdb"))

	var emptied slots.Set
	for slot := range group.slots.Slots() {
		if emptied.Add(slot); emptied.Len() == 500 {
			break
		}
	}
	survivor.mustFail("does not have all of these slots", "RAFT", "SALVAGE", strconv.Itoa(group.number), "EMPTY", "0-16383")
	survivor.salvage(group.number, "EMPTY", emptied.String())
	for _, g := range lost {
		for _, p := range c.running() {
			if has := field(p.salvage(g.number), "copy") != ""; has != slices.Contains(g.members, p.addr) {
				t.Errorf("%s has a copy of group %d: %v", p.name, g.number, has)
			}
		}
		holder := c.running()[slices.IndexFunc(c.running(), func(p *process) bool { return slices.Contains(g.members, p.addr) })]
		if answer := holder.salvage(g.number, "COPY"); field(answer, "left") != "" {
			t.Errorf("group %d: %v", g.number, answer)
		}
	}

	dead[0].start().ready()
	c.remove(dead[1])
	c.eachKey(dead[0], keys, func(key, value string) ([]string, any) {
		if emptied.Has(keySlot(key)) {
			return []string{"EXISTS", key}, int64(0)
		}
		return []string{"GET", key}, value
	})
	if kept, _ := filepath.Glob(filepath.Join(dead[0].dir(), "group-*.abandoned-*", "raft")); len(kept) != len(lost) {
		t.Errorf("the member that is back has kept %v of %d groups", kept, len(lost))
	}
}

// TestRecoverSpread: two of four nodes are left. The new cluster must get the groups of the first, and the group that only the other has.
func TestRecoverSpread(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const keys = 200
	c := startSpread(t, 4, "--request-timeout", "2000")
	c.fill(keys)
	first, second, groups := c.nodes[0], c.nodes[1], c.groups()[1:]
	c.verify(first, keys)
	c.verify(second, keys)
	id, _ := first.status("cluster_id")
	for _, p := range c.nodes {
		p.kill()
	}
	out := mustRun(t, slices.Concat([]string{"recover"}, first.args, []string{"--force-new-cluster", id})...)
	_, abandon, _ := strings.Cut(out, "    RAFT ABANDON ")
	abandon, _, _ = strings.Cut(abandon, "\n")
	if len(strings.Fields(abandon)) != len(groups) {
		t.Fatalf("the command does not name the groups: %s", out)
	}
	c.nodes = c.nodes[:2]
	first.start()
	c.admin(strings.Fields("RAFT ABANDON " + abandon)...)
	for _, name := range []string{"node.json", "group-0"} {
		if err := os.RemoveAll(filepath.Join(second.dir(), name)); err != nil {
			t.Fatal(err)
		}
	}
	second.start().ready()
	for _, g := range groups {
		if slices.Contains(g.members, first.addr) {
			first.salvage(g.number, "COPY")
		} else {
			first.mustFail("has no copy", "RAFT", "SALVAGE", strconv.Itoa(g.number), "COPY")
			second.salvage(g.number, "COPY")
		}
	}
	c.settle()
	c.verify(second, keys)
}
