package branch

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Log is the part of storage.Log that a Guard reads.
type Log interface {
	// ReadCommitted returns an error for a damaged entry, and does not stop the node.
	ReadCommitted(index uint64, e *raft.Log) error
	// Compacted returns the last index that was removed from the front, and Durable returns the last index that is on disk.
	Compacted() uint64
	Durable() uint64
}

// Options are what a Guard needs. All of them are required, except for Disk.
type Options struct {
	// Dir is the directory of the group's stores.
	Dir  string
	Disk fileutil.Disk
	Log  Log
	// Snapshot returns the index and term of the last entry in the newest snapshot, or zeros if there is no snapshot.
	Snapshot func() (index, term uint64)
	// CommitIndex and Term return Raft's commit index and current term.
	CommitIndex, Term func() uint64
	// Stop is called with the reason when the leader's log has branched off. It has to stop the node.
	Stop func(why error)
}

// Guard applies the rules of the package to one group. Its methods may be called from any goroutine.
type Guard struct {
	options Options

	// These cache earlier results, to avoid reads of the log.
	matched atomic.Pointer[position] // the last entry that has passed rule 1
	agreed  atomic.Pointer[author]   // the last author that has passed rule 2

	keeping sync.Mutex             // held while authorFile is written
	kept    atomic.Pointer[author] // the content of authorFile

	failure atomic.Pointer[error] // the argument of Options.Stop
}

// position names an entry of the log.
type position struct{ index, term uint64 }

// New returns a Guard.
func New(o Options) *Guard {
	g := &Guard{options: o}
	g.agreed.Store(&author{})
	g.matched.Store(&position{})
	g.load()
	return g
}

// AddMark adds a mark to a message. The mark identifies the last command before the message's entries. It is stored in the field Leader,
// which Raft does not read if the header has an address. So nodes of earlier versions ignore the mark.
func (g *Guard) AddMark(message *raft.AppendEntriesRequest) {
	m := g.lastCommand(message.PrevLogEntry)
	if m.isKnown() && g.options.Term() == message.Term { // in a later term, the log may have been replaced
		message.Leader = m.append(slices.Clone(message.Addr))
	}
}

// Compacting saves the author of the last command at or before index. It must be called before the entries up to index are removed from the
// log.
func (g *Guard) Compacting(index uint64) { g.keep(g.lastCommand(index).author) }

// CheckBranch returns an error if a message must be kept from Raft, because the sender's log has branched off. In that case it calls
// Options.Stop, and rejects all later messages too. It lets a message from an earlier term through, because Raft rejects it anyway.
func (g *Guard) CheckBranch(message *raft.AppendEntriesRequest) error {
	if failure := g.failure.Load(); failure != nil {
		return *failure
	}
	err := g.checkCommitted(message)
	if err == nil {
		err = g.checkAuthors(message)
	}
	if err == nil {
		err = g.checkMark(message)
	}
	// Read the term after the checks. Otherwise a later leader could commit entries in between, and the sender would be blamed for not having
	// them.
	if err == nil || message.Term < g.options.Term() {
		return nil
	}
	g.failure.Store(new(err))
	g.options.Stop(err)
	return err
}

// checkCommitted applies rule 1. It compares only one entry, because two logs that agree on it agree on the terms of all earlier ones.
func (g *Guard) checkCommitted(message *raft.AppendEntriesRequest) error {
	committed := min(g.options.CommitIndex(), g.options.Log.Durable())
	snapshotIndex, snapshotTerm := g.options.Snapshot()
	theirs := lastUpTo(message, max(committed, snapshotIndex))
	var agrees bool
	switch {
	case theirs == position{} || theirs == *g.matched.Load():
		return nil
	case theirs.index < snapshotIndex: // the log is no help: while a snapshot is installed, it may have entries that were never committed
		agrees = theirs.term <= snapshotTerm
	case theirs.index == snapshotIndex:
		agrees = theirs.term == snapshotTerm
	default:
		own := g.read(theirs.index)
		agrees = own == nil || own.Term == theirs.term
	}
	if !agrees {
		return fmt.Errorf("the leader has entry %d from term %d, and this node has committed another one", theirs.index, theirs.term)
	}
	g.matched.Store(new(theirs))
	return nil
}

// lastUpTo returns the last entry that the message mentions at or before index. It returns the zero position if there is none.
func lastUpTo(message *raft.AppendEntriesRequest, index uint64) position {
	if message.PrevLogEntry > index {
		return position{}
	}
	last := position{index: message.PrevLogEntry, term: message.PrevLogTerm}
	for _, e := range message.Entries {
		if e.Index <= index {
			last = position{index: e.Index, term: e.Term}
		}
	}
	return last
}

// checkAuthors applies rule 2 to the mark of a message, and to the commands at indexes that this node has already.
func (g *Guard) checkAuthors(message *raft.AppendEntriesRequest) error {
	if err := g.checkAuthor(decodeMark(message.Leader).author); err != nil {
		return err
	}
	snapshotIndex, _ := g.options.Snapshot()
	last := max(snapshotIndex, g.options.Log.Durable())
	var checkedTerm uint64
	for _, e := range message.Entries {
		if e.Index > last || e.Type != raft.LogCommand || e.Term == checkedTerm {
			continue
		}
		checkedTerm = e.Term
		if err := g.checkAuthor(authorOf(e)); err != nil {
			return err
		}
	}
	return nil
}

// checkAuthor compares the leader's author of a term with this node's.
func (g *Guard) checkAuthor(theirs author) error {
	if !theirs.isKnown() || theirs == *g.agreed.Load() {
		return nil
	}
	own := g.findAuthor(theirs.term)
	_, snapshotTerm := g.options.Snapshot()
	switch {
	case own == theirs:
		g.agreed.Store(new(theirs))
	case own.isKnown():
		return fmt.Errorf("the leader's entries of term %d come from another process than this node's", theirs.term)
	case theirs.term == snapshotTerm: // the leader has just sent this snapshot
		g.keep(theirs)
	}
	return nil
}

// checkMark applies rule 3.
func (g *Guard) checkMark(message *raft.AppendEntriesRequest) error {
	theirs := decodeMark(message.Leader)
	previous := position{index: message.PrevLogEntry, term: message.PrevLogTerm}
	if theirs.index == 0 || !g.has(previous) {
		return nil
	}
	own := g.lastCommand(previous.index)
	if own.index == 0 || own == theirs || !g.has(previous) { // Raft may have replaced entries meanwhile
		return nil
	}
	return fmt.Errorf("the leader has other commands up to entry %d than this node", previous.index)
}

//lint:file-ignore SA1019 The mark travels in the field Leader precisely because Raft no longer reads it.
