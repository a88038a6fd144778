package branch

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"sort"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// authorFile is the name of the file that records the author of commands that are no longer in the log.
const authorFile = "author"

// author is the process that has proposed the commands of a term. The zero value means that it is unknown.
type author struct{ term, incarnation uint64 }

func (a author) isKnown() bool { return a.incarnation != 0 }

// mark identifies a command. Its index is 0 if only the author is known.
type mark struct {
	index uint64
	author
}

// markSize is the number of bytes that mark.append appends.
const markSize = 3*8 + entry.ChecksumSize

// append appends the encoded mark to dst. The encoding includes a checksum, because a damaged mark would stop a node.
func (m mark) append(dst []byte) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint64(dst, m.index)
	dst = binary.BigEndian.AppendUint64(dst, m.term)
	dst = binary.BigEndian.AppendUint64(dst, m.incarnation)
	return binary.BigEndian.AppendUint32(dst, entry.Checksum(dst[start:]))
}

// decodeMark returns the mark at the end of b, or the zero mark if there is no valid one.
func decodeMark(b []byte) mark {
	if len(b) < markSize {
		return mark{}
	}
	b = b[len(b)-markSize:]
	if entry.Checksum(b[:3*8]) != binary.BigEndian.Uint32(b[3*8:]) {
		return mark{}
	}
	return mark{
		index:  binary.BigEndian.Uint64(b),
		author: author{term: binary.BigEndian.Uint64(b[8:]), incarnation: binary.BigEndian.Uint64(b[16:])},
	}
}

// authorOf returns the author of a command.
func authorOf(command *raft.Log) author {
	head, _, err := entry.Decode(command.Data, nil)
	if err != nil {
		return author{}
	}
	return author{term: command.Term, incarnation: head.Incarnation}
}

// read returns an entry of the log, or nil if it is missing or damaged.
func (g *Guard) read(index uint64) *raft.Log {
	e := new(raft.Log)
	if err := g.options.Log.ReadCommitted(index, e); err != nil {
		return nil
	}
	return e
}

// has reports whether the log has an entry with p's index and term.
func (g *Guard) has(p position) bool {
	e := g.read(p.index)
	return e != nil && e.Term == p.term
}

// lookBack is the maximum number of entries that lastCommand reads. Raft rarely writes several of its own entries in a row, but nothing
// limits their number.
const lookBack = 16

// lastCommand returns the mark of the last command at or before index. If the log has no such command within lookBack entries, the mark has
// only the author from authorFile.
func (g *Guard) lastCommand(index uint64) mark {
	for at := index; at > 0 && index-at < lookBack; at-- {
		e := g.read(at)
		if e == nil {
			break
		}
		if e.Type == raft.LogCommand {
			return mark{index: at, author: authorOf(e)}
		}
	}
	return mark{author: *g.kept.Load()}
}

// findAuthor returns the author of a term according to this node's log, or to authorFile.
func (g *Guard) findAuthor(term uint64) author {
	if kept := *g.kept.Load(); kept.term == term {
		return kept
	}
	first := g.options.Log.Compacted() + 1
	last := g.options.Log.Durable()
	if last < first {
		return author{}
	}
	earlier := sort.Search(int(last-first+1), func(i int) bool {
		e := g.read(first + uint64(i))
		return e != nil && e.Term >= term
	})
	for index := first + uint64(earlier); index <= last; index++ {
		e := g.read(index)
		if e == nil || e.Term != term {
			break
		}
		if e.Type == raft.LogCommand {
			return authorOf(e)
		}
	}
	return author{}
}

// load reads authorFile. If it is missing or damaged, the author is unknown.
func (g *Guard) load() {
	content, _ := os.ReadFile(filepath.Join(g.options.Dir, authorFile))
	g.kept.Store(new(decodeMark(content).author))
}

// keep writes an author to authorFile. An error is ignored, because a full disk must not prevent a compaction.
func (g *Guard) keep(a author) {
	g.keeping.Lock()
	defer g.keeping.Unlock()
	if !a.isKnown() || a == *g.kept.Load() {
		return
	}
	g.kept.Store(&a)
	_ = g.options.Disk.WriteFile(filepath.Join(g.options.Dir, authorFile), mark{author: a}.append(nil))
}
