package peers

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/pubsub"
)

// The messages are described in docs/internals/formats/link.md.

const version = 1 // the first byte of requests and answers

var errMessage = errors.New("a message about subscriptions that cannot be read")

// request asks a node for the changes to its subscriptions.
type request struct {
	run  uint64        // Exchange.run of the node that gave the last answer
	last uint64        // number of that answer; 0 if there is none
	open time.Duration // how long the request may wait for changes
}

func (q *request) append(dst []byte) []byte {
	dst = append(dst, version)
	dst = binary.AppendUvarint(dst, q.run)
	dst = binary.AppendUvarint(dst, q.last)
	return binary.AppendUvarint(dst, uint64(q.open.Milliseconds()))
}

// decode parses a request. It ignores trailing bytes, which a later version may add.
func (q *request) decode(b []byte) error {
	r := wire.NewReader(b)
	knownVersion := r.Byte() == version
	q.run = r.Uvarint()
	q.last = r.Uvarint()
	q.open = time.Duration(min(r.Uvarint(), math.MaxInt32)) * time.Millisecond
	if r.Failed() || !knownVersion {
		return errMessage
	}
	return nil
}

// answer lists topics with their subscriber counts.
type answer struct {
	run    uint64 // Exchange.run of the answering node
	number uint64
	first  bool // this answer starts a full listing, which replaces all earlier answers
	more   bool // further answers follow immediately
	topics []count
}

// count is a topic with its subscriber count, which is 0 if it no longer has subscribers.
type count struct {
	topic
	subscribers int
}

const (
	flagFirst byte = 1 << iota
	flagMore
)

func (a *answer) append(dst []byte) []byte {
	var flags byte
	if a.first {
		flags |= flagFirst
	}
	if a.more {
		flags |= flagMore
	}
	dst = append(dst, version)
	dst = binary.AppendUvarint(dst, a.run)
	dst = binary.AppendUvarint(dst, a.number)
	dst = append(dst, flags)
	dst = binary.AppendUvarint(dst, uint64(len(a.topics)))
	for _, c := range a.topics {
		dst = append(dst, byte(c.kind))
		dst = wire.AppendBytes(dst, c.name)
		dst = binary.AppendUvarint(dst, uint64(c.subscribers))
	}
	return dst
}

// decode parses an answer. It ignores trailing bytes, which a later version may add.
func (a *answer) decode(b []byte) error {
	r := wire.NewReader(b)
	knownVersion := r.Byte() == version
	a.run = r.Uvarint()
	a.number = r.Uvarint()
	flags := r.Byte()
	a.first = flags&flagFirst != 0
	a.more = flags&flagMore != 0
	n := r.Uvarint()
	if !knownVersion || n > uint64(r.Len()) {
		return errMessage
	}
	for range n {
		kind := pubsub.Kind(r.Byte())
		name := r.Bytes()
		subscribers := r.Uvarint()
		if r.Failed() || kind >= pubsub.Kinds || subscribers > math.MaxInt32 {
			return errMessage
		}
		a.topics = append(a.topics, count{topic{kind, string(name)}, int(subscribers)})
	}
	if r.Failed() {
		return errMessage
	}
	return nil
}
