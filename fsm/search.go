package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// BuildIndexes returns the item that spends about 2 ms adding existing keys to incomplete search indexes.
func BuildIndexes() []byte { return search.BuildIndexes() }

// BuildOtherIndexes is like BuildIndexes, but skips the indexes that have run out of memory. stalls are the error replies to earlier items,
// which name those indexes.
func BuildOtherIndexes(stalls []string) []byte { return search.BuildOtherIndexes(stalls) }

// DropIndexes returns the item that deletes all search indexes.
func DropIndexes() []byte { return search.DropIndexes() }

// BuildsIndexes reports whether a search index is incomplete. The leader must then propose BuildIndexes.
func (m *Machine) BuildsIndexes() bool { return search.Of(m.core()).Building() }

// TemporaryIndexes are the search indexes of a machine that were created with TEMPORARY.
type TemporaryIndexes = search.TemporaryIndexes

// TemporaryIndexes returns the temporary search indexes.
func (m *Machine) TemporaryIndexes() TemporaryIndexes { return search.Of(m.core()).Temporary() }

// ExpireIndexes returns the item that lets the temporary indexes expire whose deadline is not after cutoff, in ms since the epoch. It also
// deletes some keys of expired indexes. Its reply is an item to propose in group 0, or else the number of keys that it has deleted.
func ExpireIndexes(cutoff int64) []byte { return search.ExpireIndexes(cutoff) }

// HasIndexes reports whether there are search indexes or dictionaries.
func (m *Machine) HasIndexes() bool { return search.Of(m.core()).Exist() }

// IndexHooks are what the server needs to know about a command on a search index.
type IndexHooks = call.IndexHooks

// IndexHooksOf returns the hooks of a command, or nil if it names no search index.
func IndexHooksOf(spec *command.Spec) *IndexHooks { return search.HooksOf(spec) }

// IsIndexBusy reports whether an error reply says that a command on a search index has had no effect, and may succeed a moment later.
func IsIndexBusy(problem string) bool { return search.IsBusy(problem) }

// Merge writes the reply to a command with command.JoinByCommand, such as FT.SEARCH, in a sharded cluster. parts are the partial results of
// the groups, and must cover each slot exactly once. They must be those of the last round; see IndexHooks.NextRound.
func (m *Machine) Merge(spec *command.Spec, args, parts [][]byte, out reply.Sink) {
	search.Merge(m.core(), spec, args, parts, out)
}

// A ForeignIndex is the definition of a search index of another server or cluster.
type ForeignIndex = foreign.Index

// NewForeignIndex returns the index that FT.CREATE would create from a name and its other arguments. If FT.CREATE would reject them, the
// index's Problem says why.
func NewForeignIndex(name string, args, aliases []string) ForeignIndex {
	return foreign.New(name, args, aliases)
}

// An IndexCollector finds the search indexes in an RDB file of Redis or redraft.
type IndexCollector = search.IndexCollector

// CollectIndexes makes rd read the search indexes of Redis. The caller must pass all auxiliary fields to the collector's ReadAux.
func CollectIndexes(rd *snapshot.Reader) *IndexCollector { return search.CollectIndexes(rd) }
