package claims

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// lockKeyPrefix, followed by a member's ID, is the key under which the group's stable store keeps that member's lock ID.
const lockKeyPrefix = "redraft-lock-"

// Locks tells the other members of a group which directory this node is using, and remembers theirs. A directory is named by its
// datadir.Dir.LockID. Package fence explains why that is needed.
type Locks struct {
	Self     protocol.Self
	Tasks    *tasks.Set
	Stores   *raftstate.Stores
	Members  *roster.Members
	Claimant *Claimant

	told sync.Map // the IDs of the members that have accepted this process's claim, or to which the claim is being sent

	saving waitlock.Mutex // held while a lock ID is compared and saved
}

// tell presents this node's claim to the members that have not accepted it yet. It does not wait for the answers. A member that is down, or
// whose version ignores claims, is asked again at each call, so that it learns the lock ID as soon as it is back or upgraded. Only
// Search.Run may call it.
func (l *Locks) tell() {
	for _, member := range l.Members.All() {
		if member.ID == l.Self.RaftID() {
			continue
		}
		_, told := l.told.LoadOrStore(member.ID, true)
		if !told {
			l.Tasks.SpawnChild(func() { l.tellMember(member) })
		}
	}
}

func (l *Locks) tellMember(member raft.Server) {
	ctx, cancel := context.WithTimeout(l.Tasks.Context(), SearchTimeout)
	defer cancel()
	var response protocol.MemberResponse
	err := l.Claimant.sendClaim(ctx, l.Members.Locate(member), join.KindCheck, &response)
	if err == nil && response.Lock != "" {
		l.recordIfUnknown(string(member.ID), response.Lock)
	}
	if err != nil || response.Verdict != fence.Accepted {
		l.told.Delete(member.ID)
	}
}

// last returns the lock ID with which another member has last run, or "" if that is not known.
func (l *Locks) last(id string) string {
	lock, _ := l.Stores.Stable.Get([]byte(lockKeyPrefix + id))
	return string(lock)
}

// record saves the lock ID from another member's claim.
func (l *Locks) record(id, lock string) {
	l.saving.Lock()
	defer l.saving.Unlock()
	if lock != l.last(id) {
		l.save(id, lock)
	}
}

// recordIfUnknown saves the lock ID from another member's answer. A node whose directory was emptied relies on this, because the others
// announce their lock IDs only once. An answer never replaces a known ID, because it may arrive after the claim of the member's next
// process.
func (l *Locks) recordIfUnknown(id, lock string) {
	l.saving.Lock()
	defer l.saving.Unlock()
	if l.last(id) == "" {
		l.save(id, lock)
	}
}

// save writes a member's lock ID to the stable store, unless the group is stopping.
func (l *Locks) save(id, lock string) {
	done := make(chan struct{})
	spawned := l.Tasks.Spawn(func() { // run as a task, so that the store stays open meanwhile
		defer close(done)
		_ = l.Stores.Stable.Set([]byte(lockKeyPrefix+id), []byte(lock)) // an error stops the node
	})
	if spawned {
		<-done
	}
}
