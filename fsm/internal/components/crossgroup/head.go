package crossgroup

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A Head says how the commands of a part relate to the other parts of their transaction.
type Head struct {
	ID     ID
	Groups []int  // all participants, in ascending order
	Grace  int64  // how long the parts may take to reach their logs because of their size, in ms
	Steps  []Step // for the commands that have keys in other groups too, in order
	RESP3  bool   // the client's protocol, for the replies that a token keeps
	Pops   bool   // the only command is a blocking pop (pops.go)
	Once   Once
	Ticket logitem.Ticket // set if the part is relayed, or pops (ticket.go)

	// The remaining fields need call.LevelDefaults.

	Bundle     bool       // the commands are those of a pipeline (bundle.go)
	Publishes  bool       // with Bundle: the part of group 0 has PUBLISH
	Slots      *slots.Set // if not nil, the only command uses all keys, and the group must own exactly these slots (allkeys.go)
	Rehearsed  bool       // the groups first find out whether a limit would stop the transaction (rehearsal.go)
	Mark       uint64     // if not 0, the transaction subscribes (subscribe.go). It is like logitem.Arrival.Mark
	GetsEvents bool       // with Mark: the subscription may get keyspace events
	Order      *Order     // if not nil, the part may publish, and so may others (publish.go)
}

// The bits of the number that says what kind of part a head describes.
const (
	kindPops = 1 << iota
	kindBundle
	kindPublishes
	kindAllKeys
	kindRehearsed
	kindMarked
	kindOrdered
	knownKinds = 1<<iota - 1
)

func (h *Head) kind() int64 {
	return kindPops*numberOf(h.Pops) | kindBundle*numberOf(h.Bundle) | kindPublishes*numberOf(h.Publishes) | kindAllKeys*numberOf(h.Slots != nil) |
		kindRehearsed*numberOf(h.Rehearsed) | kindMarked*numberOf(h.Mark != 0) | kindOrdered*numberOf(h.Order != nil)
}

// Once is what a part needs to know about the RAFT ONCE token of its transaction.
type Once struct {
	Token []byte // empty if there is none
	Home  int    // the group that keeps the token
	// Single is set if the client has sent one command, and not MULTI. Some errors of such a command leave the token unused.
	Single bool
	// Layout is kept with the replies of the parts, and tells a node how to join them. Only the home group gets it.
	Layout []byte
}

// A Step describes a command that has keys in several groups.
type Step struct {
	Command int // its index among the commands of the part
	Kind    StepKind
	Groups  []int // the groups of its keys. A Borrowed command runs in the first one
	// Keys describes this group's keys. For a Claimed command it has the position of each among the keys of the whole command, and with
	// Head.Order for a Split command too. For a Borrowed command it has their indexes among the arguments.
	Keys []int
}

// A StepKind says how the groups share a command.
type StepKind uint8

// The kinds of steps. Their numbers are part of the format.
const (
	Split    StepKind = 1 // each group runs the command with only its own keys
	Claimed  StepKind = 2 // like Split, but one group's keys may decide the reply (claim.go)
	Borrowed StepKind = 3 // each group gets the whole command, and one of them runs it on copies of the keys (borrow.go)
)

// Elsewhere is the status with which a group answers a command whose reply comes from another group.
const Elsewhere = "ELSEWHERE"

// Append appends the encoding of the head to dst. docs/internals/formats/cross-group.md describes it.
func (h *Head) Append(dst []byte) []byte {
	dst = appendInts(h.ID.Append(dst), h.Groups)
	dst = appendNumbers(dst, h.Grace, numberOf(h.RESP3), h.kind(), int64(len(h.Steps)))
	for i := range h.Steps {
		s := &h.Steps[i]
		dst = appendNumbers(dst, int64(s.Command), int64(s.Kind))
		dst = appendInts(appendInts(dst, s.Groups), s.Keys)
	}
	if h.Slots != nil {
		dst = wire.AppendBytes(dst, h.Slots.String())
	}
	if h.Mark != 0 {
		dst = appendNumbers(binary.LittleEndian.AppendUint64(dst, h.Mark), numberOf(h.GetsEvents))
	}
	if h.Order != nil {
		dst = h.Order.append(dst)
	}
	dst = wire.AppendBytes(dst, h.Once.Token)
	if len(h.Once.Token) > 0 {
		dst = appendNumbers(dst, int64(h.Once.Home), numberOf(h.Once.Single))
		dst = wire.AppendBytes(dst, h.Once.Layout)
	}
	if h.Ticket.IsSet() {
		dst = h.Ticket.Append(dst)
	}
	return dst
}

// ReadHead reads what Head.Append has written. The result refers to b.
func ReadHead(b []byte) (h Head, err error) {
	r := wire.NewReader(b)
	h.ID = agreement.ReadID(&r)
	h.Groups = readInts(&r)
	h.Grace = min(readInt(&r), agreement.MaxGrace)
	h.RESP3 = readInt(&r) != 0
	kind := readInt(&r)
	h.Pops = kind&kindPops != 0
	h.Rehearsed = kind&kindRehearsed != 0
	h.Bundle = kind&kindBundle != 0
	h.Publishes = kind&kindPublishes != 0
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		h.Steps = append(h.Steps, Step{Command: int(readInt(&r)), Kind: StepKind(r.Byte()), Groups: readInts(&r), Keys: readInts(&r)})
	}
	if kind&kindAllKeys != 0 {
		h.Slots = new(slots.Set)
		if h.Slots.UnmarshalText(r.Bytes()) != nil {
			return h, agreement.ErrFormat
		}
	}
	if kind&kindMarked != 0 {
		h.Mark = r.Uint64()
		h.GetsEvents = readInt(&r) != 0
	}
	if kind&kindOrdered != 0 {
		h.Order = readOrder(&r)
	}
	h.Once.Token = r.Bytes()
	if len(h.Once.Token) > 0 {
		h.Once.Home = int(readInt(&r))
		h.Once.Single = readInt(&r) != 0
		h.Once.Layout = r.Bytes()
	}
	if r.Len() > 0 {
		h.Ticket = logitem.ReadTicket(&r)
	}
	validID := h.ID.Serial != 0 && h.ID.Serial < 1<<62
	if !r.Done() || !validID || len(h.Groups) == 0 || !isSet(h.Groups) || !slices.IsSorted(h.Groups) {
		return h, agreement.ErrFormat
	}
	mixesKinds := (h.Bundle || h.Slots != nil) && (h.Pops || h.Rehearsed || h.Mark != 0 || h.Order != nil || len(h.Steps) > 0 || len(h.Once.Token) > 0)
	if kind > knownKinds || mixesKinds || (h.Rehearsed && len(h.Groups) < 2) || (h.Publishes && h.Groups[0] != 0) {
		return h, agreement.ErrFormat
	}
	return h, nil
}

// isSet reports whether a list has no duplicates.
func isSet(list []int) bool {
	if !slices.IsSorted(list) {
		list = slices.Sorted(slices.Values(list))
	}
	for i := 1; i < len(list); i++ {
		if list[i-1] == list[i] {
			return false
		}
	}
	return true
}

// step returns the step of the command at an index, or nil.
func (h *Head) step(command int) *Step {
	at, found := slices.BinarySearchFunc(h.Steps, command, func(s Step, command int) int { return cmp.Compare(s.Command, command) })
	if !found {
		return nil
	}
	return &h.Steps[at]
}
