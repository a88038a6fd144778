package harness

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// Agree checks that the nodes have the same data and the same replicated state, in every group of which they are members. It makes all of
// them calculate digests at the same entry. Groups must not change their members meanwhile.
func Agree(t *T, nodes []*Node) {
	t.Helper()
	leader := nodes[Leader(t, nodes)]
	var answer []any
	redistest.Eventually(t, "RAFT DIGEST", func() error { // a data group may lack a leader
		reply, err := leader.Ask("RAFT", "DIGEST")
		answer, _ = reply.([]any)
		return err
	})
	if len(answer) < 2 {
		t.Fatalf("RAFT DIGEST returned %v", answer)
	}
	for _, p := range nodes {
		p.AwaitInfo("raft_digest_index", fmt.Sprint(answer[0]))
		p.AwaitInfo("raft_digest", fmt.Sprint(answer[1]))
	}
	expectSameState(t, nodes, "raft_state_digest")
	if len(answer) == 2 {
		return
	}
	groups, err := leader.Groups()
	if err != nil || len(answer) != 1+len(groups) {
		t.Fatalf("RAFT DIGEST returned %v for the groups %v (%v)", answer, groups, err)
	}
	for i, g := range groups[1:] {
		recorded := answer[2+i].([]any)
		members := slices.DeleteFunc(slices.Clone(nodes), func(p *Node) bool { return !slices.Contains(g.Members, p.Addr) })
		for _, p := range members {
			p.AwaitInfo(fmt.Sprint("raft_digest_group", recorded[0]), fmt.Sprintf("index=%d,digest=%s", recorded[1:]...))
		}
		expectSameState(t, members, fmt.Sprint("raft_state_digest_group", recorded[0]))
	}
}

// expectSameState checks that the nodes report the same state digest in an INFO field. It skips nodes that report no digest: they run an
// earlier version, or received a snapshot instead of applying the entry that requested the digest.
func expectSameState(t *T, nodes []*Node, field string) {
	t.Helper()
	byDigest := map[string][]string{}
	for _, p := range nodes {
		digest, _ := p.InfoField(field)
		if digest != "" {
			byDigest[digest] = append(byDigest[digest], p.Name)
		}
	}
	if len(byDigest) > 1 {
		t.Errorf("the nodes differ in %s: %v", field, byDigest)
	}
}
