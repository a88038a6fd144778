package headroom

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// The leader compares the memory with maxmemory before it admits a write. That is not enough for a command that stores a large value, so
// Apply checks such a command against Growth.Share:
//
//   - If keys may be evicted, the value must fit once they are all gone. Otherwise the leader would evict them all, and in vain. A command
//     with the flag Amplifies asks before it stores anything (FitsShare). Any other one is weighed afterwards, and undone (weight.go).
//   - If not, the data must not be full when the item begins. So only one command passes the limit, as in Redis, however many the leader
//     has admitted at once.

// LargeValue is the size in bytes from which a value must fit into the share. A smaller one is left to the leader, like any short write.
// It evicts little, and programs for Redis expect that one such write may pass the limit.
const LargeValue = 256 << 10

// shareUse is how an item uses Growth.Share. Sizes are in bytes.
type shareUse struct {
	wasFull bool // see Growth.WasFull

	// Of the current command.
	added    int64  // what it has asked for
	spare    int64  // the result of Growth.Spare when it began
	adjusted bool   // spare takes the command's keys into account
	refusal  string // the error, if FitsShare has returned false
}

// Evicts reports whether the leader evicts keys when the data reaches maxmemory.
func Evicts(st *state.State) bool {
	return st.Settings.Data.Eviction.Policy != eviction.NoEviction && !st.Settings.Data.ImportMode
}

// WasFull reports whether the data exceeded the share when the item began, while no key may be evicted.
func (g *Growth) WasFull() bool { return g.share.wasFull }

// ReliesOnEvictions reports whether the item has a share, which the leader enforces by evicting keys.
func (g *Growth) ReliesOnEvictions(st *state.State) bool {
	return g.Share != 0 && g.Limit != 0 && Evicts(st)
}

// AllowedOverdraft returns how many bytes commands may copy beyond the share before they must wait for evictions.
func (g *Growth) AllowedOverdraft() int64 { return max(1<<20, g.Share/16) }

// IsOvertaken reports whether too much has been copied beyond the share since the leader admitted the item.
func (g *Growth) IsOvertaken(st *state.State) bool {
	return g.ReliesOnEvictions(st) && st.Overdraft-g.Overdraft >= g.AllowedOverdraft()
}

// Spare returns how many bytes the share would have left if all keys with a TTL were evicted. The result may be negative. It is
// UnlimitedRoom unless the policy evicts only such keys. No handler may be in the middle of a change.
func (g *Growth) Spare(st *state.State) int64 {
	if !g.ReliesOnEvictions(st) || !st.Settings.Data.Eviction.Policy.Volatile() {
		return UnlimitedRoom
	}
	return g.Share - st.DataBytes() + st.PassingBytes() + st.ExpiringBytes()
}

// Overdraws reports whether added bytes would cause evictions in vain, given a result of Spare. Without keys to evict that cannot happen,
// and the leader behaves as under noeviction.
func Overdraws(st *state.State, added, spare int64) bool {
	return added >= LargeValue && added > spare && st.ExpiringBytes() > 0
}

// FitsShare reports whether maxmemory lets the command in ctx add bytes to a value of oldSize bytes.
func (g *Growth) FitsShare(ctx *call.Context, st *state.State, oldSize, bytes int64) bool {
	if g.Share == 0 || g.Limit == 0 || !ctx.Spec.Is(command.DenyOOM) {
		return true
	}
	s := &g.share
	if !Evicts(st) {
		if s.wasFull && !ctx.Scripted { // a script is refused at its first write, or not at all
			s.refusal = ErrOOM
		}
		return s.refusal == ""
	}
	s.added += bytes
	if s.added >= LargeValue && s.spare != UnlimitedRoom && !s.adjusted {
		s.adjustSpare(ctx, oldSize > 0)
	}
	size := max(s.added, oldSize+bytes)
	if size > max(g.Share, LargeValue) || Overdraws(st, s.added, s.spare) {
		s.refusal = ErrNeverFits(size)
		return false
	}
	return true
}

// adjustSpare accounts for the keys that the command writes. A value that it overwrites makes room even without a TTL. A value that it
// extends makes none even with a TTL. extends is set if the command asks only for the difference to the old size.
func (s *shareUse) adjustSpare(ctx *call.Context, extends bool) {
	s.adjusted = true
	eachWritten(ctx.DB, ctx.Spec, ctx.Args, func(ref keyspace.Ref, overwritten bool) {
		switch stays, expires := extends || !overwritten, ref.Deadline() != 0; {
		case stays && expires:
			s.spare -= ctx.DB.Size(ref)
		case !stays && !expires:
			s.spare += ctx.DB.Size(ref)
		}
	})
}

// ErrNeverFits returns the error for a value that evictions cannot make room for.
func ErrNeverFits(size int64) string {
	return fmt.Sprintf("%s Reason: a value of %d bytes would not fit, even after evicting keys", ErrOOM, size)
}
