package cluster

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/join"
)

// lockKeyPrefix and the ID of another member are the key of that member's lock ID in the group's stable store.
const lockKeyPrefix = "redraft-lock-"

// memberLocks tells the other members of a group with which directory this node runs, and remembers what they tell. A directory is named by
// its datadir.Dir.LockID. Package fence says why that is needed.
type memberLocks struct {
	group *group
	told  sync.Map // has the IDs of the members that have accepted this process's claim, or to which the claim is on its way
}

// tell presents this node's claim to the members that have not accepted it yet. It does not wait for the answers. Only memberSearch.run
// may call it.
func (l *memberLocks) tell() {
	g := l.group
	for _, member := range g.members.all() {
		if member.ID == g.node.raftID() {
			continue
		}
		_, told := l.told.LoadOrStore(member.ID, true)
		if !told {
			g.spawnChild(func() { l.tellMember(member) })
		}
	}
}

func (l *memberLocks) tellMember(member raft.Server) {
	g := l.group
	ctx, cancel := context.WithTimeout(g.ctx, searchTimeout)
	defer cancel()
	var response memberResponse
	err := g.sendClaim(ctx, g.locate(member), join.KindCheck, &response)
	if err != nil || response.Verdict != fence.Accepted {
		l.told.Delete(member.ID)
	}
}

// last returns the lock ID with which another member has last run, or "" if that is not known.
func (l *memberLocks) last(id string) string {
	lock, _ := l.group.stable.Get([]byte(lockKeyPrefix + id))
	return string(lock)
}

// record saves the lock ID of another member, unless the group is stopping.
func (l *memberLocks) record(id, lock string) {
	if lock == l.last(id) {
		return
	}
	done := make(chan struct{})
	spawned := l.group.spawn(func() { // so the store stays open meanwhile
		defer close(done)
		_ = l.group.stable.Set([]byte(lockKeyPrefix+id), []byte(lock)) // an error stops the node
	})
	if spawned {
		<-done
	}
}
