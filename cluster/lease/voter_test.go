package lease

import (
	"log/slog"
	"testing"
	"time"
)

// testDuration is the duration of a lease in the tests.
const testDuration = 300 * time.Millisecond

// testClock is a clock that advances only when a test changes it.
type testClock struct{ at time.Duration }

func (c *testClock) now() time.Duration { return c.at }

func newTestVoter(c *testClock) *Voter {
	return NewVoter(c.now, testDuration, testDuration, slog.New(slog.DiscardHandler))
}

// TestGrant: a voter must grant a lease only if this cannot conflict with a vote or with a lease of another leader. Each case
// changes the voter before the request.
func TestGrant(t *testing.T) {
	const d = testDuration
	clock := &testClock{time.Hour}
	term := uint64(7)
	current := func() uint64 { return term }
	request := func(sequence uint64) Request { return Request{Leader: "a", Term: 7, Sequence: sequence, Duration: d} }
	other := Request{Leader: "b", Term: 7, Sequence: 1, Duration: d}
	for name, c := range map[string]struct {
		before  func(*Voter)
		request Request
		want    bool
	}{
		"first":                 {nil, request(1), true},
		"another term":          {func(*Voter) { term = 8 }, request(1), false},
		"vote not answered yet": {func(v *Voter) { v.AdmitVote("c") }, request(1), false},
		"vote answered":         {func(v *Voter) { v.AdmitVote("c"); v.VoteAnswered() }, request(1), true},
		"renewal":               {func(v *Voter) { v.Grant(request(1), current) }, request(2), true},
		"granted to another":    {func(v *Voter) { v.Grant(other, current); clock.at += d - 1 }, request(1), false},
		"expired for another":   {func(v *Voter) { v.Grant(other, current); clock.at += d }, request(1), true},
		"released by another":   {func(v *Voter) { v.Grant(other, current); other := other; other.Sequence++; v.Release(other) }, request(1), true},
		"older than the last":   {func(v *Voter) { v.Grant(request(3), current) }, request(2), false},
		"late after release":    {func(v *Voter) { v.Grant(request(1), current); v.Release(request(3)) }, request(2), false},
		"again after release":   {func(v *Voter) { v.Grant(request(1), current); v.Release(request(2)) }, request(3), true},
		"too long":              {nil, Request{Leader: "a", Term: 7, Sequence: 1, Duration: d + 1}, false},
		"no leader":             {nil, Request{Term: 7, Sequence: 1, Duration: d}, false},
	} {
		v := newTestVoter(clock)
		clock.at += d
		term = 7
		if c.before != nil {
			c.before(v)
		}
		if got := v.Grant(c.request, current); got != c.want {
			t.Errorf("%s: Grant returned %v, want %v", name, got, c.want)
		}
	}
}

// TestVotesDuringLease: after its start, and while a lease is granted, a voter must not vote for other nodes. Only a newer
// release by the same leader may end this early.
func TestVotesDuringLease(t *testing.T) {
	clock := &testClock{time.Hour}
	v := newTestVoter(clock)
	current := func() uint64 { return 7 }
	request := Request{Leader: "a", Term: 7, Sequence: 1, Duration: testDuration}
	clock.at += testDuration - 1
	if v.AdmitVote("a") || v.Grant(request, current) || v.CampaignDelay("me") != 1 {
		t.Error("the voter voted, granted a lease or may campaign during the startup delay")
	}
	clock.at++
	if v.CampaignDelay("me") != 0 || !v.Grant(request, current) {
		t.Error("the startup delay is longer than a lease")
	}
	if v.AdmitVote("b") || v.AdmitVote("") || v.CampaignDelay("me") != testDuration || v.CampaignDelay("a") != 0 {
		t.Error("the voter votes for another node, or campaigns, during the lease")
	}
	if !v.AdmitVote("a") {
		t.Error("the voter does not vote for the node that has the lease")
	}
	v.VoteAnswered()
	v.Release(request) // not newer than the grant
	v.Release(Request{Leader: "b", Term: 7, Sequence: 9})
	v.Release(Request{Leader: "a", Term: 6, Sequence: 9})
	clock.at += testDuration - 1
	if v.AdmitVote("b") {
		t.Error("the lease was released by an old message or by another node")
	}
	clock.at++
	if !v.AdmitVote("b") || v.CampaignDelay("me") != 0 {
		t.Error("the voter still refuses votes after the lease has expired")
	}
	v.VoteAnswered()
	request.Sequence = 10
	if !v.Grant(request, current) {
		t.Error("the voter refused a second lease")
	}
	request.Sequence = 11
	v.Release(request)
	if !v.AdmitVote("b") || v.CampaignDelay("me") != 0 {
		t.Error("the voter still refuses votes after the release")
	}
	// A shorter lease must not end a longer one early.
	v.VoteAnswered()
	request.Sequence = 12
	v.Grant(request, current)
	request.Sequence, request.Duration = 13, 1
	v.Grant(request, current)
	if v.CampaignDelay("me") != testDuration {
		t.Error("the shorter lease replaced the longer one")
	}
}

func TestDecode(t *testing.T) {
	want := Request{Leader: "a", Term: 1 << 40, Sequence: 3, Duration: testDuration}
	got, release, err := Decode("a", want.encode(opRelease))
	if err != nil || !release || got != want {
		t.Errorf("Decode returned %v, %+v, %v", release, got, err)
	}
	for _, b := range [][]byte{nil, {0}, make([]byte, requestSize+1), append([]byte{2}, make([]byte, requestSize-1)...)} {
		if _, _, err := Decode("a", b); err == nil {
			t.Errorf("Decode accepted the malformed message %v", b)
		}
	}
}
