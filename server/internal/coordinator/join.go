package coordinator

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
)

// Join writes the reply to each command. replies has, for each part, an array with the reply to each of its pieces. If that is not so, Join
// writes nothing and returns false.
func (p *Plan) Join(out *output.Buffer, replies [][]byte) (ok bool) {
	left := make([][][]byte, len(p.Parts))
	for i, part := range p.Parts {
		left[i] = output.ElementsOf(replies[i])
		if len(left[i]) != len(part.Pieces) {
			return false
		}
	}
	var pieces [][]byte
	for i := range p.routes {
		pieces = pieces[:0]
		for _, part := range p.routes[i].parts {
			at, _ := p.search(part.Group)
			pieces = append(pieces, left[at][0])
			left[at] = left[at][1:]
		}
		p.routes[i].join(out, p.commands[i].Spec.Spread.Join, pieces)
	}
	return true
}

func isElsewhere(reply []byte) bool { return string(reply) == "+"+fsm.ReplyElsewhere+"\r\n" }

func isError(reply []byte) bool { return reply[0] == '-' }

func (r *route) join(out *output.Buffer, how command.Join, pieces [][]byte) {
	switch {
	case r.problem != "":
		out.Error(r.problem)
	case r.keys == nil: // one group has run the whole command
		out.WriteRaw(pieces[0])
	case slices.ContainsFunc(pieces, isElsewhere):
		out.WriteRaw(pieces[max(0, slices.IndexFunc(pieces, func(reply []byte) bool { return !isElsewhere(reply) }))])
	case slices.ContainsFunc(pieces, isError):
		out.WriteRaw(pieces[slices.IndexFunc(pieces, isError)])
	case how == command.JoinSum:
		var sum int64
		for _, reply := range pieces {
			sum += output.IntegerIn(reply)
		}
		out.Int(sum)
	case how == command.JoinInKeyOrder:
		r.joinInKeyOrder(out, pieces)
	case how == command.JoinStreams:
		r.joinStreams(out, pieces)
	default:
		out.WriteRaw(pieces[0])
	}
}

// bodies returns the elements of aggregates, each still concatenated.
func bodies(aggregates [][]byte) [][]byte {
	all := make([][]byte, len(aggregates))
	for i, reply := range aggregates {
		all[i] = reply[output.ReplyHead(reply):]
	}
	return all
}

// cut removes the first reply from a sequence, and returns it. It returns nil if the sequence is empty.
func cut(sequence *[]byte) []byte {
	n := resp.ReplyLen(*sequence)
	first := (*sequence)[:n]
	*sequence = (*sequence)[n:]
	return first
}

func (r *route) joinInKeyOrder(out *output.Buffer, pieces [][]byte) {
	values := bodies(pieces)
	out.Array(len(r.keys))
	for _, key := range r.keys {
		if len(values[key.part]) == 0 {
			out.Error(errs.Uncertain) // the reply is incomplete
			continue
		}
		out.WriteRaw(cut(&values[key.part]))
	}
}

// joinStreams merges replies that have the name and the entries of each stream with something to read. In RESP2 each such pair is an array.
func (r *route) joinStreams(out *output.Buffer, pieces [][]byte) {
	var streams [][]byte
	values := bodies(pieces)
	for _, key := range r.keys {
		rest := values[key.part]
		if len(rest) == 0 {
			continue
		}
		if !out.RESP3() {
			rest = rest[output.ReplyHead(rest):]
		}
		if name, _ := output.BulkIn(cut(&rest)); bytes.Equal(name, key.name) {
			cut(&rest)
			streams = append(streams, values[key.part][:len(values[key.part])-len(rest)])
			values[key.part] = rest
		}
	}
	switch {
	case len(streams) == 0:
		out.NullArray()
	case out.RESP3():
		out.Map(len(streams))
	default:
		out.Array(len(streams))
	}
	for _, stream := range streams {
		out.WriteRaw(stream)
	}
}

// Layout returns what JoinKept needs in order to make the same plan again, after slots have moved.
func (p *Plan) Layout() []byte {
	layout := binary.AppendUvarint(nil, uint64(len(p.Parts)))
	for _, group := range slices.Concat(p.Groups(), p.owners) {
		layout = binary.AppendUvarint(layout, uint64(group))
	}
	return layout
}

// Where a kept reply has the layout, and the replies of the first part.
const layoutAt, repliesAt = 1, 2

// IsKept reports whether the reply that a token has kept is still in parts; see fsm.ReplyInParts.
func IsKept(reply []byte) bool {
	return output.IsArray(reply) && bytes.HasPrefix(reply[output.ReplyHead(reply):], []byte("+"+fsm.ReplyInParts+"\r\n"))
}

// JoinKept is like Plan.Join, but for a reply for which IsKept has returned true.
func JoinKept(out *output.Buffer, commands []Command, kept []byte) (ok bool) {
	elements := output.ElementsOf(kept)
	if len(elements) < repliesAt {
		return false
	}
	layout, _ := output.BulkIn(elements[layoutAt])
	r := wire.NewReader(layout)
	next := func(int) int { return int(uint16(r.Uvarint())) }
	if next(0) != len(elements)-repliesAt {
		return false
	}
	groups := make([]int, len(elements)-repliesAt)
	for i := range groups {
		groups[i] = next(0)
	}
	p, problem := Divide(commands, groups, next)
	return problem == "" && r.Done() && len(p.Parts) == len(groups) && p.Join(out, elements[repliesAt:])
}

// FirstIDs returns the ID of the first entry of each stream in a reply to XREAD, by the stream's name.
func FirstIDs(reply []byte) map[string]string {
	ids := map[string]string{}
	isMap := reply[0] == '%'
	for rest := reply[output.ReplyHead(reply):]; len(rest) > 0; {
		if !isMap {
			rest = rest[output.ReplyHead(rest):]
		}
		name, _ := output.BulkIn(cut(&rest))
		for entry := range output.Elements(cut(&rest)) {
			fields := entry[output.ReplyHead(entry):]
			id, _ := output.BulkIn(cut(&fields))
			ids[string(name)] = string(id)
			break
		}
	}
	return ids
}
