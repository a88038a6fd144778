// Package lease lets the leader of a Raft group answer reads without asking the other nodes each time.
//
// A valid lease means that no other node can have been elected. Then everything that was acknowledged anywhere before a read
// began is covered by the leader's commit index. Voter implements the side that grants leases, and Holder the leader's side.
//
// # Protocol
//
// D is the duration of a lease. All times are measured on BootTime.
//
//  1. The leader of term T sends a Request to every voter, itself included, every D/4, as long as there are reads.
//  2. A voter grants the lease if all of these conditions hold:
//     its current term is T;
//     no vote that was passed to Raft is unanswered;
//     it has no live grant to another node;
//     it has not seen a newer request or release of this leader;
//     D does not exceed the longest lease that it may grant;
//     its startup delay is over (see below).
//  3. For the next D, the voter votes for nobody but that leader. Votes and pre-votes for other candidates are refused
//     before Raft sees them, whatever flags they carry. The voter does not ask for votes itself either.
//  4. If a majority has granted the request, the leader holds the lease until 0.9 D after it sent the request. A tenth is
//     left for clocks that run at different speeds.
//
// # Why no other node is elected meanwhile
//
// A new leader needs the votes of a majority, in a term later than T. One of these voters, V, has also granted the lease. V
// did not vote before the grant: a vote changes the term, and step 2 requires term T and no vote under way. V does not vote
// during the grant (step 3). The grant ends after the lease, because it begins later and lasts longer (step 4).
//
// What breaks without the less obvious conditions:
//
//   - No unanswered vote. V passes a vote request for term T+1 to Raft, which is busy. V's term is still T, so it grants a
//     lease. Then Raft votes, and a second leader is elected while the lease is valid.
//   - The order of requests and releases. The leader releases its voters to transfer its leadership. The transfer fails, and the leader
//     gets a new lease. Only then does the delayed release reach V and end the grant on which the new lease rests.
//   - The startup delay. V grants a lease and restarts. It has forgotten the grant and votes for another node. So a voter
//     behaves, after each start, as if it had just granted the longest lease that it may have granted before.
//
// The leader drops its lease before a membership change and before a leadership transfer, and gets no new lease until the change or
// transfer has ended (Holder.Pause). Majorities of memberships that are two changes apart need not have a voter in common, and a transfer
// is meant to elect another node.
package lease

import (
	"encoding/binary"
	"errors"
	"time"
)

// Request asks a voter for a lease, or releases the voter from it.
type Request struct {
	// Leader is the id of the node that sends the request. It is not part of the encoded form.
	Leader string
	// Term is the term in which the node leads.
	Term uint64
	// Sequence grows with each request and each release of a leader.
	Sequence uint64
	// Duration is how long the lease is to last. It is not used in a release.
	Duration time.Duration
}

// The first byte of an encoded request.
const (
	opRequest byte = 0
	opRelease byte = 1
)

// requestSize is the size of an encoded request: the operation, then term, sequence and duration in nanoseconds.
const requestSize = 1 + 3*8

var errMalformed = errors.New("a lease request that cannot be read")

// encode returns the bytes of a request, or of a release.
func (r *Request) encode(op byte) []byte {
	b := append(make([]byte, 0, requestSize), op)
	b = binary.BigEndian.AppendUint64(b, r.Term)
	b = binary.BigEndian.AppendUint64(b, r.Sequence)
	return binary.BigEndian.AppendUint64(b, uint64(r.Duration))
}

// Decode decodes a message that a Holder has sent. senderID identifies the sending node. release is true for a release, and false for a
// request.
func Decode(senderID string, b []byte) (r Request, release bool, err error) {
	if len(b) != requestSize || b[0] > opRelease {
		return r, false, errMalformed
	}
	r = Request{
		Leader:   senderID,
		Term:     binary.BigEndian.Uint64(b[1:]),
		Sequence: binary.BigEndian.Uint64(b[9:]),
		Duration: time.Duration(binary.BigEndian.Uint64(b[17:])),
	}
	return r, b[0] == opRelease, nil
}
