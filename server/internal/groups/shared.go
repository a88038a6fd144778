package groups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/output"
)

// sharedCopies is what a node knows of the copies of the shared state that its sessions have proposed.
type sharedCopies struct {
	Version atomic.Uint64 // the last version that awaitShared has proposed to all data groups, successfully or not
	uploads atomic.Uint64 // for the ids of items in parts
}

// CopyShared proposes the item with a version of the shared state to a data group, until that has it or ctx ends.
func (s *Set) CopyShared(ctx context.Context, number int, item []byte, version uint64) {
	for attempt := 0; ; attempt++ {
		g := s.Hosted(number)
		if g != nil && g.Machine.SharedVersion() >= version {
			return
		}
		index, err := s.proposeShared(ctx, number, item)
		if err == nil && g != nil {
			g.Acknowledged.Add(index)
		}
		if err == nil || errors.Is(err, clustermap.ErrNoGroup) {
			return
		}
		if !AwaitRoute(ctx, nil, attempt) {
			s.node.Log.Debug("a group has not taken a change of users, parameters or functions in time", "group", number, "error", err)
			return
		}
	}
}

// proposeShared proposes the item with the shared state to a data group, in parts if it is large. It returns the index of the entry.
func (s *Set) proposeShared(ctx context.Context, number int, item []byte) (index uint64, err error) {
	propose := func(item []byte) (err error) {
		var answer []byte
		if answer, index, err = s.ProposeTo(ctx, number, item); err == nil && bytes.HasPrefix(answer, []byte("-")) {
			err = errors.New(output.FirstLine(answer))
		}
		return err
	}
	id := fmt.Sprintf("%s-%x-copy-%d", s.node.ID, s.node.Incarnation, s.SharedCopies.uploads.Add(1))
	parts, last := fsm.Split(id, item, s.node.Settings.MaxItem)
	for part := range parts {
		if err := propose(part); err != nil {
			_ = propose(fsm.DropParts(id)) // if this fails too, the group drops the parts a minute later
			return 0, err
		}
	}
	err = propose(last)
	return index, err
}

// UsersChangedAt returns the index in group 0 of the last change of users that this node knows of. This node's copy of group 0 may be
// behind, and then a data group knows of a later one.
func (g *Copy) UsersChangedAt() uint64 {
	return max(g.node.Machine.Access().Index, g.Machine.Access().Index)
}

// AwaitUsers waits until this node's users are as new as those of the group.
func (g *Copy) AwaitUsers(ctx context.Context) error {
	if index := g.Machine.Access().Index; g.Number != core.RootGroup && index > g.node.Machine.Access().Index {
		return g.node.Cluster().WaitApplied(ctx, core.RootGroup, index)
	}
	return nil
}
