package admin

import (
	"encoding/binary"
	"strings"

	"github.com/redraftdb/redraft/fsm/wire"
)

// The first bytes of requests for server.Server.HandleAsk. docs/internals/formats/link.md describes them.
const (
	// AskMembers asks the leader of group 0 for a change; see Members.
	AskMembers = 'M'
	// AskRemove is how earlier versions ask for forgetMember. The member's ID follows.
	AskRemove = 'R'
)

// A memberVerb is a kind of change. Its number is part of the protocol.
type memberVerb byte

const (
	addMember          memberVerb = 1
	removeMember       memberVerb = 2
	promoteMember      memberVerb = 3
	demoteMember       memberVerb = 4
	transferLeadership memberVerb = 5
	forgetMember       memberVerb = 6 // remove a member only if it is drained
)

// maxMemberNames limits the total size of the names in a request, because the request shares its connection with urgent messages.
const maxMemberNames = 4096

// A memberRequest asks the leader of a term for a change.
type memberRequest struct {
	verb memberVerb
	term uint64
	node string // an ID, or an address of a member; empty for a transfer to any voter
	addr string // address of the node to add
}

// A memberAnswer is the outcome of a memberRequest. If neither repeat nor refusal is set, the change was made.
type memberAnswer struct {
	repeat  bool   // nothing was done, and another attempt may succeed
	refusal string // the error for the client
	id      string // ID of the member that the request names
	index   uint64 // a node that has applied this entry sees the change
}

func (q memberRequest) encode() []byte {
	b := binary.AppendUvarint([]byte{AskMembers, byte(q.verb)}, q.term)
	b = wire.AppendBytes(b, q.node)
	return wire.AppendBytes(b, q.addr)
}

// decodeMemberRequest reads what follows AskMembers. It ignores fields that later versions append.
func decodeMemberRequest(b []byte) (q memberRequest, ok bool) {
	r := wire.NewReader(b)
	q = memberRequest{verb: memberVerb(r.Byte()), term: r.Uvarint(), node: string(r.Bytes()), addr: string(r.Bytes())}
	return q, !r.Failed()
}

func (a memberAnswer) encode() []byte {
	b := []byte{0}
	if a.repeat {
		b[0] = 1
	}
	b = wire.AppendBytes(b, a.refusal)
	b = wire.AppendBytes(b, a.id)
	return binary.AppendUvarint(b, a.index)
}

func decodeMemberAnswer(b []byte) (a memberAnswer, ok bool) {
	r := wire.NewReader(b)
	a = memberAnswer{repeat: r.Byte() == 1, refusal: string(r.Bytes()), id: string(r.Bytes()), index: r.Uvarint()}
	return a, !r.Failed()
}

// isUnknownAsk reports whether a node refused a request because it runs an earlier version. Such a node either mistakes any unknown request
// for a request about subscriptions, or does not support requests at all.
func isUnknownAsk(err error) bool {
	if err == nil {
		return false
	}
	text := err.Error()
	return strings.Contains(text, "a message about subscriptions that cannot be read") || strings.Contains(text, "unknown kind of call")
}
