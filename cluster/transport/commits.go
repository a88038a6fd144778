package transport

import (
	"encoding/binary"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// Commit is what a leader says about its log: the entry at Index is committed, and on the leader's disk.
//
// A follower learns of commits with the leader's next message, which may take some milliseconds. A node that has sent the leader a request
// gets a Commit with the response, so that it can apply its own write, or serve a read, at once.
type Commit struct {
	Term      uint64 // the term in which the leader leads; 0 if nothing is known
	Index     uint64
	EntryTerm uint64 // the term of the entry at Index
}

// CommitSize is the number of bytes that Append appends.
const CommitSize = 3*8 + entry.ChecksumSize

// Append appends the encoded Commit to dst. It has a checksum, because a follower that applies entries which are not committed
// cannot undo that.
func (c Commit) Append(dst []byte) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint64(dst, c.Term)
	dst = binary.BigEndian.AppendUint64(dst, c.Index)
	dst = binary.BigEndian.AppendUint64(dst, c.EntryTerm)
	return binary.BigEndian.AppendUint32(dst, entry.Checksum(dst[start:]))
}

// DecodeCommit decodes what Append has appended. ok is false if the bytes are damaged.
func DecodeCommit(b []byte) (c Commit, ok bool) {
	if len(b) != CommitSize || entry.Checksum(b[:3*8]) != binary.BigEndian.Uint32(b[3*8:]) {
		return Commit{}, false
	}
	c.Term = binary.BigEndian.Uint64(b)
	c.Index = binary.BigEndian.Uint64(b[8:])
	c.EntryTerm = binary.BigEndian.Uint64(b[16:])
	return c, true
}

// commits passes the newest Commit to raft, as if the leader had sent it in a message without entries.
//
// The entry may not be in this node's log yet. In that case, announce adds the commit index to the message that carries the entry. In both
// cases the term of the entry is compared, by raft or here. Two logs that agree on one entry agree on all before it, so this is safe
// however late a Commit arrives, and whatever else the log holds.
type commits struct {
	news chan struct{} // signals a newer Commit; capacity 1

	mu     sync.Mutex
	newest Commit
	leader raft.RPCHeader // identifies the node that sent newest
	// What raft was last given: the term of a message, and the index of its last entry.
	givenTerm, givenLast uint64
}

// learn implements Transport.Learn.
func (rc *receiver) learn(id, addr string, c Commit) {
	r := rc.raft()
	if r == nil || c.Term != r.CurrentTerm() || c.Index <= r.CommitIndex() || r.State() != raft.Follower {
		return
	}
	cm := &rc.commits
	cm.mu.Lock()
	isNewer := c.Term > cm.newest.Term || (c.Term == cm.newest.Term && c.Index > cm.newest.Index)
	if isNewer {
		cm.newest = c
		cm.leader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(addr)}
	}
	cm.mu.Unlock()
	if !isNewer {
		return
	}
	select {
	case cm.news <- struct{}{}:
	default: // a signal is pending, so run will see the newest Commit anyway
	}
}

// message returns a message that tells raft the newest Commit, or nil if raft knows that already, or does not have the entry.
// lastIndex is the last index of raft's log.
func (cm *commits) message(term, commitIndex, lastIndex uint64) *raft.AppendEntriesRequest {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	c := cm.newest
	if cm.givenTerm == c.Term {
		lastIndex = max(lastIndex, cm.givenLast) // raft may still be storing those entries, but finishes before it gets this message
	}
	if c.Term != term || c.Index <= commitIndex || c.Index > lastIndex {
		return nil
	}
	return &raft.AppendEntriesRequest{
		RPCHeader:         cm.leader,
		Term:              c.Term,
		PrevLogEntry:      c.Index,
		PrevLogTerm:       c.EntryTerm,
		LeaderCommitIndex: c.Index,
	}
}

// announce raises the commit index of a message to the newest Commit, if the message carries that Commit's entry. It must be called for
// each message before raft gets it, on the goroutine that calls commits.message.
func (cm *commits) announce(a *raft.AppendEntriesRequest) {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	cm.givenTerm, cm.givenLast = a.Term, lastOf(a)
	c := cm.newest
	if n := len(a.Entries); n == 0 || c.Index < a.Entries[0].Index || c.Index > a.Entries[n-1].Index {
		return
	}
	if e := a.Entries[c.Index-a.Entries[0].Index]; e.Index == c.Index && e.Term == c.EntryTerm {
		a.LeaderCommitIndex = max(a.LeaderCommitIndex, c.Index)
	}
}

// lastOf returns the index of the last entry of a message, or PrevLogEntry if it has none.
func lastOf(a *raft.AppendEntriesRequest) uint64 {
	if n := len(a.Entries); n > 0 {
		return a.Entries[n-1].Index
	}
	return a.PrevLogEntry
}
