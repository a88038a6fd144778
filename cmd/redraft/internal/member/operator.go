// Package member implements the subcommands that change the shape of a cluster: `redraft member`, `spread`, `drain` and `gather`.
//
// The subcommands are ordinary clients, and each is a sequence of goals. A goal looks at the cluster as package overview describes it,
// sends a RAFT command if necessary, and says what it is still waiting for. Each goal is checked repeatedly until it is reached. All
// progress is stored in the cluster, and every RAFT command is safe to execute twice, so a subcommand can continue on another node, or be
// run again.
package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

const (
	// pollInterval is the pause between two checks of a goal.
	pollInterval = 500 * time.Millisecond
	// refusalPatience is how long a refusal must last before it ends a subcommand. Many refusals go away after an election.
	refusalPatience = 3 * time.Second
)

// An Operator changes one cluster. Its methods return a sentence about the result when the work is done. If ctx ends first, the error says
// what they were waiting for. Only one goroutine may use it.
type Operator struct {
	contacts contacts
	progress progress
	cluster  *overview.Cluster // the most recently fetched state of the cluster
}

// NewOperator returns an Operator for the cluster of the node at addr. It writes lines about its progress to log.
func NewOperator(connect overview.Connect, addr string, log io.Writer) *Operator {
	return &Operator{contacts: contacts{connect: connect, addrs: []string{addr}}, progress: progress{out: log}}
}

// A goal returns nil once it is reached. If it returns an error of type waiting or refusal, it is checked again. Any other error ends the
// subcommand.
type goal func(c *overview.Cluster) error

// waiting is the type of errors that say why a goal has not been reached yet.
type waiting string

func (w waiting) Error() string { return string(w) }

func waitFor(format string, args ...any) error {
	return waiting("waiting for " + fmt.Sprintf(format, args...))
}

// A refusal says why a change must not be made now. It ends the subcommand if it lasts for refusalPatience.
type refusal string

func (r refusal) Error() string { return "refused: " + string(r) }

// reach works through the goals in order.
func (o *Operator) reach(ctx context.Context, goals ...goal) error {
	for _, g := range goals {
		if err := o.reachOne(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (o *Operator) reachOne(ctx context.Context, g goal) error {
	var refused stopwatch
	lastReason := waitFor("an answer")
	for {
		c, err := o.contacts.look(ctx)
		if err == nil {
			o.cluster = c
			err = g(c)
		}
		_, isWaiting := errors.AsType[waiting](err)
		_, isRefused := errors.AsType[refusal](err)
		refusedFor := refused.while(isRefused)
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil: // err is probably due to the cancellation, which is reported below
		case refusedFor >= refusalPatience, !isWaiting && !isRefused:
			return err
		default:
			lastReason = err
			if isWaiting {
				o.progress.update(err.Error())
			}
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return fmt.Errorf("%w (%w). What has begun goes on in the cluster; run the command again to finish it", context.Cause(ctx), lastReason)
		}
	}
}

// request sends a RAFT subcommand for a goal, and logs activity as progress. It never returns nil, because the goal must be
// checked again to see the effect.
func (o *Operator) request(ctx context.Context, activity string, words ...string) error {
	if err := o.contacts.raft(ctx, words...); err != nil {
		return err
	}
	o.progress.say(activity)
	return waiting(activity)
}

// resolve returns the member that a name stands for.
func (o *Operator) resolve(ctx context.Context, name string) (n overview.Node, err error) {
	err = o.reach(ctx, func(c *overview.Cluster) (err error) {
		n, err = find(c, name)
		return err
	})
	return n, err
}

// about returns a goal that concerns one member. The goal fails if the member is gone.
func about(member overview.Node, g func(c *overview.Cluster, n *overview.Node) error) goal {
	return func(c *overview.Cluster) error {
		if n := c.Node(member.ID); n != nil {
			return g(c, n)
		}
		return fmt.Errorf("%s was removed from the cluster meanwhile", member.Name())
	}
}

// finish reaches the last goals of a subcommand. It returns the sentence in result, followed by how many nodes the cluster has and how many
// of them may fail. If the nodes have zones, it adds whether the cluster survives the loss of each.
func (o *Operator) finish(ctx context.Context, result string, goals ...goal) (string, error) {
	if err := o.reach(ctx, goals...); err != nil {
		return "", err
	}
	if len(o.cluster.Nodes) == 1 {
		return result + ". The cluster has one node, which must not fail.", nil
	}
	text := fmt.Sprintf("%s. The cluster has %d nodes, and %d may fail.", result, len(o.cluster.Nodes), o.cluster.MayFail)
	if verdict := o.cluster.ZoneVerdict(); verdict != "" {
		text += " " + verdict
	}
	return text, nil
}

// A stopwatch measures how long a condition has held.
type stopwatch struct{ since time.Time }

// while returns how long condition has been true in consecutive calls, or 0 if it is false.
func (s *stopwatch) while(condition bool) time.Duration {
	if !condition {
		s.since = time.Time{}
		return 0
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since)
}
