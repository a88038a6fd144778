package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// Remove removes members permanently, and waits until their groups have replaced them. Running members are drained first.
func (o *Operator) Remove(ctx context.Context, names ...string) (string, error) {
	var ids, removed []string
	for _, name := range names {
		n, err := o.resolveLeaving(ctx, name)
		if err != nil {
			return "", err
		}
		ids = append(ids, n.ID)
		removed = append(removed, n.Name())
	}
	return o.finish(ctx, "Removed "+strings.Join(removed, ", "), o.removed(ctx, ids...), placed())
}

// resolveLeaving is like resolve, but also accepts a node that an earlier run has already removed. For such a node, only Addr is set.
func (o *Operator) resolveLeaving(ctx context.Context, name string) (overview.Node, error) {
	n, err := o.resolve(ctx, name)
	switch {
	case !errors.Is(err, errNoMember):
		return n, err
	case !o.contacts.recallsRemoval(ctx, o.cluster, name):
		return n, fmt.Errorf("%w. If it was removed already, `redraft status --wait 10m` waits for the rest", err)
	}
	o.progress.say(name + " was removed already")
	return overview.Node{Addr: name}, nil
}

// removed returns a goal that is reached when the given nodes are no longer members. Nodes that are down are removed first,
// because removing them cannot cost a group its majority.
func (o *Operator) removed(ctx context.Context, ids ...string) goal {
	return func(c *overview.Cluster) error {
		pending := filter(c.Nodes, func(n overview.Node) bool { return slices.Contains(ids, n.ID) })
		if len(pending) == 0 {
			return nil
		}
		if err := cmp.Or(checkVotersWithout(c, ids...), checkLeave(c, ids...), checkStayOut(c, pending)); err != nil {
			return err
		}
		if err := o.contacts.avoid(ctx, c, ids); err != nil {
			return err
		}
		next := pending[0]
		if down := slices.IndexFunc(pending, func(n overview.Node) bool { return !n.Up }); down >= 0 {
			next = pending[down]
		}
		if next.Up {
			if err := o.leaveGroups(ctx, c, pending...); err != nil {
				return err
			}
		}
		if c.Groups[0].Leader == next.ID { // otherwise clients would have to wait for an election
			return o.handOver(ctx, c, ids...)
		}
		return o.request(ctx, "removing "+next.Name(), "REMOVE", next.ID)
	}
}

// checkStayOut returns a refusal if one of the leaving nodes would rejoin after its removal.
func checkStayOut(c *overview.Cluster, leaving []overview.Node) error {
	i := slices.IndexFunc(leaving, func(n overview.Node) bool { return n.Rejoins })
	if i < 0 {
		return nil
	}
	advice := "Stop it"
	if len(groupsOf(c, leaving[i].ID)) > 0 {
		advice = "Empty it with `redraft drain`, stop it"
	}
	return refusal(fmt.Sprintf("%s runs with bootstrap-expect, and would join again at once. %s when `redraft ping --safe-to-stop` agrees, "+
		"and run this command again", leaving[i].Name(), advice))
}
