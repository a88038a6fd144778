package core

import (
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/certs"
)

// Settings holds parameters that sessions need for every request, in a form that is fast to read. All other parameters are read
// from Node.Config.
type Settings struct {
	ReadLevel     atomic.Pointer[consistency.Level]   // read-consistency
	replicaWrites atomic.Int32                        // replica-writes: one of the Writes constants
	timeout       atomic.Int64                        // request-timeout, as a time.Duration
	OutputLimits  atomic.Pointer[config.OutputLimits] // client-output-buffer-limit
	busyAfter     atomic.Int64                        // busy-reply-threshold in ms; 0 for no limit
	Election      atomic.Int64                        // see ElectionLimit, as a time.Duration; only tests change it
	MaxItem       int                                 // max-item-bytes, which does not change
	TLS           *certs.Store                        // the tls-* parameters, and the files that they name

	Changing waitlock.Mutex // held by CONFIG SET
}

// RequestTimeout returns how long a request may wait for the cluster.
func (s *Settings) RequestTimeout() time.Duration { return time.Duration(s.timeout.Load()) }

// ElectionLimit returns how long an election is expected to take. A write that has waited longer is dropped if its connection has ended.
func (s *Settings) ElectionLimit() time.Duration { return time.Duration(s.Election.Load()) }

// busyLimit returns how long a script may run before it makes the node busy; 0 for no limit.
func (s *Settings) busyLimit() time.Duration {
	return time.Duration(s.busyAfter.Load()) * time.Millisecond
}

// ApplyRequestTimeout applies request-timeout.
func (s *Settings) ApplyRequestTimeout(value string) error {
	ms, err := strconv.ParseInt(value, 10, 64)
	s.timeout.Store(int64(time.Duration(ms) * time.Millisecond))
	return err
}

// ApplyOutputLimits applies client-output-buffer-limit.
func (s *Settings) ApplyOutputLimits(value string) error {
	l, err := config.ParseOutputLimits(value)
	s.OutputLimits.Store(&l)
	return err
}

// ApplyBusyAfter applies busy-reply-threshold.
func (s *Settings) ApplyBusyAfter(value string) error {
	ms, err := strconv.ParseInt(value, 10, 64)
	s.busyAfter.Store(ms)
	return err
}

// ApplyReadLevel applies read-consistency.
func (s *Settings) ApplyReadLevel(value string) error {
	l, err := consistency.Parse(value)
	s.ReadLevel.Store(&l)
	return err
}

// What a follower does with a write; see replica-writes.
const (
	WritesForward int32 = iota
	WritesMoved
	WritesReadOnly
)

// ApplyReplicaWrites applies replica-writes.
func (s *Settings) ApplyReplicaWrites(value string) error {
	s.replicaWrites.Store(map[string]int32{"forward": WritesForward, "moved": WritesMoved, "readonly": WritesReadOnly}[value])
	return nil
}

// ApplyMaxLog passes max-log-bytes to the cluster. Before Attach there is no cluster to tell; the cluster gets its initial value from the
// configuration file or the flags.
func (n *Node) ApplyMaxLog(value string) error {
	bytes, err := strconv.ParseInt(value, 10, 64)
	if c := n.Cluster(); c != nil {
		c.LimitLog(bytes)
	}
	return err
}

// ApplyBacklog passes repl-backlog-size to the cluster. Server.Attach passes the initial value.
func (n *Node) ApplyBacklog(value string) error {
	bytes, err := strconv.ParseInt(value, 10, 64)
	if c := n.Cluster(); c != nil {
		c.KeepLog(bytes)
	}
	return err
}

// Milliseconds converts ms to a Duration, capped at the largest number of milliseconds that a Duration can hold.
func Milliseconds(ms int64) time.Duration {
	return time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}
