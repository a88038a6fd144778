package health

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/seeded"
)

// AskIntent is a request for server.Server.HandleAsk. The answer is the result of Departure.Answer.
const AskIntent = 'W'

// An intent says whether a node wants to stop. Its value is sent to other nodes.
type intent uint32

const (
	staying intent = iota // it has not been told to stop
	waiting               // it has been told to stop, and keeps running until that is safe
	leaving               // it is making its last check, or is shutting down
	silent                // it has not answered; this value is never sent
)

const (
	// departurePause is the average time between two attempts to leave.
	departurePause = 500 * time.Millisecond
	// futileAfter is how long waiting must have been pointless before a node gives up. It outlasts an election, and the restart of a
	// container.
	futileAfter = 10 * time.Second
	// followerDelay is how much longer a follower waits. So if all nodes stop, the leader still has a majority for its last upload to
	// backup-url.
	followerDelay = 5 * time.Second
)

// A Departure delays a shutdown until the node is safe to stop. Nodes that are told to stop at the same time take turns:
//
//  1. A node checks that it is safe to stop.
//  2. It declares that it is leaving, and then asks the other members for their intents.
//  3. Unless one of them is leaving too, it repeats the check, and stops. Otherwise it withdraws, and retries after a random pause.
//
// Of two nodes in step 2, at least one sees the other's declaration, because each declares before it asks. Without the check in step 3, a
// node could miss one that has left since step 1. Two nodes that cannot reach each other may still leave together, which costs
// availability but no data.
//
// Once Checker is set, any goroutine may call the methods.
type Departure struct {
	Checker *Checker

	intent atomic.Uint32
}

// Answer returns the answer to AskIntent.
func (d *Departure) Answer() []byte { return []byte{byte(d.intent.Load())} }

func (d *Departure) declare(i intent) { d.intent.Store(uint32(i)) }

// Await returns when the node may stop, or when ctx ends. The caller must then shut the node down.
//
// It does not wait in vain. A node may stop at once if it has not joined a cluster, or is its only member. It may stop after futileAfter
// if it is not part of a working majority anyway, or if all voters that answer have been told to stop as well.
func (d *Departure) Await(ctx context.Context) {
	defer d.declare(leaving)
	node := d.Checker.Node
	c := node.Cluster()
	if c == nil || len(c.Members(core.RootGroup)) == 1 {
		return
	}
	d.declare(waiting)
	lastUseful := time.Now()
	logged := ""
	for {
		obstacle := d.tryToLeave(ctx, c)
		if obstacle == nil {
			return
		}
		if obstacle.Error() != logged {
			logged = obstacle.Error()
			node.Log.Warn("this node keeps running until it is safe to stop; SHUTDOWN stops it now", "reason", logged)
		}
		futility := d.checkUseful(ctx, c)
		if futility == nil {
			lastUseful = time.Now()
		} else if time.Since(lastUseful) >= d.patience(c) {
			node.Log.Warn("this node stops although that is not safe", "reason", futility)
			return
		}
		select {
		case <-time.After(departurePause/2 + rand.N(departurePause)):
		case <-ctx.Done():
			node.Log.Warn("this node stops although that is not safe", "reason", context.Cause(ctx))
			return
		}
	}
}

// patience returns how long this node waits in vain.
func (d *Departure) patience(c core.Cluster) time.Duration {
	if c.Status(core.RootGroup).LeaderID == d.Checker.Node.ID {
		return futileAfter
	}
	return futileAfter + followerDelay
}

// tryToLeave performs the three steps. It returns nil if the node may stop.
func (d *Departure) tryToLeave(ctx context.Context, c core.Cluster) error {
	if err := d.Checker.CheckSafeToStop(); err != nil {
		return err
	}
	d.declare(leaving)
	err := errors.New("another node is stopping")
	if !slices.Contains(d.askAll(ctx, c, c.Members(core.RootGroup)), leaving) || seeded.Bug == seeded.LeaveTogether {
		err = d.Checker.CheckSafeToStop()
	}
	if err != nil {
		d.declare(waiting)
	}
	return err
}

// checkUseful returns an error if the cluster gains nothing from this node's waiting.
func (d *Departure) checkUseful(ctx context.Context, c core.Cluster) error {
	voters := slices.DeleteFunc(slices.Clone(c.Members(core.RootGroup)), func(m core.Member) bool { return !m.Voter })
	if !slices.Contains(d.askAll(ctx, c, voters), staying) {
		return errors.New("all other voters are down, or are stopping too")
	}
	ctx, cancel := context.WithTimeout(ctx, stopCheckTimeout)
	defer cancel()
	if c.WaitLinearizable(ctx, core.RootGroup, false) != nil {
		return errors.New("it is not part of a working majority")
	}
	return nil
}

// askAll returns the intents of the members. This node counts as silent.
func (d *Departure) askAll(ctx context.Context, c core.Cluster, members []core.Member) []intent {
	ctx, cancel := context.WithTimeout(ctx, stopCheckTimeout)
	defer cancel()
	node := d.Checker.Node
	intents := slices.Repeat([]intent{silent}, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		if m.ID != node.ID {
			asking.Go(panics.Guard(node.Fatal, func() { intents[i] = askIntent(ctx, c, m.ID) }))
		}
	}
	asking.Wait()
	return intents
}

// askIntent returns the intent of a member. An earlier version rejects the request, which looks like a failed connection. So a member
// counts as staying if it fails to answer this request both before and after it has answered another one.
func askIntent(ctx context.Context, c core.Cluster, id string) intent {
	answer, err := c.Ask(ctx, core.RootGroup, id, []byte{AskIntent})
	if err != nil {
		if _, err := c.Ask(ctx, core.RootGroup, id, []byte{groups.AskUnready}); err != nil {
			return silent
		}
		answer, err = c.Ask(ctx, core.RootGroup, id, []byte{AskIntent})
	}
	if err != nil || len(answer) == 0 {
		return staying
	}
	return intent(answer[0])
}
