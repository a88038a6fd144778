package source

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// This file builds the items of a migration, and cmd_source.go applies them. A step is an item that the leader proposes to advance the
// migration. It takes effect only if the migration is at the SourcePosition from which the step was built.

// FollowSource returns the item that makes the server at host:port the source. The item answers with an error if the cluster holds keys,
// unless that server is the source already. In that case a stopped migration begins again with a full sync.
func FollowSource(addr string) []byte { return machine.Item(nameFollow, addr) }

// LeaveSource returns the item that ends a migration, if there is one. The item deletes the data if a snapshot is only partly loaded, and
// answers OK.
func LeaveSource() []byte { return machine.Item(nameUnfollow) }

// CutOver returns the item that ends a migration if the source's stream with this id has been applied up to offset, and not further.
// In that case the item answers OK, even if it is retried. Otherwise it answers with an error.
func CutOver(id string, offset int64) []byte {
	return machine.Item(nameCutOver, id, decimalText(offset))
}

// Load returns the step that deletes all keys and functions, because a snapshot of size totalBytes follows. The position becomes offset 0
// of newGeneration, which must not have been used before.
func (p SourcePosition) Load(newGeneration uint64, totalBytes int64) []byte {
	return machine.Item(p.words(nameSourceLoad, strconv.FormatUint(newGeneration, 10), decimalText(totalBytes))...)
}

// Apply returns the step that runs items returned by Translate. The items are the source's commands from p.Offset to endOffset. db is the
// database that is selected at endOffset. If an item fails, the migration stops.
func (p SourcePosition) Apply(endOffset int64, db int, items [][]byte) []byte {
	args := make([][]byte, 0, firstSourceItem+len(items))
	for _, word := range p.words(nameSourceApply, decimalText(endOffset), strconv.Itoa(db)) {
		args = append(args, []byte(word))
	}
	args = append(args, items...)
	return logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args)
}

// Stream returns the step that marks the data as complete, and continues with the stream target.ID at target.Offset. It also copies
// DB, Skipped and Generation from target. target.Generation must not have been used before.
func (p SourcePosition) Stream(target Source) []byte {
	next := strconv.FormatUint(target.Generation, 10)
	return machine.Item(p.words(nameSourceStream, next, decimalText(target.Offset), strconv.Itoa(target.DB), decimalText(target.Skipped),
		target.ID)...)
}

// Stop returns the step that stops the migration. The reason must not be empty.
func (p SourcePosition) Stop(reason string) []byte {
	return machine.Item(p.words(nameSourceStop, reason)...)
}

func (p SourcePosition) words(name string, rest ...string) []string {
	return append([]string{name, strconv.FormatUint(p.Generation, 10), decimalText(p.Offset)}, rest...)
}

func decimalText(n int64) string { return strconv.FormatInt(n, 10) }

// LoadedKey returns the item, for SourcePosition.Apply, that adds a key of a snapshot. payload has the format of DUMP. deadline is in ms
// since the epoch, idle in seconds, and freq is the LFU counter. Each of these three is negative if the snapshot does not have it.
func LoadedKey(db int, key, payload []byte, deadline, idle int64, freq int) []byte {
	at := int64(0)
	if deadline >= 0 {
		at = max(deadline, 1)
	}
	args := [][]byte{[]byte("RESTORE"), key, call.Decimal(at), payload, []byte("ABSTTL")}
	if idle >= 0 {
		args = append(args, []byte("IDLETIME"), call.Decimal(idle))
	} else if freq >= 0 {
		args = append(args, []byte("FREQ"), call.Decimal(freq))
	}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), db, args)
}

// LoadedLibrary returns the item, for SourcePosition.Apply, that adds a function library of a snapshot.
func LoadedLibrary(source []byte) []byte { return machine.Item("FUNCTION", "LOAD", string(source)) }

// LoadedScript returns the item, for SourcePosition.Apply, that adds a script of a snapshot to the cache.
func LoadedScript(source []byte) []byte { return machine.Item("SCRIPT", "LOAD", string(source)) }
