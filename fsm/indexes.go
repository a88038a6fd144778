package fsm

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/reply"
)

// This file connects the search indexes to the machine. Package catalog has the rules.

// The auxiliary fields of a snapshot for catalog.Catalog.Encode, and for each piece of SaveContents.
const (
	auxIndexes      = "redraft-indexes"
	auxIndexContent = "redraft-index-content"
)

const (
	nameBuildIndexes = "redraft-build-indexes"
	nameDropIndexes  = "redraft-drop-indexes"
)

func indexCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameBuildIndexes, Usage: "[skipped-index [skipped-index ...]]", Group: "server", Level: call.LevelModules,
			Summary: "Index some of the keys that search indexes lack",
			Flags:   command.Write | command.Internal | command.Amplifies, Handler: handler(buildIndexesCommand)},
		{Name: nameDropIndexes, Group: "server", Level: call.LevelModules, Summary: "Delete all search indexes",
			Flags: command.Write | command.Internal | command.AllGroups, Handler: handler(dropIndexesCommand)},
	}
}

// BuildsIndexes reports whether a search index is incomplete. The leader must then propose BuildIndexes. It does not lock the machine.
func (m *Machine) BuildsIndexes() bool { return m.building.Load() }

// BuildIndexes returns the item that indexes existing keys for about 2 ms. It answers OK, or OOM if a key does not fit (Limited).
func BuildIndexes() []byte { return item(nameBuildIndexes) }

// errStalled is followed by the quoted name of an index.
const errStalled = errOOM + " Reason: the index "

// BuildOtherIndexes is BuildIndexes without the indexes that have stalled. stalls are the errors of earlier steps. The item answers null if
// only those indexes are incomplete. No index stalls below LevelProduction, so earlier versions can apply the item.
func BuildOtherIndexes(stalls []string) []byte {
	words := []string{nameBuildIndexes}
	for _, text := range stalls {
		var name string
		_, err := fmt.Sscanf(strings.TrimPrefix(text, errStalled), "%q", &name)
		if err == nil {
			words = append(words, name)
		}
	}
	return item(words...)
}

func buildIndexesCommand(ctx *commandContext) {
	var skip []string
	for _, name := range ctx.Args[1:] {
		skip = append(skip, string(name))
	}
	if len(skip) > 0 && len(ctx.state.indexes.Incomplete(skip)) == 0 {
		ctx.Out.Null()
		return
	}
	stall := ctx.advanceIndexes(ctx.machine.indexRoom(), skip...)
	if stall != nil {
		ctx.Out.Error(fmt.Sprintf("%s%q has no room for the key %.1000q", errStalled, stall.Index, stall.Key))
		return
	}
	ctx.Out.Status("OK")
}

// DropIndexes returns the item that deletes all search indexes. It ends a flush of a spread cluster, and answers OK.
func DropIndexes() []byte { return item(nameDropIndexes) }

func dropIndexesCommand(ctx *commandContext) {
	ctx.state.dropIndexes()
	ctx.Out.Status("OK")
}

func (st *state) dropIndexes() {
	if len(st.indexes.All()) > 0 {
		st.indexes.DropAll()
		st.sharedChanged()
	}
}

// HasIndexes reports whether there are search indexes. It waits for the read lock.
func (m *Machine) HasIndexes() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.state.indexes.All()) > 0
}

// loadIndexes fills the indexes of a snapshot, after its keys have been read.
func (st *state) loadIndexes() error {
	err := st.indexes.LoadContents(st.Databases[0], st.indexContents)
	st.indexContents = nil
	if err != nil {
		return fmt.Errorf("reading a snapshot: %w", err)
	}
	return nil
}

// indexLimits returns the limits of the feature level, for indexes that may grow by room bytes.
func (st *state) indexLimits(room int64) catalog.Limits {
	if st.Level < call.LevelProduction {
		return catalog.Limits{Room: unlimitedRoom}
	}
	return catalog.Limits{Room: room, CountsOverhead: true}
}

// indexRoom returns by how many bytes the running item may let the indexes grow. It may be negative. The limit also holds for a move or a
// migration, whose commands must not be refused: a key that does not fit is stored, and only makes the index incomplete.
func (m *Machine) indexRoom() int64 { return m.indexing.room(m.state) - m.growth.upload }

// roomWithoutLimit is by how many bytes the indexes may grow where no limit of the leader applies: when keys and fields expire, and when an
// index is defined. A key that needs more is left to BuildIndexes.
const roomWithoutLimit = 4 << 20

// updateIndexes indexes the keys that have changed, and returns its work.
func (st *state) updateIndexes(room int64) int64 {
	return st.indexes.Update(st.Databases[0], st.indexLimits(room))
}

// updateIndexes indexes the keys that the command has changed.
func (ctx *commandContext) updateIndexes() {
	const slack = 1 << 20 // bytes; a small error in the estimate of affordIndexing must not make an index incomplete
	ctx.Overspend(ctx.state.updateIndexes(ctx.machine.indexRoom() + slack))
}

// advanceIndexes indexes the keys that have changed, and then takes a step in building the incomplete indexes that skip does not name. It
// returns nil unless that step meets a key that needs more than room bytes.
func (ctx *commandContext) advanceIndexes(room int64, skip ...string) *catalog.Stall {
	st := ctx.state
	if len(st.indexes.All()) == 0 {
		return nil
	}
	ctx.updateIndexes()
	work, stall := st.indexes.Build(st.Databases[0], st.indexLimits(room), skip...)
	ctx.Overspend(work)
	return stall
}

// beginBuilding takes the first step of a build. The item may have no limit.
func (ctx *commandContext) beginBuilding() {
	ctx.advanceIndexes(min(roomWithoutLimit, ctx.machine.indexRoom()))
}

// affordIndexing stops a write if updating the indexes would probably pass the limit of work or memory.
func (ctx *commandContext) affordIndexing() {
	if !ctx.Writing || !ctx.Spec.IsWrite() || ctx.Spec.Is(command.Internal) {
		return
	}
	if ctx.DBNumber == 0 {
		search.AffordWork(&ctx.Context)
	}
	if search.WritesDocuments(ctx.Spec) {
		search.AffordMemory(&ctx.Context, ctx.machine.growth.room(ctx.state))
	}
}

// deletionsPerEntry lowers a limit on the keys that an entry deletes by itself, if these must also be removed from indexes.
func (st *state) deletionsPerEntry(limit int) int {
	if len(st.indexes.All()) > 0 {
		return limit / 10
	}
	return limit
}

// IndexHooks are what the server needs to know about a command on a search index.
type IndexHooks = call.IndexHooks

// IndexHooksOf returns the hooks of a command, or nil if it names no search index. Its items need logitem.Header.User.
func IndexHooksOf(spec *command.Spec) *IndexHooks {
	h, _ := spec.Hooks.(*IndexHooks)
	return h
}

// IsIndexBusy reports whether an error says that a command on a search index has had no effect, and may succeed a moment later.
func IsIndexBusy(text string) bool { return text == search.ErrBuilding || text == search.ErrChanging }

// Merge writes the reply to a command with command.JoinByCommand. parts are the strings with which the groups have answered it as a
// Partial call: at least one, and together they cover each slot once. Merge takes no lock.
func (m *Machine) Merge(spec *command.Spec, args, parts [][]byte, out reply.Sink) {
	work := m.parameters.Load().commandWork
	for _, part := range parts {
		work += viewWorkPerByte * int64(len(part))
	}
	IndexHooksOf(spec).Merge(args, parts, out, work)
}

var _ search.Host = host{}

// Indexes implements search.Host.
func (h host) Indexes() *catalog.Catalog { return &h.ctx.state.indexes }

// IndexesRedefined implements search.Host. An index over a few keys is complete before the next command.
func (h host) IndexesRedefined() {
	h.ctx.state.sharedChanged()
	h.ctx.beginBuilding()
}

// UpdateIndexes implements search.Host.
func (h host) UpdateIndexes() { h.ctx.updateIndexes() }

// Ownership implements search.Host.
func (h host) Ownership() *Ownership { return h.ctx.state.ownership }

// IsPart implements search.Host.
func (h host) IsPart() bool { return h.ctx.partial }

// AllowsPrefixes implements search.Host. An item that names no user comes from a node or from another server.
func (h host) AllowsPrefixes(prefixes []string, use command.KeyFlags) bool {
	ctx := h.ctx
	u := ctx.state.users.Named(ctx.user)
	if u == nil || ctx.state.Foreign {
		return ctx.user == "" || ctx.state.Foreign
	}
	left := acl.Budget(ctx.Budget)
	allowed := u.AllowsPrefixes(ctx.Spec, ctx.Args, prefixes, use, &left)
	ctx.Spend(ctx.Budget - int64(left))
	return allowed
}
