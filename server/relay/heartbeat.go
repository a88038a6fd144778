package relay

import (
	"errors"
	"net"
	"os"
	"time"
)

const (
	heartbeatInterval = 250 * time.Millisecond // the shortest interval; see intervalFor
	memberSilence     = 4                      // intervals for which the origin waits for an answer
	originSilence     = 6                      // intervals for which the member waits for the next heartbeat
)

// intervalFor returns the interval of heartbeats for a value of Host.Patience.
func intervalFor(patience time.Duration) time.Duration {
	return max(heartbeatInterval, patience/memberSilence)
}

// sendHeartbeat sends a heartbeat or its answer, and reports whether the connection works. Only one heartbeat is in flight at a time, so
// the write does not block.
func sendHeartbeat(conn net.Conn) bool {
	_, err := conn.Write([]byte{0})
	return err == nil
}

// awaitHeartbeat reports whether a heartbeat or its answer arrives within the given number of intervals. It waits for each interval
// separately, so if this process is stopped for a while, the pause counts as only one interval, and the other node is not wrongly
// considered dead.
func awaitHeartbeat(conn net.Conn, interval time.Duration, intervals int) bool {
	var b [1]byte
	for range intervals {
		if conn.SetReadDeadline(time.Now().Add(interval)) != nil {
			return false
		}
		if _, err := conn.Read(b[:]); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err == nil
		}
	}
	return false
}
