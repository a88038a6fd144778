package inject

import (
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// changeTimeout is how long the injector retries a membership change.
const changeTimeout = 5 * time.Second

// ChangeMembers changes the membership: it transfers the leadership, demotes a node and promotes it again, or removes a node and adds it
// again with an empty directory.
func ChangeMembers(i *Injector) {
	switch i.Rand.IntN(3) {
	case 0:
		Transfer(i)
	case 1:
		i.demoteOne()
	default:
		i.replaceOne()
	}
}

// Transfer transfers the leadership to the most up-to-date node, or to a random one.
func Transfer(i *Injector) {
	words := []string{"RAFT", "TRANSFER"}
	if i.Chance(50) {
		words = append(words, i.Nodes[i.Rand.IntN(len(i.Nodes))].ID)
	}
	if n := i.adminTarget(); n != nil {
		_, err := n.Ask(testbed.Timeout, words...)
		i.Note("%v at %s: %v", words, n.ID, err)
	}
}

// demoteOne demotes a node for a while.
func (i *Injector) demoteOne() {
	n := i.Nodes[i.Rand.IntN(len(i.Nodes))]
	i.Change("DEMOTE", n)
	i.Wait(i.Between(100*time.Millisecond, 2*time.Second))
	i.Change("PROMOTE", n)
}

// replaceOne removes a node and adds it again with an empty directory. It empties the directory only if the removal was
// acknowledged: as long as the node's vote may count, the node must not forget how it voted.
func (i *Injector) replaceOne() {
	n := i.Nodes[i.Rand.IntN(len(i.Nodes))]
	if !i.Change("REMOVE", n) {
		return
	}
	i.Wait(i.Between(0, time.Second))
	i.Note("start %s with an empty directory", n.ID)
	i.Fail(n.Replace())
}

// adminTarget returns the node to send a membership command to: the leader, or any node, which forwards it. It returns nil if there is no
// leader, or if the chosen node is not running.
func (i *Injector) adminTarget() *testbed.Node {
	n := i.Leader()
	if n != nil && i.Chance(50) {
		n = i.Nodes[i.Rand.IntN(len(i.Nodes))]
	}
	if n == nil || !n.Answers() {
		return nil
	}
	return n
}

// Change requests a membership change until it is acknowledged or changeTimeout has passed, and reports whether it was acknowledged. It
// waits for the reply to each request: a node that is still looking for the leader could otherwise make the change after the cluster has
// been healed.
func (i *Injector) Change(verb string, n *testbed.Node) bool {
	n.MayBeDemoted = n.MayBeDemoted || verb == "DEMOTE"
	n.MayBeRemoved = n.MayBeRemoved || verb == "REMOVE"
	err := testbed.ErrNoLeader
	for deadline := time.Now().Add(changeTimeout); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		target := i.adminTarget()
		if target == nil {
			continue
		}
		_, err = target.Ask(testbed.Timeout, "RAFT", verb, n.ID)
		if err == nil {
			i.Note("%s %s at %s", verb, n.ID, target.ID)
			return true
		}
	}
	i.Note("%s %s failed: %v", verb, n.ID, err)
	return false
}
