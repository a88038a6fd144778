package protocol

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/link"
)

// NodeStatus is what a node says about itself in its answer to CallStatus.
type NodeStatus struct {
	Term           uint64 // its current term
	LastIndex      uint64 // the last index of its log
	Applied        uint64 // the last index that its Machine has applied
	WallClock      int64  // in ms since the epoch
	IsLeader       bool
	IsReplica      bool     // Options.Replica
	IsStopping     bool     // Options.Stopping, or it has hit a fatal error
	IsFenced       bool     // it does not recognize the caller, or its own address is unconfirmed; the answer must not count
	CallerIsMember bool     // the node that asks is a member, as far as this node knows
	LeaderID       string   // the leader, as far as this node knows
	ClientAddr     string   // its address for clients
	FeatureLevel   uint64   // the newest level that its Machine can apply; 0 from a version that predates feature levels
	Skipped        []string // see skipping.Skipper.List
	Space          diskspace.Report
	SentinelPort   uint64 // Options.SentinelPort
	AgreedTime     int64  // in ms since the epoch; 0 if unknown. See timekeeping.Clocks.AgreedTime
	LogTime        int64  // likewise for timekeeping.Clocks.LatestLogTime. Only group 0 reports it
	DataLimit      int64  // Options.DataLimit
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

// Encode returns the encoded status: the fixed-size fields, followed by the variable-length ones. Each string is prefixed with its length.
func (s *NodeStatus) Encode() []byte {
	var flags byte
	if s.IsLeader {
		flags |= statusIsLeader
	}
	if s.IsReplica {
		flags |= statusIsReplica
	}
	if s.IsStopping {
		flags |= statusIsStopping
	}
	if s.IsFenced {
		flags |= statusIsFenced
	}
	if s.CallerIsMember {
		flags |= statusCallerIsMember
	}
	b := append(make([]byte, 0, statusFixedSize+len(s.LeaderID)+len(s.ClientAddr)+4), statusVersion, flags)
	b = binary.BigEndian.AppendUint64(b, s.Term)
	b = binary.BigEndian.AppendUint64(b, s.LastIndex)
	b = binary.BigEndian.AppendUint64(b, s.Applied)
	b = binary.BigEndian.AppendUint64(b, uint64(s.WallClock))
	b = binary.AppendUvarint(b, uint64(len(s.LeaderID)))
	b = append(b, s.LeaderID...)
	b = binary.AppendUvarint(b, uint64(len(s.ClientAddr)))
	b = append(b, s.ClientAddr...)
	b = binary.AppendUvarint(b, s.FeatureLevel)
	skipped := strings.Join(s.Skipped, " ")
	b = binary.AppendUvarint(b, uint64(len(skipped)))
	b = append(b, skipped...)
	// The remaining fields are optional. They are omitted if all of them are zero, and DataLimit is omitted whenever it is zero.
	if s.SentinelPort == 0 && s.AgreedTime == 0 && s.LogTime == 0 && s.DataLimit == 0 {
		return s.Space.Append(b)
	}
	b = s.Space.OrUnlimited().Append(b)
	b = binary.AppendUvarint(b, s.SentinelPort)
	b = binary.AppendVarint(b, s.AgreedTime)
	b = binary.AppendVarint(b, s.LogTime)
	if s.DataLimit == 0 {
		return b
	}
	return binary.AppendVarint(b, s.DataLimit)
}

// errNoStatus stands for the empty answer of a node that is about to create a cluster; see package recall. It counts as a refusal.
var errNoStatus = fmt.Errorf("%w: this node belongs to no cluster yet", link.ErrRemote)

// DecodeStatus decodes what Encode has returned. Bytes that a newer version adds are ignored, and what an older version leaves
// out is zero.
func DecodeStatus(b []byte) (NodeStatus, error) {
	if len(b) == 0 {
		return NodeStatus{}, errNoStatus
	}
	if len(b) < statusFixedSize || b[0] < statusVersion {
		return NodeStatus{}, ErrMalformed
	}
	s := NodeStatus{
		IsLeader:       b[1]&statusIsLeader != 0,
		IsReplica:      b[1]&statusIsReplica != 0,
		IsStopping:     b[1]&statusIsStopping != 0,
		IsFenced:       b[1]&statusIsFenced != 0,
		CallerIsMember: b[1]&statusCallerIsMember != 0,
		Term:           binary.BigEndian.Uint64(b[2:]),
		LastIndex:      binary.BigEndian.Uint64(b[10:]),
		Applied:        binary.BigEndian.Uint64(b[18:]),
		WallClock:      int64(binary.BigEndian.Uint64(b[26:])),
	}
	rest := b[statusFixedSize:]
	var ok bool
	s.LeaderID, rest, ok = cutString(rest)
	if !ok {
		return NodeStatus{}, ErrMalformed
	}
	s.ClientAddr, rest, ok = cutString(rest)
	if !ok {
		return NodeStatus{}, ErrMalformed
	}
	level, n := binary.Uvarint(rest)
	if n <= 0 {
		return s, nil // the first version ends here
	}
	s.FeatureLevel = level
	skipped, rest, _ := cutString(rest[n:])
	s.Skipped = strings.Fields(skipped)
	s.Space, rest = diskspace.DecodeReport(rest)
	port, n := binary.Uvarint(rest)
	if n <= 0 {
		return s, nil
	}
	if port <= math.MaxUint16 {
		s.SentinelPort = port
	}
	for _, field := range []*int64{&s.AgreedTime, &s.LogTime, &s.DataLimit} {
		rest = rest[n:]
		*field, n = binary.Varint(rest)
		if n <= 0 {
			break
		}
	}
	return s, nil
}

// DecodeMemberStatus is like DecodeStatus, but for an answer that counts only if it comes from a recognized member.
func DecodeMemberStatus(b []byte) (NodeStatus, error) {
	s, err := DecodeStatus(b)
	if s.IsFenced {
		return NodeStatus{}, ErrFenced
	}
	return s, err
}

// cutString removes a length-prefixed string from the beginning of b.
func cutString(b []byte) (s string, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return "", nil, false
	}
	end := n + int(size)
	return string(b[n:end]), b[end:], true
}
