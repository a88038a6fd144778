package fsm_test

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
)

var (
	twinsSeed = flag.Uint64("twins.seed", 0, "first seed of TestTwins; 0 means 1, or a random seed in the nightly run")
	twinsRuns = flag.Uint64("twins.runs", testsize.Of[uint64](2, 300), "number of seeds in TestTwins")
)

// TestTwins applies random entries to two groups while slots move between them. The three copies of a group differ in everything that
// Apply must not depend on:
//
//   - The leader answers clients, reports keyspace events, and sends the slots.
//   - The second copy answers too, and is often replaced by a new machine that has loaded its snapshot.
//   - The third copy discards its replies, holds views, and frees memory at other times.
//
// The copies are compared after every entry, because many differences disappear a few entries later.
func TestTwins(t *testing.T) {
	t.Parallel()
	first := *twinsSeed
	if first == 0 {
		first = testsize.Of(1, rand.Uint64())
	}
	for i := range *twinsRuns {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) { newTwinCluster(t, first+i).run(600) })
	}
}

// A twin is one copy of a group, with its change feed and its replication stream.
type twin struct {
	*machinetest.Log
	feed   *machinetest.FeedLog
	stream *machinetest.ReplicationLog
}

func newTwin(t *testing.T, m *fsm.Machine) twin {
	l := &machinetest.Log{T: t, M: m}
	c := twin{l, &machinetest.FeedLog{Log: l}, &machinetest.ReplicationLog{Log: l}}
	fsm.ChangeFeedOf(m).SetSink(c.feed)
	c.stream.Listen()
	return c
}

// outcome describes the last entry, as far as that is cheap.
func (c twin) outcome(applied int) string {
	st := c.State()
	text := fmt.Sprintf("%d items, %d units of work, %d bytes, %d keys, %d tokens, %d blocked, feed and stream %x", applied, c.Work(),
		st.DataBytes(), st.Keys(), state.Of[once.Store](st).Len(), st.Blocked.Len(),
		machinetest.Checksum([][]byte{c.feed.Frames, c.stream.Data}))
	if st.Digest.Index == st.Index {
		text += ", state digest " + st.Digest.OfState
	}
	c.feed.Frames, c.stream.Data = nil, nil
	return text
}

// A twinGroup applies the same entries to three copies.
type twinGroup struct {
	t                        *testing.T
	leader, restored, silent twin
	index, term              uint64
	now                      *int64
	releaseView              func()
}

func newTwinGroup(t *testing.T, number int, now *int64) *twinGroup {
	root := fsm.New()
	g := &twinGroup{t: t, term: 1, now: now, releaseView: func() {}}
	for _, c := range []*twin{&g.leader, &g.restored, &g.silent} {
		*c = newTwin(t, root.NewSibling(number))
	}
	g.leader.M.Observe(func(string, bool) fsm.Observer { return func(fsm.EventClass, string, int, []byte) {} })
	return g
}

// applyTo applies the current entry to one copy, and returns the number of items that ran, with their replies.
func (g *twinGroup) applyTo(c twin, items [][]byte) (applied int, replies string) {
	recorders := make([]reply.Recorder, len(items))
	var sinks []any
	for i := 0; c != g.silent && i < len(items); i++ {
		recorders[i].Protocol3 = true
		sinks = append(sinks, &recorders[i])
	}
	applied = c.M.Apply(g.index, g.term, *g.now, g.index*0x9e3779b97f4a7c15, items, sinks)
	for i := range recorders {
		replies += recorders[i].String()
	}
	return applied, replies
}

// apply applies items to all copies, compares the outcomes, and returns the replies.
func (g *twinGroup) apply(items ...[]byte) string {
	g.index++
	applied, replies := g.applyTo(g.leader, items)
	want := g.leader.outcome(applied)
	for i, c := range []twin{g.restored, g.silent} {
		n, answered := g.applyTo(c, items)
		got := c.outcome(n)
		if got != want || c != g.silent && answered != replies {
			g.t.Fatalf("group %d, entry %d: %.300q\nthe leader: %s\n%.999q\ncopy %d: %s\n%.999q",
				c.Core().Group(), g.index, items, want, replies, i+2, got, answered)
		}
	}
	if applied < len(items) {
		replies += g.apply(items[applied:]...)
	}
	return replies
}

// step applies an item of a move.
func (g *twinGroup) step(it []byte) ownership.Answer {
	answer, _ := ownership.ParseStatus(strings.Trim(g.apply(it), "+\n"))
	return answer
}

// restore compares the snapshots of all copies, and replaces the second copy.
func (g *twinGroup) restore() {
	image := g.leader.Image()
	if !bytes.Equal(image, g.restored.Image()) || !bytes.Equal(image, g.silent.Image()) {
		g.t.Fatalf("group %d, entry %d: the snapshots differ", g.leader.Core().Group(), g.index)
	}
	m := g.leader.M.NewSibling(g.leader.Core().Group())
	err := m.Restore(bytes.NewReader(image))
	if err != nil {
		g.t.Fatal(err)
	}
	expectRestored(g.t, g.leader.State(), machinetest.Core(m).State())
	g.restored = newTwin(g.t, m)
}

// A twinCluster has group 0 and one data group.
type twinCluster struct {
	*twinItems
	groups  [2]*twinGroup
	attempt fsm.Attempt
	sender  *fsm.Sender // nil between moves
}

func newTwinCluster(t *testing.T, seed uint64) *twinCluster {
	c := &twinCluster{twinItems: newTwinItems(seed)}
	for number := range c.groups {
		c.groups[number] = newTwinGroup(t, number, &c.now)
	}
	c.groups[0].apply(fsm.SetLevel(fsm.NewestLevel), fsm.SetParameters(fsm.Setting{Name: "once-keep-seconds", Value: "1"}),
		fsm.StartReplication())
	for range 10 {
		c.groups[0].apply(c.sharedChange())
	}
	c.share()
	return c
}

func (c *twinCluster) share() {
	shared, _ := c.groups[0].leader.M.SharedItem()
	c.groups[1].apply(shared)
}

// owner returns the number of the group that owns the slot of a hash tag.
func (c *twinCluster) owner(tag string) int {
	if c.groups[0].leader.State().Serves(0, []byte(tag), false) {
		return 0
	}
	return 1
}

func (c *twinCluster) run(entries int) {
	for range entries {
		c.now += c.rnd.Int64N(300)
		c.tag = c.oneOf("a", "b", "c")
		owner := c.groups[c.owner(c.tag)]
		owner.apply(c.entry(owner.leader.M)...)
		c.disturb(c.groups[c.rnd.IntN(2)])
	}
	for _, g := range c.groups {
		g.restored.Check()
		g.restore()
	}
}

// disturb may do one of the things that happen between the writes of clients.
func (c *twinCluster) disturb(g *twinGroup) {
	n := c.rnd.IntN(100)
	switch {
	case n < 25:
		c.advanceMove()
	case n < 31:
		g.restore()
	case n < 35:
		g.releaseView()
		g.releaseView = freeze(g.silent.Log, 0)
		g.silent.M.Tidy(c.rnd.IntN(100))
	case n < 43:
		c.groups[0].apply(c.sharedChange())
	case n < 46:
		c.share()
	case n < 56:
		g.apply(c.housekeeping())
	case n < 57:
		g.term++
	case n < 62:
		c.keepPayload(g.leader.State().Databases[0])
	}
}

// advanceMove takes one step of a move, so that writes and restores meet every stage.
func (c *twinCluster) advanceMove() {
	if c.sender == nil {
		c.beginMove()
		return
	}
	a := c.attempt
	from, to := c.groups[a.From], c.groups[a.To]
	o := from.leader.M.Ownership()
	switch {
	case o.Stage == ownership.Given:
		end := fsm.Retake(a)
		if to.step(fsm.Take(a, o.Receipt)) == ownership.Taken {
			end = fsm.Drop(a)
		}
		from.step(end)
		c.endMove()
	case !c.sendPages(to) || c.rnd.IntN(30) == 0:
		from.step(fsm.Abort(a))
		to.step(fsm.CancelArrival(a))
		c.endMove()
	case o.Stage == ownership.Frozen:
		from.step(fsm.Give(a, c.sender.Receipt()))
	case c.rnd.IntN(4) == 0:
		from.step(fsm.Freeze(a))
	}
}

func (c *twinCluster) beginMove() {
	number := c.owner(c.tag)
	from, to := c.groups[number], c.groups[1-number]
	c.attempt = fsm.Attempt{From: number, To: 1 - number, Number: from.leader.M.Ownership().LastAttempt + 1, Slots: machinetest.SlotsOf(c.tag)}
	from.step(fsm.Leave(c.attempt))
	to.step(fsm.Arrive(c.attempt))
	var err error
	c.sender, err = from.leader.M.Send(c.attempt)
	if err != nil {
		from.t.Fatal(err)
	}
}

// sendPages sends what the target lacks. It returns false if a flush has ended the attempt.
func (c *twinCluster) sendPages(to *twinGroup) bool {
	for {
		page, err := c.sender.Next(2000 << c.rnd.IntN(8))
		if page == nil {
			return err == nil
		}
		if to.step(page) != ownership.OK {
			return false
		}
		if c.rnd.IntN(50) == 0 { // possibly between the pieces of a key
			to.restore()
		}
	}
}

func (c *twinCluster) endMove() {
	c.sender.Close()
	c.sender = nil
}
