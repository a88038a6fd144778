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
