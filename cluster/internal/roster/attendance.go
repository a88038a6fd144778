package roster

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// AttendanceRelay carries a protocol.Attendance from the leader to the followers, along with the status requests that the leader sends
// anyway. The zero value is ready for use. Any goroutine may call its methods.
type AttendanceRelay struct {
	own   atomic.Pointer[protocol.Attendance]
	heard atomic.Pointer[heardAttendance]
}

type heardAttendance struct {
	from       string
	attendance *protocol.Attendance
}

// Publish sets what this node tells the others while it leads. The caller must not change a afterwards.
func (r *AttendanceRelay) Publish(a *protocol.Attendance) { r.own.Store(a) }

// appendTo adds what was published to the body of a status request. Only a leader sends a body, so an empty one stays empty.
func (r *AttendanceRelay) appendTo(body []byte) []byte {
	if a := r.own.Load(); a != nil && len(body) > 0 {
		return a.Append(body)
	}
	return body
}

// Hear records the Attendance in the body of a status request, if it has one. from is the ID of the sender.
func (r *AttendanceRelay) Hear(from string, body []byte) {
	if a := protocol.DecodeAttendance(body); a != nil {
		r.heard.Store(&heardAttendance{from, a})
	}
}

// Take returns the newest Attendance that has arrived since the previous call. It returns nil if there is none, or if its sender is not the
// given leader.
func (r *AttendanceRelay) Take(leaderID string) *protocol.Attendance {
	if h := r.heard.Swap(nil); h != nil && h.from == leaderID {
		return h.attendance
	}
	return nil
}
