package groups

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/output"
)

// maxUploaders is how many of a node's clients may send parts to a group at a time. (A write that is too large for one entry is uploaded in
// parts.) A short write waits behind one part from each of them.
const maxUploaders = 8

// Uploads lets the clients of a node take turns at sending parts to a group.
type Uploads struct {
	copy  *Copy
	turns chan struct{} // has one element for each client that is sending parts
}

// Begin waits until a client may send parts. If it returns true, the caller must call End afterwards. It gives up when the group has no
// leader, or this node has no copy.
func (u Uploads) Begin() bool {
	g := u.copy
	check := time.NewTicker(g.node.Settings.RequestTimeout())
	defer check.Stop()
	for {
		select {
		case u.turns <- struct{}{}:
			return true
		case <-check.C:
			if g.Ctx.Err() != nil || !g.KnowsLeader() {
				return false
			}
		}
	}
}

// End lets the next client send parts.
func (u Uploads) End() { <-u.turns }

// Drop frees the parts of an upload that has failed. If that fails too, the machine drops them a minute later.
func (u Uploads) Drop(id string) {
	g := u.copy
	ctx, cancel := context.WithTimeout(g.Ctx, g.node.Settings.RequestTimeout())
	defer cancel()
	_, _, _ = g.set.ProposeTo(ctx, g.Number, fsm.DropParts(id))
}

// proposeInParts is like ProposeTo, but for one item of any size. If the item gets an error reply, that reply is returned as err.
func (s *Set) proposeInParts(ctx context.Context, number int, item []byte) (index uint64, err error) {
	err = s.node.Machine.ProposeInParts("node-"+rand.Text(), item, s.node.ItemLimit(), func(item []byte) (err error) {
		var answer []byte
		answer, index, err = s.ProposeTo(ctx, number, item)
		if err == nil && bytes.HasPrefix(answer, []byte("-")) {
			err = errors.New(output.FirstLine(answer))
		}
		return err
	})
	return index, err
}

// proposeEvictions proposes items of any size on this node, which must be the leader. They are accepted even though memory is short.
func (g *Copy) proposeEvictions(ctx context.Context, items [][]byte) error {
	node := g.node
	propose := func(items ...[]byte) error {
		ctx, cancel := context.WithTimeout(ctx, node.Settings.RequestTimeout())
		defer cancel()
		_, err := node.Cluster().Propose(ctx, g.Number, items, nil)
		return err
	}
	if !node.NeedsParts(sizeOf(items)) || !node.Machine.HasLevel(fsm.LevelMigration) {
		return propose(items...)
	}
	for _, item := range items {
		err := node.Machine.ProposeInParts("evict-"+rand.Text(), item, node.ItemLimit(), func(part []byte) error { return propose(part) })
		if err != nil {
			return err
		}
	}
	return nil
}
