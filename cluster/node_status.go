package cluster

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/link"
)

// nodeStatus is what a node says about itself in its answer to callStatus.
type nodeStatus struct {
	term           uint64 // its current term
	lastIndex      uint64 // the last index of its log
	applied        uint64 // the last index that its Machine has applied
	wallClock      int64  // in ms since the epoch
	isLeader       bool
	isReplica      bool     // Options.Replica
	isStopping     bool     // Options.Stopping, or it has met a fatal error
	isFenced       bool     // it does not recognize the caller, or is a newcomer itself; so the answer must not count
	callerIsMember bool     // the node that asks is a member, as far as this node knows
	leaderID       string   // the leader, as far as this node knows
	clientAddr     string   // its address for clients
	featureLevel   uint64   // the newest one that its Machine can apply; 0 from a version that has none
	skipped        []string // see entrySkipper.list
	space          diskspace.Report
	sentinelPort   uint64 // Options.SentinelPort
	agreedTime     int64  // in ms since the epoch; 0 if it does not know it. See memberClocks.agreedTime
	logTime        int64  // the same for memberClocks.latestLogTime. Only group 0 reports it
	dataLimit      int64  // Options.DataLimit
}

const (
	statusVersion = 1

	// The flags.
	statusIsLeader       byte = 1 << 0
	statusCallerIsMember byte = 1 << 1
	statusIsReplica      byte = 1 << 2
	statusIsStopping     byte = 1 << 3
	statusIsFenced       byte = 1 << 4

	// statusFixedSize is the size of a status up to its strings: version, flags, and four numbers.
	statusFixedSize = 2 + 4*8
)

// encode returns the bytes of a status: the fields of fixed size, then the strings, each with its length in front of it.
func (s *nodeStatus) encode() []byte {
	var flags byte
	if s.isLeader {
		flags |= statusIsLeader
	}
	if s.isReplica {
		flags |= statusIsReplica
	}
	if s.isStopping {
		flags |= statusIsStopping
	}
	if s.isFenced {
		flags |= statusIsFenced
	}
	if s.callerIsMember {
		flags |= statusCallerIsMember
	}
	b := append(make([]byte, 0, statusFixedSize+len(s.leaderID)+len(s.clientAddr)+4), statusVersion, flags)
	b = binary.BigEndian.AppendUint64(b, s.term)
	b = binary.BigEndian.AppendUint64(b, s.lastIndex)
	b = binary.BigEndian.AppendUint64(b, s.applied)
	b = binary.BigEndian.AppendUint64(b, uint64(s.wallClock))
	b = binary.AppendUvarint(b, uint64(len(s.leaderID)))
	b = append(b, s.leaderID...)
	b = binary.AppendUvarint(b, uint64(len(s.clientAddr)))
	b = append(b, s.clientAddr...)
	b = binary.AppendUvarint(b, s.featureLevel)
	skipped := strings.Join(s.skipped, " ")
	b = append(binary.AppendUvarint(b, uint64(len(skipped))), skipped...)
	if s.sentinelPort == 0 && s.agreedTime == 0 && s.logTime == 0 && s.dataLimit == 0 {
		return s.space.Append(b)
	}
	b = binary.AppendUvarint(s.space.OrUnlimited().Append(b), s.sentinelPort)
	b = binary.AppendVarint(binary.AppendVarint(b, s.agreedTime), s.logTime)
	if s.dataLimit == 0 {
		return b
	}
	return binary.AppendVarint(b, s.dataLimit)
}

// errNoStatus stands for the empty answer of a node that is about to begin a cluster; see package recall. It counts as a refusal.
var errNoStatus = fmt.Errorf("%w: this node belongs to no cluster yet", link.ErrRemote)

// decodeStatus decodes what encode has returned. Bytes that a newer version adds are ignored, and what an older version leaves
// out is zero.
func decodeStatus(b []byte) (nodeStatus, error) {
	if len(b) == 0 {
		return nodeStatus{}, errNoStatus
	}
	if len(b) < statusFixedSize || b[0] < statusVersion {
		return nodeStatus{}, errMalformed
	}
	s := nodeStatus{
		isLeader:       b[1]&statusIsLeader != 0,
		isReplica:      b[1]&statusIsReplica != 0,
		isStopping:     b[1]&statusIsStopping != 0,
		isFenced:       b[1]&statusIsFenced != 0,
		callerIsMember: b[1]&statusCallerIsMember != 0,
		term:           binary.BigEndian.Uint64(b[2:]),
		lastIndex:      binary.BigEndian.Uint64(b[10:]),
		applied:        binary.BigEndian.Uint64(b[18:]),
		wallClock:      int64(binary.BigEndian.Uint64(b[26:])),
	}
	rest := b[statusFixedSize:]
	var ok bool
	s.leaderID, rest, ok = cutString(rest)
	if !ok {
		return nodeStatus{}, errMalformed
	}
	s.clientAddr, rest, ok = cutString(rest)
	if !ok {
		return nodeStatus{}, errMalformed
	}
	level, n := binary.Uvarint(rest)
	if n <= 0 {
		return s, nil // the first version ends here
	}
	s.featureLevel = level
	skipped, rest, _ := cutString(rest[n:])
	s.skipped = strings.Fields(skipped)
	s.space, rest = diskspace.DecodeReport(rest)
	port, n := binary.Uvarint(rest)
	if n <= 0 {
		return s, nil
	}
	if port <= math.MaxUint16 {
		s.sentinelPort = port
	}
	for _, field := range []*int64{&s.agreedTime, &s.logTime, &s.dataLimit} {
		rest = rest[n:]
		*field, n = binary.Varint(rest)
		if n <= 0 {
			break
		}
	}
	return s, nil
}

// decodeMemberStatus is decodeStatus for an answer that is to count as that of a member.
func decodeMemberStatus(b []byte) (nodeStatus, error) {
	s, err := decodeStatus(b)
	if s.isFenced {
		return nodeStatus{}, errFenced
	}
	return s, err
}

// cutString removes a string, with its length in front of it, from the beginning of b.
func cutString(b []byte) (s string, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return "", nil, false
	}
	end := n + int(size)
	return string(b[n:end]), b[end:], true
}

// ownStatus returns this node's status for the node with an id.
func (g *group) ownStatus(caller string) *nodeStatus {
	_, leader := g.leader()
	_, member := g.members.find(caller)
	level := g.options.newestLevel()
	var logTime int64
	if g.number == 0 {
		logTime = g.node.clocks.latestLogTime()
	}
	return &nodeStatus{
		// The term has to be read first: what is said about the log may be newer than the term, but never older.
		term:           g.raft.CurrentTerm(),
		lastIndex:      g.raft.LastIndex(),
		applied:        g.progress.index(),
		wallClock:      g.options.WallClock().UnixMilli(),
		isLeader:       g.leadership.Load() != nil,
		isReplica:      g.options.Replica,
		isStopping:     g.options.Stopping() || g.transport.Silenced(),
		callerIsMember: member,
		leaderID:       leader,
		clientAddr:     g.options.ClientAddr,
		featureLevel:   level,
		skipped:        g.skipper.list(),
		space:          g.space.measure().Report(),
		sentinelPort:   uint64(g.options.SentinelPort),
		agreedTime:     g.node.clocks.agreedTime(),
		logTime:        logTime,
		dataLimit:      g.options.DataLimit(g.number),
	}
}
