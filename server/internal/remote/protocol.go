package remote

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/pubsub"
)

// The requests and answers are described in docs/internals/formats/link.md.

// Ask is the first byte of a request between nodes that is meant for Backlog.Answer.
const Ask = 'G'

var errUnreadable = errors.New("a request or an answer about the messages of a group cannot be read")

// A Request asks a member for the messages of a group.
type Request struct {
	Group  int
	after  uint64 // the index after which messages are wanted; 0 asks only for an index at which to start
	filter filter
	// confirm asks for all messages that the group has committed so far, and for an answer even if there are none.
	confirm bool
}

// The flags of a request. The flag for all names of a pubsub.Kind is flagAll shifted left by the kind.
const (
	flagNoEvents byte = 1 << iota
	flagAll
	flagConfirm = flagAll << pubsub.Kinds
)

func (q *Request) encode() []byte {
	b := binary.AppendUvarint([]byte{Ask}, uint64(q.Group))
	b = binary.AppendUvarint(b, q.after)
	flags := flagIf(q.filter.noEvents, flagNoEvents) | flagIf(q.confirm, flagConfirm)
	for kind, all := range q.filter.All {
		if all {
			flags |= flagAll << kind
		}
	}
	b = append(b, flags)
	for _, names := range q.filter.Names {
		b = binary.AppendUvarint(b, uint64(len(names)))
		for _, name := range names {
			b = wire.AppendBytes(b, name)
		}
	}
	return b
}

// ParseRequest parses a request without its first byte. It ignores trailing bytes, which a later version may add.
func ParseRequest(b []byte) (q Request, err error) {
	r := wire.NewReader(b)
	group := r.Uvarint()
	q.Group = int(group)
	q.after = r.Uvarint()
	flags := r.Byte()
	q.filter.noEvents = flags&flagNoEvents != 0
	q.confirm = flags&flagConfirm != 0
	for kind := range pubsub.Kinds {
		q.filter.All[kind] = flags&(flagAll<<kind) != 0
		for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
			q.filter.Names[kind] = append(q.filter.Names[kind], string(r.Bytes()))
		}
	}
	if r.Failed() || group > math.MaxInt32 {
		return Request{}, errUnreadable
	}
	return q, nil
}

// An answer has all messages that a Request wants, up to and including those of one entry.
type answer struct {
	upTo     uint64 // the index of that entry
	gap      bool   // the member lacks some of the messages; the other fields are not set
	final    bool   // the group will never have another message
	doubtful bool   // the member may be cut off from the group, so there may be newer messages
	confirms bool   // the group had committed no later entry when the request arrived
	messages []fsm.Publication
}

// The flags of an answer.
const (
	flagGap byte = 1 << iota
	flagFinal
	flagDoubtful
	flagConfirms
)

// The flags of a message.
const (
	flagShard byte = 1 << iota
	flagEvent
	flagCauses // they differ from those of the previous message, and follow

	readersShift = iota // the next two bits have its fsm.Readers
	readersMask  = 3
)

// flagIf returns flag if set is true, and 0 otherwise.
func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

func (a *answer) encode() []byte {
	b := []byte{flagIf(a.gap, flagGap) | flagIf(a.final, flagFinal) | flagIf(a.doubtful, flagDoubtful) | flagIf(a.confirms, flagConfirms)}
	b = binary.AppendUvarint(b, a.upTo)
	b = binary.AppendUvarint(b, uint64(len(a.messages)))
	causes := ""
	for _, m := range a.messages {
		b = binary.AppendUvarint(b, m.Index)
		b = append(b, flagIf(m.Shard, flagShard)|flagIf(m.Event, flagEvent)|flagIf(m.Causes != causes, flagCauses)|byte(m.Readers)<<readersShift)
		if m.Causes != causes {
			causes = m.Causes
			b = wire.AppendBytes(b, causes)
		}
		b = wire.AppendBytes(b, m.Channel)
		b = wire.AppendBytes(b, m.Message)
	}
	return b
}

// parseAnswer parses the answer to a request about a group. The messages refer to b. It ignores trailing bytes.
func parseAnswer(b []byte, group int) (a answer, err error) {
	r := wire.NewReader(b)
	flags := r.Byte()
	a.gap = flags&flagGap != 0
	a.final = flags&flagFinal != 0
	a.doubtful = flags&flagDoubtful != 0
	a.confirms = flags&flagConfirms != 0
	a.upTo = r.Uvarint()
	causes := ""
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		m := fsm.Publication{From: group, Index: r.Uvarint()}
		kind := r.Byte()
		m.Shard = kind&flagShard != 0
		m.Event = kind&flagEvent != 0
		m.Readers = fsm.Readers(kind >> readersShift & readersMask)
		if kind&flagCauses != 0 {
			causes = string(r.Bytes())
		}
		m.Causes = causes
		m.Channel = r.Bytes()
		m.Message = r.Bytes()
		a.messages = append(a.messages, m)
	}
	if r.Failed() {
		return answer{}, errUnreadable
	}
	return a, nil
}
