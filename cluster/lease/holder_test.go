package lease

import (
	"context"
	"testing"
	"time"
)

// testGroup is a leader with two other voters, unless it is alone. All of them grant leases if grants is set.
type testGroup struct {
	alone      bool
	leadership string
	term       uint64
	failed     bool
	grants     bool
	sending    func() // called before a voter answers; may be nil
}

func (g *testGroup) Leadership() (any, uint64) { return g.leadership, g.term }
func (g *testGroup) Leads(term uint64) bool    { return term == g.term }
func (g *testGroup) Failed() bool              { return g.failed }
func (g *testGroup) Grant(Request) bool        { return g.grants }
func (g *testGroup) Release(Request)           {}

func (g *testGroup) Voters() []Peer {
	if g.alone {
		return []Peer{{ID: "a"}}
	}
	return []Peer{{ID: "a"}, {ID: "b"}, {ID: "c"}}
}

func (g *testGroup) Send(context.Context, Peer, []byte) bool {
	if g.sending != nil {
		g.sending()
	}
	return g.grants
}

// newTestHolder returns a Holder, its group, and the clock that it uses.
func newTestHolder() (*Holder, *testGroup, *testClock) {
	group, clock := &testGroup{leadership: "first", term: 7, grants: true}, &testClock{time.Hour}
	h := NewHolder(group, "a", testDuration)
	h.Now = clock.now
	return h, group, clock
}

// TestValid: a lease must be valid only until shortly before it expires, only for the leadership and term that requested it, and
// not after a failure of the node.
func TestValid(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*testGroup, *testClock)
		want   bool
	}{
		"at once":            {func(*testGroup, *testClock) {}, true},
		"before it expires":  {func(_ *testGroup, c *testClock) { c.at += testDuration/10*9 - 1 }, true},
		"expired":            {func(_ *testGroup, c *testClock) { c.at += testDuration / 10 * 9 }, false},
		"in another term":    {func(g *testGroup, _ *testClock) { g.term++ }, false},
		"in a failed node":   {func(g *testGroup, _ *testClock) { g.failed = true }, false},
		"another leadership": {func(g *testGroup, _ *testClock) { g.leadership = "second" }, false},
	} {
		h, group, clock := newTestHolder()
		h.renew(t.Context())
		c.change(group, clock)
		if got := h.Valid(group.leadership); got != c.want {
			t.Errorf("%s: Valid returned %v, want %v", name, got, c.want)
		}
		h.requests.Wait()
	}
}

// TestNoMajority: there must be no lease unless a majority has granted it.
func TestNoMajority(t *testing.T) {
	h, group, _ := newTestHolder()
	group.grants = false
	h.renew(t.Context())
	if h.Valid(group.leadership) {
		t.Error("the lease is valid although nobody has granted it")
	}
}

// TestPause: Pause must end the lease. Grants of requests that were sent before Resume must not count.
func TestPause(t *testing.T) {
	h, group, _ := newTestHolder()
	h.renew(t.Context())
	h.Pause()
	if h.Valid(group.leadership) {
		t.Error("the lease is still valid during the pause")
	}
	h.renew(t.Context())
	if h.Valid(group.leadership) {
		t.Error("there is a new lease during the pause")
	}
	h.Resume()
	if h.Valid(group.leadership) {
		t.Error("the lease from before the pause is valid again")
	}
	h.requests.Wait()
	group.grants = true
	paused := make(chan struct{}, 2)
	group.sending = func() { // a pause begins and ends while a request is on its way
		if len(paused) == 0 {
			paused <- struct{}{}
			h.Pause()
			h.Resume()
		}
	}
	h.renew(t.Context())
	h.requests.Wait()
	if h.Valid(group.leadership) {
		t.Error("the grant of a request from before the pause was counted")
	}
	group.sending = nil
	h.renew(t.Context())
	if !h.Valid(group.leadership) {
		t.Error("there is no lease after the pause")
	}
	h.requests.Wait()
}

// TestUnusedLease: a lease must be renewed only while it is used. The next use must wake Run.
func TestUnusedLease(t *testing.T) {
	h, group, clock := newTestHolder()
	h.Valid(group.leadership)
	for _, c := range []struct {
		unused time.Duration
		want   bool
	}{{0, true}, {idleAfter - 1, true}, {1, false}, {time.Hour, false}} {
		clock.at += c.unused
		if got := h.needsRenewal(); got != c.want {
			t.Errorf("%v later, needsRenewal returned %v, want %v", c.unused, got, c.want)
		}
	}
	h.asleep.Store(true)
	for range 3 {
		h.Valid(group.leadership)
	}
	if len(h.wake) != 1 || !h.needsRenewal() {
		t.Errorf("after a use, Run was woken %d times, want once, and a lease is needed", len(h.wake))
	}
}

// TestOnlyVoter: the lease of an only voter must need no renewal, and end when the membership is about to change.
func TestOnlyVoter(t *testing.T) {
	h, group, clock := newTestHolder()
	group.alone = true
	h.renew(t.Context())
	clock.at += time.Hour
	if !h.Valid(group.leadership) || h.needsRenewal() {
		t.Error("the lease of an only voter has expired, or needs a renewal")
	}
	h.Pause()
	if h.Valid(group.leadership) || !h.needsRenewal() {
		t.Error("the lease of an only voter is valid during a change of the membership, or none is requested afterwards")
	}
}
