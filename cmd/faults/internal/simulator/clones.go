package simulator

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// cloner injects the faults in which clones, that is, nodes with a copy of a member's data directory, run alongside their originals. No
// client knows the clones' addresses.
type cloner struct {
	*inject.Injector
	world  *world
	clones []*testbed.Node
}

// cloneOne starts an old copy of one running member. In half of the cases the original is paused, so that the copy can take its place.
// A failover follows, which loses writes if the cluster counts both processes as the same member.
func (w *world) cloneOne(i *inject.Injector) {
	original := i.Others(nil)[0]
	c := w.newCloner(i, []*testbed.Node{original})
	var paused *testbed.Node
	if i.Chance(50) {
		paused = original
	}
	c.startClones(paused)
	c.failOver(original)
	c.removeClones(paused)
}

// cloneAll starts old copies of all members, which know each other's addresses. Sometimes one original is paused during that time, and
// sometimes the copies are forked into a separate cluster first; see runFork.
func (w *world) cloneAll(i *inject.Injector) {
	c := w.newCloner(i, i.Nodes)
	for _, clone := range c.clones {
		machineOf(clone).join = addressesBesides(c.clones, clone)
	}
	if i.Chance(30) {
		c.runFork()
		return
	}
	var paused *testbed.Node
	if i.Chance(40) {
		paused = i.Minority()[0]
	}
	c.startClones(paused)
	i.Wait(i.Between(0, 2*time.Second))
	c.removeClones(paused)
}

// newCloner copies the directories of nodes at the same moment, and then waits, so that the copies become outdated.
func (w *world) newCloner(i *inject.Injector, originals []*testbed.Node) *cloner {
	c := &cloner{Injector: i, world: w}
	i.Note("clone %v", testbed.IDs(originals))
	synctest.Wait() // no node does anything until simulated time advances
	for _, n := range originals {
		clone, err := w.clone(machineOf(n))
		if err != nil {
			i.Fail(err)
			break
		}
		c.clones = append(c.clones, clone.node)
	}
	i.Wait(i.Between(200*time.Millisecond, 3*time.Second))
	return c
}

// clone returns a machine with a copy of the original's data directory, and the same node ID.
func (w *world) clone(original *machine) (*machine, error) {
	m, err := w.newMember(fmt.Sprint(original.name, "-", len(w.machines)))
	if err != nil {
		return nil, err
	}
	m.node.ID = original.name
	m.settings["node-id"] = original.name
	m.join = original.join
	m.mayExit = true
	m.harmed.Store(true)
	return m, m.changeFiles(func() error { return os.CopyFS(m.files.Dir, os.DirFS(original.files.Dir)) })
}

// startClones starts the clones, and waits until each has exited or serves clients. If paused is not nil, that original is suspended during
// this time.
func (c *cloner) startClones(paused *testbed.Node) {
	if paused != nil {
		paused.AllowExit(true) // the original exits when it learns that it was fenced: its clone has taken its place
		pause := c.Pause(paused)
		defer pause.End()
	}
	c.Note("start the clones of %v", testbed.IDs(c.clones))
	for _, clone := range c.clones {
		c.Fail(clone.Start())
	}
	for _, clone := range c.clones {
		err := testbed.Await("the clone of "+clone.ID+" neither exits nor gets ready", clone.Ready)
		if !errors.Is(err, node.ErrEnded) {
			c.RecordViolation(err)
		}
	}
}

// failOver lets the leader commit writes that a third node lacks. Then it kills the leader and pauses the original, so that the third node
// can win an election if an outdated clone votes.
func (c *cloner) failOver(original *testbed.Node) {
	leader := c.Leader()
	if leader == nil || leader == original {
		return
	}
	third := c.Node(c.Rest([]*testbed.Node{original, leader})[0])
	lagging := c.Stop(third)
	c.Wait(c.Between(300*time.Millisecond, time.Second))
	away := []inject.Active{c.Pause(original), c.Stop(leader)}
	lagging.End()
	c.Wait(c.Between(2*time.Second, 4*time.Second))
	c.End(away)
}

// removeClones kills the clones. Each must have been rejected, except the clone of the paused node. The paused node then takes its place
// back, with a directory that is now outdated too.
func (c *cloner) removeClones(paused *testbed.Node) {
	for _, clone := range c.clones {
		switch m := machineOf(clone); {
		case m.Ended() && strings.Contains(m.exitReason(), "is a copy"):
			c.world.paths.add(pathCloneRefused)
		case m.Ended():
			c.RecordViolation(fmt.Errorf("the clone of %s has exited: %s", clone.ID, m.exitReason()))
		case c.Node(clone.ID) == paused:
			c.world.paths.add(pathCloneTookOver)
			c.RecordViolation(awaitFenced(machineOf(paused)))
		default:
			c.RecordViolation(fmt.Errorf("the clone of %s runs, although the original answered", clone.ID))
		}
		clone.Kill()
	}
	if paused != nil {
		m := machineOf(paused)
		stopped := c.Stop(paused)
		m.harmed.Store(true)
		c.Fail(m.changeFiles(func() error { return datadir.ConfirmMove(m.files.Dir, false) }))
		paused.AllowExit(false)
		stopped.End()
	}
	for _, n := range c.Nodes {
		c.RecordViolation(testbed.Await(n.ID+" does not come back after the clones", n.Ready))
	}
	if c.Spread && c.Violations() == nil {
		c.RecordViolation(c.AwaitComplete())
	}
}

// awaitFenced waits until an original has exited because its clone has taken over.
func awaitFenced(original *machine) error {
	return testbed.Await(original.name+" does not stop as a fenced node", func() error {
		if !original.Ended() {
			return errors.New("it still runs")
		}
		if reason := original.exitReason(); !strings.Contains(reason, "has taken this node's place") {
			return fmt.Errorf("%w: %s", node.ErrEnded, reason)
		}
		return nil
	})
}

// runFork turns the clones into a separate cluster, and deletes that cluster's data. The clients of the original cluster must not notice.
func (c *cloner) runFork() {
	c.Note("fork the clones")
	for _, clone := range c.clones {
		m := machineOf(clone)
		m.apart = true
		c.Fail(m.changeFiles(func() error {
			_, err := datadir.Fork(m.files.Dir, "simulator")
			return err
		}))
		c.Fail(clone.Start())
	}
	for _, clone := range c.clones {
		c.RecordViolation(testbed.Await("the fork of "+clone.ID+" does not get ready", clone.Ready))
	}
	if c.Violations() == nil {
		c.RecordViolation(testbed.Await("the fork takes no writes", func() error {
			_, err := c.clones[0].Ask(testbed.Timeout, "FLUSHALL")
			return err
		}))
	}
	for _, clone := range c.clones {
		clone.Kill()
	}
	c.world.paths.add(pathFork)
}
