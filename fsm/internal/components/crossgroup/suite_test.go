package crossgroup_test

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/moves"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A pair is groups 0 and 1. Group 1 has the lower half of the slots, which includes the key b. The key a is in group 0.
type pair [2]*componenttest.Log

func newPair(t *testing.T, l *componenttest.Log) pair {
	p := pair{l, l.DataGroup()}
	half := slots.Range(0, 8191)
	p.move(ownership.Attempt{From: 0, To: 1, Number: 1, Slots: half})
	if p[1].Machine().Ownership().Owned != half {
		t.Fatal("the slots have not moved")
	}
	return p
}

// move moves slots that have no keys from group 0 to group 1.
func (p pair) move(a ownership.Attempt) {
	l := p[0]
	l.Apply(moves.Leave(a), moves.Freeze(a))
	p[1].Apply(moves.Arrive(a))
	l.Apply(moves.Give(a, ownership.Receipt{}))
	p[1].Apply(crossgroup.Of(l.Machine()).Dependency(), moves.Take(a, l.Machine().Ownership().Receipt))
	l.Apply(moves.Drop(a))
}

func headOf(serial uint64, steps ...crossgroup.Step) crossgroup.Head {
	return crossgroup.Head{ID: crossgroup.ID{Serial: serial, Coordinator: 7}, Groups: []int{0, 1}, Steps: steps}
}

func (p pair) propose(group int, head crossgroup.Head, lines ...string) {
	var commands []logitem.Draft
	for _, line := range lines {
		commands = append(commands, logitem.Draft{Args: componenttest.Words(line)})
	}
	draft := crossgroup.DraftPart(nil, head.Append(nil), binary.AppendUvarint(nil, 0), commands)
	p[group].Apply(draft.Encode())
}

// exchange does the work of the couriers until the outboxes are empty.
func (p pair) exchange(t *testing.T) {
	for busy := true; busy; {
		busy = false
		for _, sender := range p {
			c := crossgroup.Of(sender.Machine())
			for _, b := range c.Backlogs() {
				item, next := c.Delivery(b.Group, b.First, false)
				overlapping, _ := c.Delivery(b.Group, b.First, true)
				p[b.Group].Apply(item, overlapping)
				receiver, err := crossgroup.ParsePosition(p[b.Group].Apply(item)[1:]) // a new leader would repeat it
				if err != nil {
					t.Fatal(err)
				}
				sender.Apply(crossgroup.Trim(receiver, next))
				busy = true
			}
		}
	}
}

// checkFormats compares the snapshot fields and the delivery of a group that has pending parts with their expected bytes. The fields contain
// the items of the parts.
func checkFormats(t *testing.T, p pair) {
	delivery, _ := crossgroup.Of(p[0].Machine()).Delivery(1, 0, true)
	want := []string{
		"q\x00\x00\x00\x00\x00\x8d\x01\x02\x01\a\x00\x00\x00\x00\x00\x00\x00\x05\x00\x80\xe8\x96\u058d7\xd0\xf7\x96\u058d7\x01" +
			"\x02\x00\x01\x01\x87y\x01\x01\x01a\x01\x01\x00\x00\x00\x02\x00\x00\x00\x00\x00\x02\a\x00\x00\x00\x00\x00\x00\x00\x01\x00" +
			"\x80\xe8\x96\u058d7\xd0\xf7\x96\u058d7\x02\x02\x00\x01\x01\x87y\x01\x01\x01a\x01\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00" +
			"\x00\xd0\xf7\x96\u058d7\x00\x01\x01\x00\x80\xe8\x96\u058d7\x02\x0f\x01\x01\a\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01" +
			"\x00\x0f\x01\x02\a\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00",
		"p\x00\x00\x00\x80\xe8\x96\u058d7\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00j\x00\x04\x14redraft-propose-partA\x01\a\x00\x00" +
			"\x00\x00\x00\x00\x00\x02\x00\x01\x00\x00\x00\x00\x1e\xa0r\xa2S\xb7\x00/\x0f\x99[\xc0\x92'\xb5e\x0f ?\xd8\xd4 ?\xd8\xd4(" +
			"\xe2\xe7\a\x00@\x00\x00\x06layout\t\x00\x00\x00\x00\x00\x00\x00\x02\x01\x00\x0e\x00\x04\x05RPUSH\x01a\x011\x012",
		"p\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00I\x00\x04\x14redraft-propose-part\x18\x02\a\x00\x00\x00\x00\x00" +
			"\x00\x00\x02\x00\x01\x00\x00\x00\x01\x00\x03\x02\x00\x01\x01\x01\x00\x01\x00\x16\x00\x05\x05LMOVE\x01a\x01b\x04LEFT\x04L" +
			"EFT",
		"\x00\x05\x0fredraft-deliver\x110 6 1893456000000\x1e\x01\x01\a\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01\x00\x01\x02\a" +
			"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x012\boverlaps",
	}
	if got := append(p[0].Fields(), string(delivery)); !slices.Equal(got, want) {
		t.Errorf("the bytes are %+q", got)
	}
}

// checkRefusedFlush: a flush that has waited is refused, because a key is held in a slot that has arrived since. Only the commands of its own
// part may be refused with it.
func checkRefusedFlush(p pair) {
	p.propose(1, headOf(101), "DEL b")
	p.propose(1, crossgroup.Head{ID: headOf(102).ID, Groups: []int{1}}, "FLUSHDB", "SET b overtakes")
	p.propose(1, crossgroup.Head{ID: headOf(103).ID, Groups: []int{1}}, "RPUSH b later")
	p.move(ownership.Attempt{From: 0, To: 1, Number: 2, Slots: slots.Range(11000, 12000)})
	p.propose(1, headOf(104), "DEL d")
	p[1].Apply(crossgroup.Closing(headOf(101).ID, 0))
	p[1].Want("RPOP b", `"later"`)
	p[1].Want("LLEN b", ":1")
	p[1].Apply(crossgroup.Closing(headOf(104).ID, 0))
}

// checkShardChannel: a slot must not move while a pending part has yet to publish in it.
func checkShardChannel(t *testing.T, p pair) {
	p.propose(0, headOf(105), "SPUBLISH a message")
	a := ownership.Attempt{From: 0, To: 1, Number: 3, Slots: slots.Range(15000, 16000)}
	if got := p[0].Apply(moves.Leave(a), moves.Freeze(a)); got != "+BUSY" {
		t.Errorf("freezing the slot answers %s", got)
	}
	p[0].Apply(moves.Abort(a), crossgroup.Closing(headOf(105).ID, 1))
}

// checkExpiredHeldKey: a transaction holds a key for reading, and the key expires. GET is refused then. So a script must not even begin,
// because a refusal within it would be an error.
func checkExpiredHeldKey(t *testing.T, p pair) {
	l := p[0]
	l.Do("SET {a}short value PX 100")
	p.propose(0, headOf(106), "GET {a}short")
	l.Wait(200 * time.Millisecond)
	for _, line := range []string{
		"GET {a}short",
		`EVAL "return redis.call('GET', KEYS[1])" 1 {a}short`,
		`EVAL_RO "return redis.call('GET', '{a}short')" 1 a`,
	} {
		spec, args, _, _ := l.Machine().ReadItem(logitem.Append(nil, 0, componenttest.Words(line)), nil)
		var out reply.Recorder
		calls := []machine.Call{{Spec: spec, Args: args, Out: &out, User: "default"}}
		if l.Machine().Read(0, 1, calls); !calls[0].Refused {
			t.Errorf("%s answers %s, want a refusal", line, out.String())
		}
	}
	l.Apply(crossgroup.Closing(headOf(106).ID, 1))
}

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, crossgroup.Component(), func(l *componenttest.Log) {
		p := newPair(t, l)
		both := []int{0, 1}

		// The first has a token. The second waits for it, and borrows a key.
		first := headOf(1)
		token := tokens.NewToken([]byte("token"), "default", 15495)
		first.Once = crossgroup.Once{Token: token[:], Layout: []byte("layout")}
		first.Ticket = logitem.Ticket{Number: 9, Since: 1}
		p.propose(0, first, "RPUSH a 1 2")
		p.propose(1, first, "RPUSH b 3")
		p.propose(1, headOf(2, crossgroup.Step{Kind: crossgroup.Borrowed, Groups: both, Keys: []int{2}}), "LMOVE a b LEFT LEFT")
		p.propose(0, headOf(2, crossgroup.Step{Kind: crossgroup.Borrowed, Groups: both, Keys: []int{1}}), "LMOVE a b LEFT LEFT")
		checkFormats(t, p)
		l.Apply(crossgroup.Pause("backup"))
		l.Apply(crossgroup.Resume("backup"), crossgroup.Readmit())
		p.exchange(t)
		p[1].Want("LINDEX b 0", `"1"`)

		// Two pops, of which the first is cancelled.
		for serial := uint64(3); serial <= 4; serial++ {
			for group, key := range []string{"a", "b"} {
				head := headOf(serial, crossgroup.Step{Kind: crossgroup.Claimed, Groups: both, Keys: []int{1 - group}})
				head.Pops = true
				p.propose(group, head, "BLPOP "+key+" 0")
			}
		}
		l.Apply(crossgroup.Cancel(headOf(3).ID))
		p.exchange(t)
		l.Want("LLEN a", ":1")
		p[1].Want("LLEN b", ":1")

		checkRehearsals(t, p)
		checkChangesAfterRehearsal(t, p)
		checkRefusedFlush(p)
		checkShardChannel(t, p)
		checkExpiredHeldKey(t, p)
		checkMessages(t, p)

		// One part is missing: the coordinator says so, or has died, or the group is gone.
		p.propose(0, headOf(205), "DEL a")
		l.Apply(crossgroup.Closing(headOf(205).ID, 1))
		p.propose(0, headOf(206), "DEL a")
		p.exchange(t)
		p[1].Wait(3 * time.Second)
		p.exchange(t)
		p.propose(0, headOf(207), "DEL a")
		l.Apply(crossgroup.Forget(1, true))
		l.Want("LLEN a", ":1")
		if got := crossgroup.Of(l.Machine()).Status(); got.Pending != 0 || got.Broken != 1 {
			t.Fatalf("the status is %+v", got)
		}

		checkOrder(t, p)
		checkLostData(t, p)
	})
}
