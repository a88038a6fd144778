// Package rollback notices a node whose directory was replaced with an old copy, for example from a backup. Nothing in the copy shows that
// it is old, so the other nodes have to remember how far the node had progressed.
//
// Otherwise acknowledged writes could be lost. Suppose that nodes A and B have acknowledged a write, and C has not received it. B is
// restarted from a copy that was made before the write. Then A crashes. B and C elect a leader that does not have the write.
//
// A node's position is its applied index and its term. Both are on its disk, and neither ever goes back (docs/internals/consensus.md,
// rules 6 and 9).
//
//  1. Every second the leader exchanges positions with each member: each tells the other all positions that it knows. So every node knows
//     the position of every other node, with a delay of about two seconds at most.
//  2. If a node learns that it was once further ahead than it is now, it has lost data. It notes that in node.json and stops. The
//     next start recovers it, as after any other loss of data.
//  3. A node that has just started neither asks another node for its vote nor votes for that node until the two have exchanged
//     positions. In the example, C knows B's earlier position, and reports it to B before they vote.
//
// So a vote waits only for an exchange between the candidate and the voter. An old copy goes unnoticed if it is at least as recent as the
// position that the others remember, or if no node remembers a position: positions are kept in memory, and are lost when a node stops.
package rollback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
)

// ErrOldVersion is returned by Group.Exchange if the other node's version does not support positions.
var ErrOldVersion = errors.New("the node knows no positions")

// Group is the group that a Detector watches, on this node.
type Group interface {
	// State returns how far this node has progressed.
	State() State
	// Members returns the ids of the members.
	Members() []string
	// Exchange sends this node's positions to the node at addr, and returns that node's answer: what its Detector.Receive has
	// returned. The error is ErrOldVersion if that node's version does not support positions.
	Exchange(ctx context.Context, addr string, positions []byte) (answer []byte, err error)
	// Lost stops this node because it has lost data, and makes the next start recover it. storesCreated is the State.StoresCreated that
	// another node remembers.
	Lost(why string, storesCreated int64)
}

// State describes this node's progress.
type State struct {
	// Last is the last index of its log, and Applied the last one that its Machine has applied.
	Last, Applied uint64
	// Term is its current term.
	Term uint64
	// StoresCreated is when its stores were created, in ns since the epoch. With new stores, its position may legitimately be lower than
	// before.
	StoresCreated int64
	// Addr is its cluster address, or empty until a leader has confirmed the address.
	Addr string
}

// position records how far a node had progressed. The JSON is part of the protocol.
type position struct {
	ID            string `json:"id"`
	Applied       uint64 `json:"applied"`
	Term          uint64 `json:"term"`
	StoresCreated int64  `json:"made,omitempty"`
	Addr          string `json:"addr,omitempty"`
}

// Detector has the newest known position of each node, and notices when this node has fallen behind its own earlier position. Its methods
// may be called from any goroutine.
type Detector struct {
	// IgnoreLoss switches on a seeded bug, in builds with the tag seededbug: this node never notices that it has lost data.
	IgnoreLoss bool

	id    string // of this node
	group Group

	mu        sync.Mutex
	known     map[string]position
	exchanged map[string]bool // by node ID; see Exchanged
}

// New returns the Detector of the node with the given ID.
func New(id string, g Group) *Detector {
	return &Detector{id: id, group: g, known: map[string]position{}, exchanged: map[string]bool{}}
}

// Exchanged reports whether a node has sent its positions since this node started, or has turned out to be too old to support them.
func (d *Detector) Exchanged(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.exchanged[id]
}

// Remembers reports whether this node knows that the node with the given ID has applied the entry at index. Tests wait for this before they
// start the other node with an old copy of its directory.
func (d *Detector) Remembers(id string, index uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	known, ok := d.known[id]
	return ok && known.Applied >= index
}

// Exchange exchanges positions with a member. It returns false if the member does not answer, or if this node has lost data.
func (d *Detector) Exchange(ctx context.Context, id, addr string) bool {
	answer, err := d.group.Exchange(ctx, addr, d.encode())
	if errors.Is(err, ErrOldVersion) {
		d.markExchanged(id)
		return true
	}
	if err != nil {
		return false
	}
	intact, err := d.add(id, answer)
	return intact && err == nil
}

// Receive handles positions that another node has sent, and returns the answer. An error means that they cannot be read.
func (d *Detector) Receive(from string, positions []byte) (answer []byte, err error) {
	if _, err := d.add(from, positions); err != nil {
		return nil, err
	}
	return d.encode(), nil
}

// encode returns the JSON encoding of all members' positions that this node knows, including its own.
func (d *Detector) encode() []byte {
	own := d.group.State()
	members := d.group.Members()
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]position, 0, len(members)+1)
	for _, id := range members {
		if known, ok := d.known[id]; ok && id != d.id {
			list = append(list, known)
		}
	}
	list = append(list, position{ID: d.id, Applied: own.Applied, Term: own.Term, StoresCreated: own.StoresCreated, Addr: own.Addr})
	b, _ := json.Marshal(list) // cannot fail
	return b
}

// add adds the positions that another node has sent. If they show that this node has lost data, it stops the node and returns false.
func (d *Detector) add(from string, positions []byte) (intact bool, err error) {
	var others []position
	if err := json.Unmarshal(positions, &others); err != nil {
		return true, err
	}
	for _, p := range others {
		if p.ID != d.id {
			continue
		}
		if lost := d.lostSince(p); lost != "" {
			d.group.Lost(fmt.Sprintf("another node remembers that this node had %s: the directory is an old copy", lost), p.StoresCreated)
			return false, nil
		}
	}
	d.merge(others)
	d.markExchanged(from)
	return true, nil
}

// lostSince compares this node with an earlier position of its own. It returns what the node had then and does not have now, or
// an empty string.
func (d *Detector) lostSince(was position) string {
	now := d.group.State()
	elsewhere := was.Addr != "" && now.Addr != "" && was.Addr != now.Addr
	switch {
	case d.IgnoreLoss || was.StoresCreated < now.StoresCreated:
		return ""
	case was.StoresCreated > now.StoresCreated && elsewhere: // this node was replaced: keep its data, and let fencing stop it
		return ""
	case was.StoresCreated > now.StoresCreated:
		return "a log that was begun later than the one it has"
	case was.Applied > now.Last || was.Term > now.Term: // not now.Applied, which lags after a restart until the log has been replayed
		return fmt.Sprintf("entry %d and term %d, and it has entry %d and term %d", was.Applied, was.Term, now.Last, now.Term)
	}
	return ""
}

// merge adds positions from another node. If a node's position is already known, the one with the newer stores wins. For the same stores,
// the higher index and the higher term are kept.
func (d *Detector) merge(others []position) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range others {
		old := d.known[n.ID]
		switch {
		case n.StoresCreated > old.StoresCreated:
			d.known[n.ID] = n
		case n.StoresCreated == old.StoresCreated:
			n.Applied = max(n.Applied, old.Applied)
			n.Term = max(n.Term, old.Term)
			d.known[n.ID] = n
		}
	}
}

// markExchanged records that a node has sent its positions, or does not support them.
func (d *Detector) markExchanged(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.exchanged[id] = true
}
