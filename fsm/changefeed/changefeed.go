// Package changefeed defines the format of the change feed, which RAFT CHANGES reads.
//
// The feed of a group is a stream of bytes that each member derives from the entries as it applies them. All members produce the
// same bytes at the same offsets, even when they apply an entry again after a restart. So an offset is valid on every node, and a
// node can copy what it lacks from any other node. It follows that the bytes may change only with a feature level.
//
// The stream consists of records, and each record of one or more frames. docs/internals/formats/changes.md describes them.
package changefeed

import "github.com/redraftdb/redraft/fsm/clustermap"

// A Head describes the feed of a group after an entry. It is replicated state. Its JSON is sent between nodes.
type Head struct {
	On    bool   `json:"on"`
	Start uint64 `json:"start"` // the oldest offset that is kept
	End   uint64 `json:"end"`   // the offset of the next record
	Seed  uint64 `json:"seed"`  // seed of the hashes that order the keys of a Page
	// UsersAt is the index in group 0 of the last change to ACL users that the group knows of.
	UsersAt uint64 `json:"users_at"`
	// History identifies the feed up to End.
	History History `json:"history,omitempty"`
}

// A Sink stores the feed of a group on a node. The machine calls Append and Publish under its lock.
//
// A Sink that can fail also has the method TrySync() error, which is then called instead of Sync. An error makes the snapshot fail, so that
// the log is kept.
type Sink interface {
	// Append receives whole frames, which are valid during the call. It may receive the same frames again, and a snapshot may
	// leave a gap. segment is the offset at which the frames' segment begins. The feed is trimmed in whole segments, so that offset may
	// become Head.Start.
	Append(segment, offset uint64, frames []byte)
	// Publish is called when the head has changed, after an entry or a snapshot.
	Publish(Head)
	// Sync makes the frames durable. It is called before a snapshot is complete or the group is dropped, because after that, a
	// restart does not produce them again.
	Sync()
}

// A Move names an attempt to move slots.
type Move struct {
	Group   int    `json:"group"` // the group that the slots move from
	Attempt uint64 `json:"attempt"`
}

// A Position holds what a consumer needs to start at the end of a group's feed.
type Position struct {
	Head
	// Given is an attempt number. Each of the group's attempts to move slots, up to that number, has ended, or has given its slots away.
	Given uint64 `json:"given"`
	// Taken holds, for each source group, the last attempt whose slots this group may have taken.
	Taken []Move `json:"taken,omitempty"`
	// Serial is the highest Transaction.Serial that the group has agreed to. No transaction with a higher one has a record before End, and
	// none of those in which this group takes part has begun to run anywhere.
	Serial uint64 `json:"serial,omitempty"`
	// Map is the cluster map, if this is group 0.
	Map *clustermap.Map `json:"-"`
}

// A Place is a point in the order in which keys are copied: by database, and then as SCAN returns them.
type Place struct {
	DB     int
	Cursor uint64
}

// Before reports whether p comes before q.
func (p Place) Before(q Place) bool { return p.DB < q.DB || (p.DB == q.DB && p.Cursor < q.Cursor) }

// A Page is one portion of a copy of the existing keys. It holds the keys between two places, as they were at one offset in their group's
// feed.
type Page struct {
	Group  int
	Offset uint64
	Next   Place  // where the next page begins; after the last page, its DB is the number of databases
	Frames []byte // records of kind Copy, starting at offset 0
}

// A Chooser says whether a key belongs in a Page. If more is false, the page ends as soon as it can.
type Chooser func(key []byte) (wanted, more bool)

// A SizeChooser says whether a Page has room for a key, given the size of its frames in bytes. If not, the page ends before that
// key, and may be empty.
type SizeChooser func(key []byte, size int64) (fits bool)
