package inject

import (
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// MinReplacements is the number of nodes that ReplaceInTurn replaces even if the run's time is up.
const MinReplacements = 2

// leaseOver is the time after a node's death by which every lease that depended on that node has expired.
const leaseOver = 500 * time.Millisecond

// ReplaceInTurn replaces each node in turn with a node that has an empty directory. Between two replacements, it waits only until RAFT
// SAFETOSTOP succeeds on the next node. While that node is down, every group must have a majority.
func ReplaceInTurn(i *Injector) {
	for count, n := range i.Others(nil) {
		if count >= MinReplacements && i.isOver() {
			return
		}
		err := testbed.AwaitFor(testbed.SettleTimeout, 20*time.Millisecond, n.ID+" does not become safe to stop", func() error {
			_, err := n.Ask(testbed.Timeout, "RAFT", "SAFETOSTOP")
			return err
		})
		if err == nil {
			i.Stop(n)
			time.Sleep(leaseOver * time.Duration(i.options.Stretch))
			err = testbed.Await("a majority is lost without "+n.ID+", which was safe to stop", i.checkMajorities)
		}
		if err != nil {
			i.RecordViolation(err)
			return
		}
		if i.Chance(60) {
			i.Change("REMOVE", n) // otherwise the node is a member that has lost its directory
		}
		i.Note("start %s with an empty directory", n.ID)
		i.Fail(n.Replace())
		i.Tally.Replaced++
	}
}

// TerminateTogether tells all nodes except the leader to stop, at the same instant, and restarts those that have exited. The nodes must
// have shutdown-safe-timeout, so they have to take turns: every group must keep its majority, and every node must get its turn.
func TerminateTogether(i *Injector, terminate func(*testbed.Node)) {
	leader := i.Leader()
	if leader == nil {
		i.Skip("there is no leader")
		return
	}
	stopping := i.Others(leader)
	i.Note("terminate %v", testbed.IDs(stopping))
	for _, n := range stopping {
		n.AllowExit(true)
		terminate(n)
	}
	for len(stopping) > 0 {
		err := testbed.AwaitFor(testbed.SettleTimeout, 20*time.Millisecond, "no terminated node exits", func() error {
			if !slices.ContainsFunc(stopping, (*testbed.Node).Ended) {
				return fmt.Errorf("%v are still running", testbed.IDs(stopping))
			}
			return nil
		})
		if err == nil {
			time.Sleep(leaseOver * time.Duration(i.options.Stretch))
			err = testbed.Await("terminated nodes have taken a majority with them", i.checkMajorities)
		}
		if err != nil {
			i.RecordViolation(err)
			return
		}
		stopping = i.restartEnded(stopping)
	}
}

// restartEnded starts those of the nodes that have exited, and returns the others.
func (i *Injector) restartEnded(nodes []*testbed.Node) (running []*testbed.Node) {
	for _, n := range nodes {
		if n.Ended() {
			i.Note("start %s", n.ID)
			i.Fail(n.Start())
		} else {
			running = append(running, n)
		}
	}
	return running
}

// checkMajorities returns nil if group 0 and all groups with slots have a majority.
func (i *Injector) checkMajorities() error {
	leader := i.Leader()
	if leader == nil {
		return testbed.ErrNoLeader
	}
	if !i.Spread {
		_, err := leader.Ask(testbed.Timeout, "DEL", "missing")
		return err
	}
	groups, err := i.Groups()
	for _, g := range groups {
		answers := func(n *testbed.Node) bool {
			_, err := testbed.ReadCopy(n, g.Number, false)
			return err == nil
		}
		if (g.Number == 0 || len(g.Slots) > 0) && !slices.ContainsFunc(i.Nodes, answers) {
			return fmt.Errorf("no member of group %d can read", g.Number)
		}
	}
	return err
}
