package router

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/errs"
)

type noReceiver struct{}

func (noReceiver) Answered([]Call) {}

// A group that is down must not use up the time of one that has only just refused a call.
func TestGiveUpFailsOneGroup(t *testing.T) {
	c := &Client{Options: Options{Level: consistency.Level{Kind: consistency.Linearizable}}}
	r := c.NewRequest(noReceiver{})
	for _, group := range []int{1, 2, 1} {
		r.Add(Call{kind: writeKind, group: group})
		r.Last().refuse(errs.NoLeader)
	}
	r.giveUp(1)
	for i, call := range r.calls {
		if failed := call.state == answered; failed != (call.group == 1) {
			t.Errorf("call %d for group %d has failed: %v", i, call.group, failed)
		}
	}
	if !slices.Equal(r.retries.expired, []int{1}) {
		t.Errorf("the groups %v have expired, want only group 1", r.retries.expired)
	}
}

// The other groups abort a transaction once one of its parts is refused. If that part were proposed again, it would run without them.
func TestRefusedPartIsNotProposedAgain(t *testing.T) {
	for _, refusal := range []errs.Failure{errs.SlotMoving, ""} {
		r := &Request{client: &Client{}, rules: rules{whole: true, noRetry: true}}
		for group := range 3 {
			call := Call{kind: transactionKind, group: group}
			call.setPart(&part{encoded: []byte("head")})
			r.Add(call)
		}
		lost, refused, unsent := &r.calls[0], &r.calls[1], &r.calls[2]
		r.batches = []*batch{{calls: []*Call{lost}}, {calls: []*Call{refused}}, {calls: []*Call{unsent}}}
		refused.refuse(refusal)
		lost.fail(errs.Uncertain) // as recoverLost does, after the round has stopped at this call

		r.pauseIfRefused(lost)
		r.endRound()
		if refused.state != answered || !refused.Refused || refused.Failure != errs.SlotMoving {
			t.Errorf("after the refusal %q, the part has the state %v and the failure %q, and Refused is %v",
				refusal, refused.state, refused.Failure, refused.Refused)
		}
		if unsent.state != waiting {
			t.Errorf("a part that was never sent has the state %v, want it to wait", unsent.state)
		}
	}
}
