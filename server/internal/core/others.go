package core

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/internal/tap"
)

// The first bytes of the requests of the taps, for HandleAsk.
const (
	AskCommands = 'N' // for Monitors.Tap
	AskMisses   = 'Y' // for Node.Misses
)

// Others returns the IDs of the other nodes of the cluster.
func (n *Node) Others() (ids []string) {
	c := n.Cluster()
	if c == nil {
		return nil
	}
	for _, m := range c.Members(RootGroup) {
		if m.ID != n.ID {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// AskOthers sends a request to all other nodes at once. It returns their answers, and the ID of a node that has failed to answer, or "".
func (n *Node) AskOthers(ctx context.Context, request []byte) (answers [][]byte, failed string) {
	ids := n.Others()
	answers = make([][]byte, len(ids))
	failures := slices.Clone(ids)
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(panics.Guard(n.Fatal, func() {
			if answer, err := n.Cluster().Ask(ctx, RootGroup, id, request); err == nil {
				answers[i] = answer
				failures[i] = ""
			}
		}))
	}
	asking.Wait()
	return answers, cmp.Or(failures...)
}

// AskSlow sends a request to another node with SlowAsker.AskSlow.
func (n *Node) AskSlow(ctx context.Context, id string, request []byte) ([]byte, error) {
	c, ok := n.Cluster().(SlowAsker)
	if !ok {
		return nil, ErrNotReady
	}
	return c.AskSlow(ctx, id, request)
}

// ConnectTaps configures the taps. deliverMiss gets the records of Misses, and held delays the lines for monitors. The node must have its
// context and its Memory.
func (n *Node) ConnectTaps(deliverMiss func(record []byte), held *access.Holdback) {
	n.Monitors.held = held
	config := func(kind byte, deliver func([]byte)) tap.Config {
		return tap.Config{Ctx: n.Ctx, Kind: kind, Others: n.Others, Ask: n.AskSlow, Go: n.Go, Take: n.Memory.Take, Deliver: deliver}
	}
	n.Monitors.Tap.Config = config(AskCommands, n.Monitors.showRecord)
	n.Misses.Config = config(AskMisses, deliverMiss)
}
