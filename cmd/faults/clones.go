package faults

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/clones"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// cloner injects the faults in which copies of data directories run beside their originals. The nodes must have proxies.
type cloner struct {
	*injector
	clones []*node.Node
}

// cloneCounts says what has become of the clones of a run.
type cloneCounts struct{ refused, tookOver, forked int }

func (c cloneCounts) String() string {
	return fmt.Sprintf("clones: %d refused, %d took over, %d forked", c.refused, c.tookOver, c.forked)
}

// cloneOne starts an old copy of one running member. In half of the cases the original is paused, so that the copy can take its place.
// A failover follows, which loses writes if both processes count.
func cloneOne(i *injector) {
	original := i.nodes[i.rnd.IntN(len(i.nodes))]
	c := newCloner(i, []*node.Node{original})
	var silent *node.Node
	if i.chance(50) {
		silent = original
	}
	c.startClones(silent)
	c.failOver(original)
	c.removeClones(silent)
}

// cloneAll starts old copies of all members, which know each other's addresses. Sometimes one original is paused meanwhile, and sometimes
// the copies are forked first.
func cloneAll(i *injector) {
	c := newCloner(i, i.nodes)
	for _, clone := range c.clones {
		var others []string
		for _, other := range c.clones {
			if other != clone {
				others = append(others, other.Addr)
			}
		}
		clones.SetFlag(clone, "--join", strings.Join(others, ","))
	}
	if i.chance(30) {
		c.runFork()
		return
	}
	var silent *node.Node
	if i.chance(40) {
		silent = i.minority()[0]
	}
	c.startClones(silent)
	i.wait(i.between(0, 2*time.Second))
	c.removeClones(silent)
}

// newCloner copies the directories of nodes at the same moment, and lets the copies age.
func newCloner(i *injector, originals []*node.Node) *cloner {
	c := &cloner{injector: i}
	ports, err := node.FreePorts(1)
	if err != nil {
		i.recordError(err)
		return c
	}
	i.note("clone %v", ids(originals))
	for _, n := range originals {
		n.Suspend()
	}
	for _, n := range originals {
		clone, err := clones.Make(n, strconv.Itoa(ports[0]))
		i.recordError(err)
		c.clones = append(c.clones, clone)
	}
	for _, n := range originals {
		n.Resume()
	}
	i.wait(i.between(200*time.Millisecond, 3*time.Second))
	return c
}

// startClones starts the clones, and waits until each has exited or serves clients. The original silent, which may be nil, is paused
// meanwhile.
func (c *cloner) startClones(silent *node.Node) {
	if silent != nil {
		silent.MayFail = true // it stops when it learns that it was fenced
		defer c.pause(silent).end()
	}
	c.note("start the clones of %v", ids(c.clones))
	for _, clone := range c.clones {
		c.recordError(clone.Start())
	}
	for _, clone := range c.clones {
		err := awaitFor(waitTimeout, 20*time.Millisecond, "the clone of "+clone.ID+" neither exits nor gets ready", clone.Ready)
		if !errors.Is(err, node.ErrEnded) {
			c.violate(err)
		}
	}
}

// failOver lets the leader commit writes that a third node lacks. Then it takes the leader and the original away, so that the third node
// can win an election if an outdated clone votes.
func (c *cloner) failOver(original *node.Node) {
	leads := c.leader()
	if leads == nil || leads == original {
		return
	}
	third := c.node(c.rest([]*node.Node{original, leads})[0])
	lagging := c.stop(third)
	c.wait(c.between(300*time.Millisecond, time.Second))
	away := []activeFault{c.pause(original), c.stop(leads)}
	lagging.end()
	c.wait(c.between(2*time.Second, 4*time.Second))
	c.end(away)
}

// removeClones kills the clones, all of which but that of silent must have been refused. Then silent takes its place back, with a
// directory that is outdated in its turn.
func (c *cloner) removeClones(silent *node.Node) {
	for _, clone := range c.clones {
		refused := clone.Ended() && strings.Contains(clones.ExitReason(clone), "is a copy")
		switch {
		case refused:
			c.cloned.refused++
		case clone.Ended():
			c.violate(fmt.Errorf("the clone of %s has exited: %s", clone.ID, clones.ExitReason(clone)))
		case c.node(clone.ID) == silent:
			c.cloned.tookOver++
			c.violate(awaitFenced(silent))
		default:
			c.violate(fmt.Errorf("the clone of %s runs, although the original answered", clone.ID))
		}
		clone.Kill()
		c.violate(clone.CheckLog())
	}
	if silent != nil {
		stopped := c.stop(silent)
		c.recordError(clones.RunOffline(silent, "confirm-move"))
		stopped.end()
		silent.MayFail = false
	}
	for _, n := range c.nodes {
		c.violate(await(n.ID+" does not come back after the clones", n.Ready))
	}
	if c.spread && c.violations == nil {
		c.violate(c.awaitComplete())
	}
}

// awaitFenced waits until an original has exited because its clone has taken over.
func awaitFenced(original *node.Node) error {
	return await(original.ID+" does not stop as a fenced node", func() error {
		if !original.Ended() {
			return errors.New("it still runs")
		}
		if last := clones.ExitReason(original); !strings.Contains(last, "has taken this node's place") {
			return fmt.Errorf("%w: %s", node.ErrEnded, last)
		}
		return nil
	})
}

// runFork makes a separate cluster of the clones, and deletes its data. The clients of the original cluster must not notice.
func (c *cloner) runFork() {
	c.note("fork the clones")
	for _, clone := range c.clones {
		c.recordError(clones.RunOffline(clone, "fork", "faults"))
		c.recordError(clone.Start())
	}
	for _, clone := range c.clones {
		c.violate(await("the fork of "+clone.ID+" does not get ready", clone.Ready))
	}
	if c.err == nil && c.violations == nil {
		c.violate(await("the fork takes no writes", func() error {
			_, err := c.clones[0].Ask(waitTimeout, "FLUSHALL")
			return err
		}))
	}
	for _, clone := range c.clones {
		clone.Kill()
		c.violate(clone.CheckLog())
		c.cloned.forked++
	}
}

// violate records an error, which may be nil, as a violation.
func (c *cloner) violate(err error) { c.violations = errors.Join(c.violations, err) }
