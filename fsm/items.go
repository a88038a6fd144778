package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/admission"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A SlotRefuser is a reply.Sink that can tell a refusal from every reply.
type SlotRefuser = machine.SlotRefuser

// CheckItem returns an error unless Apply can run an item and Check accepts it.
func (m *Machine) CheckItem(item []byte) error { return m.core().CheckItem(item) }

// Check checks the arguments of a command before it is proposed, with the function in command.Spec.Check.
func (m *Machine) Check(spec *command.Spec, args [][]byte) (problem string) {
	return m.core().Check(spec, args)
}

// HasFlag reports whether the command of an item has a flag, or the command of an item among its arguments.
func (m *Machine) HasFlag(item []byte, flag command.Flags) bool { return m.core().HasFlag(item, flag) }

// ConcernsAllGroups reports whether the command of an item has the flag AllGroups, or the command of an item among its arguments.
func (m *Machine) ConcernsAllGroups(item []byte) bool { return m.core().ConcernsAllGroups(item) }

// MayTravel reports whether a command may be an item with logitem.Header.Travels.
func MayTravel(spec *command.Spec) bool { return machine.MayTravel(spec) }

// Refusal returns the item that answers with the error of a command that needs space on the disks, if disks is set, or memory.
func Refusal(disks bool) []byte { return machine.Refusal(disks) }

// RefusalWith returns the item that answers with the error for full disks, or with an OOM error.
func RefusalWith(text string) []byte { return machine.RefusalWith(text) }

// NeedsLimit reports whether the leader should propose an item, or what AdmitShort makes of it, in the form that Limited returns.
func (m *Machine) NeedsLimit(item []byte) bool { return admission.NeedsLimit(m.core(), item) }

// AdmitShort returns the item to propose instead of the given one, which CheckItem has accepted, while the leader is out of memory or, if
// disks is set, out of disk space.
func (m *Machine) AdmitShort(item []byte, disks bool) []byte {
	return admission.AdmitShort(m.core(), item, disks)
}

// NeedsSpace reports whether an item may make the data larger.
func (m *Machine) NeedsSpace(item []byte) bool { return admission.NeedsSpace(m.core(), item) }

// Limited wraps an item, so that its commands get OOM if they would make the data larger than limit bytes, as Used counts them.
func Limited(item []byte, limit int64, refusal string) []byte {
	return headroom.Limited(item, limit, 0, refusal)
}

// LimitedWithTokens is Limited with a second limit: a new token of RAFT ONCE gets OOM if TokenBytes exceeds tokenLimit.
func LimitedWithTokens(item []byte, limit, tokenLimit int64, refusal string) []byte {
	return headroom.Limited(item, limit, tokenLimit, refusal)
}

// ParseInt reads a 64-bit integer as commands take it: an optional minus sign and digits without a leading zero.
func ParseInt(b []byte) (int64, bool) { return number.ParseInt(b) }
