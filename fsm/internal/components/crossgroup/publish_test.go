package crossgroup_test

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// orderedHead returns the head of a part that has some commands of a transaction. Group 0 publishes for both groups.
func orderedHead(serial uint64, commands ...int) crossgroup.Head {
	head := headOf(serial)
	head.Order = &crossgroup.Order{Groups: []int{0, 1}, Commands: commands, Events: true}
	return head
}

// checkMessages has the steps of the suite for a transaction that publishes in both groups, and subscribes. While it is pending, nothing else
// may write or publish.
func checkMessages(t *testing.T, p pair) {
	for group, lines := range [][]string{{"SET a 1", "PUBLISH news 1"}, {"SET b 1", "DEL b"}} {
		head := orderedHead(151, group, group+2)
		head.Mark = 5
		head.GetsEvents = true
		p.propose(group, head, lines...)
	}
	expectRefusals(p[1], "SET {b}other 1", "PUBLISH news 1", `EVAL "return redis.call('PUBLISH', 'news', 1)" 0`)
	p.exchange(t)
	p[1].Want("EXISTS b {b}other", ":0")
	p[0].Want("DEL a", ":1")
	p[0].Want("RPUSH a 2", ":1")

	// Without keyspace events, it holds off only scripts and messages.
	head := headOf(152)
	head.Mark = 6
	p.propose(1, head)
	p[1].Want("INCR b", ":1")
	expectRefusals(p[1], "PUBLISH news 1", `EVAL "return redis.call('PUBLISH', 'news', 1)" 1 b`)
	p[1].Apply(crossgroup.Closing(head.ID, 0))
	p[1].Want("DEL b", ":1")
}

func expectRefusals(l *componenttest.Log, lines ...string) {
	for _, line := range lines {
		l.WantError(logitem.Append(nil, 0, componenttest.Words(line)), machine.ErrSlotRefused)
	}
}

// TestLostPublisher: a part has run, and the group that would publish its messages is lost. The part finishes, and disconnects the subscribers.
func TestLostPublisher(t *testing.T) {
	t.Parallel()
	lost, live := machinetest.TwoGroups(t)
	machinetest.BeginMove(lost, live, machinetest.SlotsOf("b")).Freeze().Give().Finish()
	var got []string
	live.M.Deliver(func(p fsm.Publication) int {
		got = append(got, string(p.Message))
		return 0
	})
	live.M.SetAudience(fsm.Audience{Disconnect: func() { got = append(got, "disconnected") }})
	for group, l := range []*machinetest.Log{lost, live} {
		head := orderedHead(1, 2*group, 2*group+1)
		commands := []logitem.Draft{{Args: componenttest.Words("SET " + "ab"[group:group+1] + " 1")}, {Args: componenttest.Words("PUBLISH news 1")}}
		draft := crossgroup.DraftPart(nil, head.Append(nil), []byte{0}, commands)
		l.Expect("OK", draft.Encode())
	}
	delivery, _ := lost.M.Delivery(1, 0, false)
	live.Apply(nil, delivery)
	live.Apply(nil, fsm.AbandonGroup(0))
	live.Says(":1", "EXISTS b")
	if status := live.M.PartStatus(); status.Pending != 0 || status.Broken != 0 || !slices.Equal(got, []string{"disconnected"}) {
		t.Errorf("the subscribers have got %q, and the status is %+v", got, status)
	}
}
