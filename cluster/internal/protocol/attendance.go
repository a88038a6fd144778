package protocol

import (
	"encoding/binary"
	"strings"
)

// Attendance says which members are up, as far as the leader of group 0 knows. The leader appends it to the body of its CallStatus, because
// followers do not watch each other. A member that is in neither list is up.
type Attendance struct {
	Down      []string // the IDs of the members that are down
	Undecided []string // the IDs of the members that have not answered this leader yet, but may still do so
}

// Append appends a to the body of a CallStatus, which must hold the leader's time and its applied index.
func (a *Attendance) Append(body []byte) []byte {
	for _, ids := range [][]string{a.Down, a.Undecided} {
		list := strings.Join(ids, " ")
		body = binary.AppendUvarint(body, uint64(len(list)))
		body = append(body, list...)
	}
	return body
}

// DecodeAttendance returns the Attendance in the body of a CallStatus, or nil if the body has none.
func DecodeAttendance(body []byte) *Attendance {
	const timeSize = 8
	if len(body) < timeSize {
		return nil
	}
	_, indexSize := binary.Uvarint(body[timeSize:])
	if indexSize <= 0 {
		return nil
	}
	down, rest, _ := cutString(body[timeSize+indexSize:])
	undecided, _, ok := cutString(rest)
	if !ok {
		return nil
	}
	return &Attendance{strings.Fields(down), strings.Fields(undecided)}
}
