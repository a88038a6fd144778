package memnet

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Fault disturbs what one host sends to another. As with TCP, the data of a connection stays in order, and nothing is lost from the middle.
// A fault in both directions is two Faults.
type Fault struct {
	// From and To name the sender and the receiver. An empty name stands for every host. No fault affects a connection that was
	// dialed or accepted by the Network itself, or one between a host and itself.
	From, To string
	// OnlyReplies restricts the fault to connections that the receiver has dialed.
	OnlyReplies bool

	// Cut drops every packet. Dials and data are retransmitted at doubling intervals, so they arrive some time after the fault has
	// ended, even if the sender has closed the connection by then.
	Cut bool
	// MaxWrite is like Cut, but only for writes of more than this many bytes, and for the data after them, as on a path with a small MTU. 0
	// means no limit.
	MaxWrite int
	// Stall holds data back. It arrives as soon as the fault ends. Dials succeed.
	Stall bool
	// Refuse makes dials between the two hosts fail at once. Open connections are not affected; see Network.Reset.
	Refuse bool

	// Delay is added to the latency of each write, and so is a random duration of up to Jitter.
	Delay, Jitter time.Duration
	// BytesPerSecond limits the rate of each connection. 0 means no limit.
	BytesPerSecond int
	// Damage flips one bit in each write that contains this text, unless it is empty. Of several such faults, the latest applies.
	Damage string
}

// Inject begins a fault, which lasts until the returned function is called. It affects open connections too. Faults that overlap add up.
func (n *Network) Inject(f Fault) (end func()) {
	n.changeFaults(func() { n.faults = append(n.faults, &f) })
	return func() {
		n.changeFaults(func() { n.faults = slices.DeleteFunc(n.faults, func(other *Fault) bool { return other == &f }) })
	}
}

// Reset ends all connections between a host and other hosts at once, like a firewall that has lost its state. Both ends get an error.
func (n *Network) Reset(host string) {
	for _, c := range n.connsOf(host) {
		c.reset()
	}
}

// Abandon closes the connections between a host and other hosts at that host's end, and does not tell the other end. The other end gets an
// error when it writes, or otherwise EOF after keepAliveTime.
func (n *Network) Abandon(host string) {
	for _, c := range n.connsOf(host) {
		c.abandon()
	}
}

// connsOf returns a host's ends of its connections with named hosts, including itself.
func (n *Network) connsOf(host string) (conns []*conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.host.name == host && c.peer != "" {
			conns = append(conns, c)
		}
	}
	return conns
}

// changeFaults calls change with mu held, and applies the new faults to the open connections.
func (n *Network) changeFaults(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	for c := range n.conns {
		n.applyFaults(c)
	}
}

// applyFaults tells both directions of a connection which faults they have. The other end may be closed. The caller holds mu.
func (n *Network) applyFaults(c *conn) {
	c.out.setFault(n.between(c.host.name, c.peer, !c.dialed))
	c.in.setFault(n.between(c.peer, c.host.name, c.dialed))
	c.resetIfAbandoned()
}

// between returns the sum of the faults from one host to another. isReply is true if the receiver dialed the connection. The caller holds
// mu.
func (n *Network) between(from, to string, isReply bool) (sum Fault) {
	if from == "" || to == "" || from == to {
		return sum
	}
	for _, f := range n.faults {
		isFrom := f.From == "" || f.From == from
		isTo := f.To == "" || f.To == to
		if isFrom && isTo && (isReply || !f.OnlyReplies) {
			sum.add(f)
		}
	}
	return sum
}

func (f *Fault) add(other *Fault) {
	f.Cut = f.Cut || other.Cut
	f.Stall = f.Stall || other.Stall
	f.Refuse = f.Refuse || other.Refuse
	f.MaxWrite = lowerLimit(f.MaxWrite, other.MaxWrite)
	f.BytesPerSecond = lowerLimit(f.BytesPerSecond, other.BytesPerSecond)
	f.Delay += other.Delay
	f.Jitter += other.Jitter
	if other.Damage != "" {
		f.Damage = other.Damage
	}
}

// lowerLimit returns the lower of two limits, where 0 means no limit.
func lowerLimit(a, b int) int {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// drops reports whether a write of the given size is lost, and has to be sent again.
func (f *Fault) drops(size int) bool { return f.Cut || (f.MaxWrite > 0 && size > f.MaxWrite) }

// holds reports whether the fault keeps a write of the given size from arriving.
func (f *Fault) holds(size int) bool { return f.Stall || f.drops(size) }

// drawDelay returns the delay that the fault adds to a write, including random jitter.
func (f *Fault) drawDelay() time.Duration {
	if f.Jitter <= 0 {
		return f.Delay
	}
	return f.Delay + rand.N(f.Jitter)
}

// The timers of TCP, with the values of Linux and of package net.
const (
	firstRetransmission = 200 * time.Millisecond // after lost data
	firstRedial         = time.Second            // after a lost dial
	maxRetransmission   = 2 * time.Minute
	keepAliveTime       = 15 * time.Second
)

// nextRetransmission returns when data that was lost at the given time is sent again. The result is never before now.
func nextRetransmission(lost, now time.Time) time.Time {
	for pause := firstRetransmission; lost.Before(now); pause = min(2*pause, maxRetransmission) {
		lost = lost.Add(pause)
	}
	return lost
}
