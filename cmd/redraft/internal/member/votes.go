package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

var errVotesPlanned = errors.New("refused: a spread cluster chooses its voters itself, up to five, and would undo this change")

// Promote makes a member a voter, as soon as it has caught up.
func (o *Operator) Promote(ctx context.Context, name string) (string, error) {
	member, err := o.resolve(ctx, name)
	if err != nil {
		return "", err
	}
	return o.finish(ctx, member.Name()+" is a voter", about(member, func(c *overview.Cluster, n *overview.Node) error {
		switch {
		case n.Voter:
			return nil
		case c.Mode == overview.Spread && len(filter(c.Nodes, func(n overview.Node) bool { return n.Voter })) >= c.VoterLimit():
			return errVotesPlanned
		case !n.Up:
			return refusal(n.Name() + " is down")
		case !hasCaughtUp(c, n.ID):
			return catchingUp(c, n)
		}
		return o.request(ctx, "giving "+n.Name()+" a vote", "PROMOTE", n.ID)
	}))
}

// Demote makes a member a non-voter. A leader transfers its leadership first.
func (o *Operator) Demote(ctx context.Context, name string) (string, error) {
	member, err := o.resolve(ctx, name)
	if err != nil {
		return "", err
	}
	return o.finish(ctx, member.Name()+" has no vote", about(member, func(c *overview.Cluster, n *overview.Node) error {
		err := checkVotersWithout(c, n.ID)
		switch {
		case !n.Voter:
			return nil
		case len(groupsOf(c, n.ID)) > 0 || n.Draining:
			return errVotesPlanned
		case err != nil:
			return err
		case c.Groups[0].Leader == n.ID:
			return o.handOver(ctx, c)
		}
		return o.request(ctx, "taking the vote of "+n.Name(), "DEMOTE", n.ID)
	}))
}

// Transfer makes a member the leader of group 0. With an empty name, any other voter will do.
func (o *Operator) Transfer(ctx context.Context, name string) (string, error) {
	g := o.otherLeader(ctx)
	if name != "" {
		member, err := o.resolve(ctx, name)
		if err != nil {
			return "", err
		}
		g = about(member, func(c *overview.Cluster, n *overview.Node) error { return o.makeLeader(ctx, c, n) })
	}
	if err := o.reach(ctx, g); err != nil {
		return "", err
	}
	return o.cluster.Name(o.cluster.Groups[0].Leader) + " is the leader.", nil
}

// otherLeader returns a goal that is reached when the leader has changed since the first check.
func (o *Operator) otherLeader(ctx context.Context) goal {
	var initialLeader string
	return func(c *overview.Cluster) error {
		initialLeader = cmp.Or(initialLeader, c.Groups[0].Leader)
		if c.Groups[0].Leader != initialLeader {
			return nil
		}
		return o.handOver(ctx, c)
	}
}

// handOver asks the leader to hand over to a voter that is not in leaving. Like request, it never returns nil.
func (o *Operator) handOver(ctx context.Context, c *overview.Cluster, leaving ...string) error {
	others := filter(c.Nodes, func(n overview.Node) bool {
		return n.Voter && n.Up && n.ID != c.Groups[0].Leader && !slices.Contains(leaving, n.ID)
	})
	if len(others) == 0 {
		return refusal("no other voter is up that could become the leader")
	}
	best := slices.IndexFunc(others, func(n overview.Node) bool { return hasCaughtUp(c, n.ID) && !n.Draining })
	if best < 0 {
		best = 0
	}
	return o.makeLeader(ctx, c, &others[best])
}

// makeLeader returns nil if n is the leader, and otherwise works towards that. It names n in RAFT TRANSFER, so that the command is safe to
// retry.
func (o *Operator) makeLeader(ctx context.Context, c *overview.Cluster, n *overview.Node) error {
	switch {
	case c.Groups[0].Leader == n.ID:
		return nil
	case !n.Voter:
		return refusal(fmt.Sprintf("%s has no vote, and only a voter can lead", n.Name()))
	case !n.Up:
		return refusal(n.Name() + " is down")
	case !hasCaughtUp(c, n.ID):
		return catchingUp(c, n)
	}
	return o.request(ctx, "transferring the leadership to "+n.Name(), "TRANSFER", n.ID)
}
