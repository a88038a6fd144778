package logitem

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/wire"
)

// A Ticket identifies one attempt to run a relayed command, so that the client's node can find out what has become of it. The zero value is
// no ticket.
type Ticket struct {
	Number uint64 // a node counts up from a random number, and never uses one twice
	Since  uint64 // an index that the group had committed before the attempt began
	RESP3  bool   // the client uses RESP3
	// Issuer is the client's node. It is set only for a blocking command, from feature level 13 on, so that the leader can check that the
	// node is still running.
	Issuer Process
}

// IsSet reports whether t is a ticket.
func (t Ticket) IsSet() bool { return t.Number != 0 }

// Append appends the encoding of t to dst: Number in 8 little-endian bytes, and then a number that is 2 × Since, plus 1 for RESP3.
// If there is an Issuer, 8 zero bytes, its node and its incarnation come first.
func (t Ticket) Append(dst []byte) []byte {
	if t.Issuer.Node != "" {
		dst = binary.LittleEndian.AppendUint64(dst, 0)
		dst = wire.AppendBytes(dst, t.Issuer.Node)
		dst = binary.AppendUvarint(dst, t.Issuer.Incarnation)
	}
	rest := t.Since << 1
	if t.RESP3 {
		rest |= 1
	}
	return binary.AppendUvarint(binary.LittleEndian.AppendUint64(dst, t.Number), rest)
}

// ReadTicket reads what Append wrote.
func ReadTicket(r *wire.Reader) Ticket {
	t := Ticket{Number: r.Uint64()}
	if t.Number == 0 {
		t.Issuer = Process{Node: string(r.Bytes()), Incarnation: r.Uvarint()}
		if t.Issuer.Node == "" {
			return Ticket{}
		}
		t.Number = r.Uint64()
	}
	rest := r.Uvarint()
	t.Since = rest >> 1
	t.RESP3 = rest&1 != 0
	return t
}

// TicketOf returns the ticket of a valid item.
func TicketOf(item []byte) Ticket {
	r := wire.NewReader(item)
	var h Header
	h.read(&r)
	return h.Ticket
}

// AppendTicketed appends a copy of item to dst, with Header.Ticket set to t. item must be valid.
func AppendTicketed(dst, item []byte, t Ticket) []byte {
	r := wire.NewReader(item)
	var h Header
	numArgs := h.read(&r)
	h.Ticket = t
	return append(h.appendHeader(dst, numArgs), item[len(item)-r.Len():]...)
}
