package member

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// Replace replaces a member, which may be running or dead, with a new node. It waits for the new node to join. If successor is empty, the
// new node has the address of the old one.
func (o *Operator) Replace(ctx context.Context, name, successor string) (string, error) {
	var displaced *overview.Node
	err := o.reach(ctx, func(c *overview.Cluster) error {
		displaced = findDisplaced(c, name)
		return nil
	})
	if err != nil {
		return "", err
	}
	if displaced != nil && (successor == "" || successor == name) {
		return o.replaceInPlace(ctx, *displaced)
	}
	old, err := o.resolveLeaving(ctx, name)
	if err != nil {
		return "", err
	}
	n, err := find(o.cluster, successor)
	namesOldNode := successor == name || (err == nil && n.ID == old.ID)
	if successor == "" || namesOldNode {
		return o.replaceInPlace(ctx, old)
	}
	next, err := o.awaitSuccessor(ctx, successor, "start it with an empty directory and `join`")
	if err != nil {
		return "", err
	}
	needsVoter := old.ID != "" && (old.Voter || len(groupsOf(o.cluster, old.ID)) > 0)
	if next.Draining || (needsVoter && next.Role == overview.Replica) {
		return "", fmt.Errorf("refused: %s is drained or a read-only replica, and cannot take the place of %s", next.Name(), old.Name())
	}
	// Put the successor into service before removing the old node, so that it gets the slots, and the cluster never has fewer copies.
	return o.finish(ctx, next.Name()+" has replaced "+old.Name(), about(next, inService), o.removed(ctx, old.ID), placed())
}

// findDisplaced returns the old node if name stands for two members: one that is down, and a new one that has taken its address. That
// happens with bootstrap-expect. Otherwise it returns nil.
func findDisplaced(c *overview.Cluster, name string) *overview.Node {
	found := matches(c, name)
	i := slices.IndexFunc(found, func(n overview.Node) bool { return c.Successor(&n) != nil })
	if len(found) != 2 || i < 0 {
		return nil
	}
	return &found[i]
}

// replaceInPlace replaces a member with a node at the same address, which can join, or become a voter, only after the member has been
// removed.
func (o *Operator) replaceInPlace(ctx context.Context, old overview.Node) (string, error) {
	addr := old.Name()
	if old.Up && o.contacts.recallsRemoval(ctx, o.cluster, addr) { // this node is the successor from an earlier run
		o.progress.say("the node at " + addr + " has replaced another one already. To replace it again, stop it first")
	} else if err := o.reach(ctx, o.removed(ctx, old.ID)); err != nil {
		return "", err
	}
	next, err := o.awaitSuccessor(ctx, addr, "stop the old node if it runs, and start the new one with an empty directory and `join`")
	if err != nil {
		return "", err
	}
	goals := []goal{about(next, inService), placed()}
	if o.cluster.Mode == overview.Spread && takesGroups(next) { // the slots of the old node have moved to the others meanwhile
		goals = slices.Concat(goals[:1], o.balanced(ctx))
	}
	return o.finish(ctx, "A new node has replaced "+addr, goals...)
}

// awaitSuccessor waits until the named member has caught up. advice says how to start it.
func (o *Operator) awaitSuccessor(ctx context.Context, name, advice string) (n overview.Node, err error) {
	err = o.reach(ctx, func(c *overview.Cluster) (err error) {
		n, err = find(c, name)
		switch {
		case errors.Is(err, errNoMember):
			return waitFor("a new node at %s: %s", name, advice)
		case err == nil && !hasCaughtUp(c, n.ID):
			return catchingUp(c, &n)
		}
		return err
	})
	return n, err
}

// inService returns nil once a new node has caught up and is a voter or, in a sharded cluster, has its first data group. A read-only
// replica only has to catch up.
func inService(c *overview.Cluster, n *overview.Node) error {
	switch {
	case !hasCaughtUp(c, n.ID):
		return catchingUp(c, n)
	case n.Role == overview.Replica:
	case c.Mode == overview.Spread && len(groupsOf(c, n.ID)) == 0:
		return waitFor("%s to add its home group", n.Name())
	case c.Mode != overview.Spread && !n.Voter:
		return waitFor("%s to get its vote. A node that was demoted needs `redraft member promote`", n.Name())
	}
	return nil
}
