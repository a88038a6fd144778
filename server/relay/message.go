package relay

import (
	"bytes"
	"encoding/binary"
	"io"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A connection starts with the version, its kind, and a token. For kindHeartbeat the token identifies the connection itself, and for
// kindStream the heartbeat connection that the stream belongs to. For kindSnapshot it is the number of the group.
const (
	version       = 1
	kindHeartbeat = 1
	kindStream    = 2
	kindSnapshot  = 3
	openingSize   = 2 + 8
)

func opening(kind byte, token uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{version, kind}, token)
}

// The kinds of frames, which the origin sends on a stream.
const (
	frameRequest        = 1
	frameUnblockTimeout = 2
	frameUnblockError   = 3
	frameProceed        = 4

	frameHeadSize = 1 + 4
	maxFrame      = 1<<31 - 1
)

func readFrame(r io.Reader) (kind byte, body []byte, err error) {
	var head [frameHeadSize]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxFrame {
		return 0, nil, errMalformed
	}
	body = bigcopy.Reserve(int(size))[:size]
	_, err = io.ReadFull(r, body)
	return head[0], body, err
}

// A Header describes the client on whose behalf the commands of a request run.
type Header struct {
	Group, DB int
	// User and Generation identify the ACL user. The origin knew of all changes to users up to ACLIndex in the log of group 0.
	User                 string
	Generation, ACLIndex uint64
	// Addr is the address of the client.
	Addr     string
	Protocol int // 2 or 3
	Level    consistency.Level
	// WroteAt is the index of the client's last write in the log of the group, or 0.
	WroteAt uint64
	NoTouch bool
	// Watching is set if the keys that earlier requests on the stream watched are still being watched. Otherwise the member forgets them.
	Watching bool
	// Tracks says that the client has CLIENT TRACKING on, with the options Broadcast, NoLoop and Prefixes. Remember says that the keys that
	// this request reads are tracked.
	Tracks, Broadcast, NoLoop, Remember bool
	Prefixes                            []string
	// Multi says that a transaction begins before the first command. The origin does not send MULTI itself: the member could refuse that,
	// and would then run the commands outside a transaction.
	Multi bool
	// Copies asks for the fields of the Result that say which nodes have the entry at WroteAt.
	Copies bool
	// Confirms says that the origin answers Conn.Confirm. Origins that run earlier versions do not.
	Confirms bool
	// Imports says that the client has sent CLIENT IMPORT-SOURCE ON.
	Imports bool
	// MarksScriptErrors asks the member to mark the errors that scripts return, so that the origin can tell them from cluster errors.
	// Members that run earlier versions ignore it.
	MarksScriptErrors bool
	// ChecksReads asks for Result.Steady, which refers to the entry at Noted. It needs feature level 13.
	ChecksReads bool
	Noted       uint64
	// Progress asks for a Part of the kind Progress before the replies. It needs feature level 13.
	Progress bool
}

// flags returns the fields that are encoded as bits, the lowest first.
func (h *Header) flags() [13]*bool {
	return [...]*bool{&h.NoTouch, &h.Watching, &h.Tracks, &h.Broadcast, &h.NoLoop, &h.Remember, &h.Multi, &h.Copies, &h.Confirms, &h.Imports,
		&h.MarksScriptErrors, &h.ChecksReads, &h.Progress}
}

// A Request is a header and complete commands in RESP. It may have no commands.
type Request struct {
	Header
	Commands []byte
}

// appendRequest appends the frame of a request, without its commands. size is their length in bytes.
func appendRequest(dst []byte, h *Header, size int) []byte {
	start := len(dst)
	dst = append(dst, frameRequest, 0, 0, 0, 0)
	var flags uint64
	for i, set := range h.flags() {
		if *set {
			flags |= 1 << i
		}
	}
	for _, n := range [...]uint64{uint64(h.Group), uint64(h.DB), flags, uint64(h.Protocol), uint64(h.Level.Kind),
		uint64(h.Level.MaxAge.Milliseconds()), h.WroteAt, h.Generation, h.ACLIndex} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst = wire.AppendBytes(wire.AppendBytes(dst, h.User), h.Addr)
	dst = binary.AppendUvarint(dst, uint64(len(h.Prefixes)))
	for _, p := range h.Prefixes {
		dst = wire.AppendBytes(dst, p)
	}
	if h.ChecksReads {
		dst = binary.AppendUvarint(dst, h.Noted)
	}
	binary.BigEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-frameHeadSize+size))
	return dst
}

// parseRequest decodes the body of a request frame. The commands are slices of body.
func parseRequest(body []byte) (q Request, err error) {
	r := wire.NewReader(body)
	q.Group = int(r.Uvarint())
	q.DB = int(r.Uvarint())
	flags := r.Uvarint()
	for i, set := range q.flags() {
		*set = flags&(1<<i) != 0
	}
	q.Protocol = int(r.Uvarint())
	q.Level = consistency.Level{Kind: consistency.Kind(r.Uvarint()), MaxAge: time.Duration(r.Uvarint()) * time.Millisecond}
	q.WroteAt = r.Uvarint()
	q.Generation = r.Uvarint()
	q.ACLIndex = r.Uvarint()
	q.User = string(r.Bytes())
	q.Addr = string(r.Bytes())
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		q.Prefixes = append(q.Prefixes, string(r.Bytes()))
	}
	if q.ChecksReads {
		q.Noted = r.Uvarint()
	}
	q.Commands = r.Rest()
	knownProtocol := q.Protocol == 2 || q.Protocol == 3
	knownLevel := q.Level.Kind <= consistency.LinearizableStrict
	if r.Failed() || q.Group < 0 || q.DB < 0 || !knownProtocol || !knownLevel {
		return Request{}, errMalformed
	}
	return q, nil
}

// A Result follows the replies to a request.
type Result struct {
	// WroteAt is the index of the client's last write in the log of the group, or 0.
	WroteAt uint64
	// Applied is the index of the last entry that the member has applied. The replies show nothing newer, except the write at WroteAt.
	Applied uint64
	// Dropped says that the member dropped its copy of the group while the commands ran.
	Dropped bool
	// Delayed says that the commands had to wait for a leader.
	Delayed bool
	// Steady says that Header.ChecksReads was set, and that nothing that the commands have read has changed since Header.Noted.
	Steady bool
	// If Header.Copies was set, Local is 1 if the member has the entry at WroteAt on disk, and Replicas is how many other nodes have it.
	Local, Replicas int64
	// RepeatWith is the command, in RESP, to use when retrying a blocking read that was refused after it had waited. It is empty if the
	// original command can be retried as it is.
	RepeatWith []byte
	// LastTime is not earlier than any time that the commands' scripts have got, in µs since the epoch. It is 0 below feature level 13.
	LastTime int64
	// Times are the execution times of the commands in ns, in the order in which they finished.
	Times []int64
}

// The member sends replies, and notices between them. Notices are RESP3 pushes, whichever protocol the replies use. No reply is a push, so
// a client cannot forge a notice.
const (
	noticeResult   = ">2\r\n$6\r\nresult\r\n"      // followed by a bulk string
	noticeProgress = ">2\r\n$8\r\nprogress\r\n"    // followed by a bulk string, like noticeResult
	noticeChanged  = ">2\r\n$10\r\ninvalidate\r\n" // followed by an array of keys, or a null
	noticeUsers    = ">2\r\n$5\r\nusers\r\n:"      // followed by the rest of an integer
	noticeWaiting  = ">1\r\n$7\r\nwaiting\r\n"
	noticeConfirm  = ">1\r\n$7\r\nconfirm\r\n"
	noticeClosing  = ">1\r\n$7\r\nclosing\r\n"
	noticeOverflow = ">1\r\n$8\r\noverflow\r\n"
)

// AppendUsers appends the notice that the later invalidations follow the change of the users at an index of group 0.
func AppendUsers(dst []byte, index uint64) []byte {
	dst = strconv.AppendUint(append(dst, noticeUsers...), index, 10)
	return append(dst, "\r\n"...)
}

// AppendWaiting appends the notice that the current command has begun to wait.
func AppendWaiting(dst []byte) []byte { return append(dst, noticeWaiting...) }

// AppendOverflow appends the notice that the replies exceed the member's limit. The member closes the stream after it.
func AppendOverflow(dst []byte) []byte { return append(dst, noticeOverflow...) }

// AppendResult appends the notice that ends the answer to a request.
func AppendResult(dst []byte, r Result) []byte { return r.append(append(dst, noticeResult...)) }

// AppendProgress appends the notice that says how far the member had got when it sent the next replies.
func AppendProgress(dst []byte, r Result) []byte { return r.append(append(dst, noticeProgress...)) }

// append appends the bulk string of a result.
func (r *Result) append(dst []byte) []byte {
	body, flags := make([]byte, 0, 64), uint64(0)
	if r.Dropped {
		flags = 1
	}
	if r.Delayed {
		flags |= 2
	}
	if r.Steady {
		flags |= 4
	}
	if r.LastTime != 0 {
		flags |= 8
	}
	for _, n := range [...]uint64{r.WroteAt, r.Applied, flags, uint64(r.Local), uint64(r.Replicas)} {
		body = binary.AppendUvarint(body, n)
	}
	body = wire.AppendBytes(body, r.RepeatWith)
	if r.LastTime != 0 {
		body = binary.AppendUvarint(body, uint64(r.LastTime))
	}
	for _, ns := range r.Times {
		body = binary.AppendUvarint(body, uint64(max(ns, 0)))
	}
	w := resp.Writer{Buf: dst}
	w.Bulk(body)
	return w.Buf
}

// parseResult decodes the bulk string of a result.
func parseResult(bulk []byte) (result Result, err error) {
	_, body, _ := bytes.Cut(bulk, []byte("\r\n"))
	r := wire.NewReader(bytes.TrimSuffix(body, []byte("\r\n")))
	result.WroteAt = r.Uvarint()
	result.Applied = r.Uvarint()
	flags := r.Uvarint()
	result.Dropped = flags&1 != 0
	result.Delayed = flags&2 != 0
	result.Steady = flags&4 != 0
	result.Local = int64(r.Uvarint())
	result.Replicas = int64(r.Uvarint())
	result.RepeatWith = r.Bytes()
	if flags&8 != 0 {
		result.LastTime = int64(r.Uvarint())
	}
	for r.Len() > 0 {
		result.Times = append(result.Times, int64(r.Uvarint()))
	}
	if r.Failed() {
		return Result{}, errMalformed
	}
	return result, nil
}
