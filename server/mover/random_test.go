package mover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A follower is a machine that applies a log only when it is asked to.
type follower struct {
	*fsm.Machine
	log  *fakeLog
	mu   sync.Mutex
	next int
}

func (w *world) newFollower(group int) *follower {
	f := &follower{Machine: fsm.New(), log: w.logs[group]}
	if group > 0 {
		f.Machine = fsm.NewDataMachine(group)
	}
	f.OnOwnership(func(*fsm.Ownership) { w.wake() })
	f.catchUp()
	return f
}

func (f *follower) catchUp() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log.mu.Lock()
	entries := f.log.entries
	f.log.mu.Unlock()
	for ; f.next < len(entries); f.next++ {
		applyEntry(f.Machine, uint64(f.next+1), entries[f.next], nil)
	}
}

// drives makes a Mover run on the follower, like a leader that does not know yet that it is deposed.
func (f *follower) drives(c *Config) {
	c.Machine = f.Machine
	c.WaitLinearizable = func(_ context.Context, group int) error {
		if group == c.Group {
			f.catchUp()
		}
		return nil
	}
}

func TestLastKeysAreReadAfterFreezeWasAppliedHere(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.want(":1", "INCR", "k")
	w.plan(slotsOf("k"), 1)
	f := w.newFollower(0)
	w.start(0, func(c *Config) {
		f.drives(c)
		c.BeforeStep = func(step Step) {
			if step == Freeze {
				w.want(":2", "INCR", "k")
			}
		}
	})
	w.awaitRest()
	w.want(":3", "INCR", "k")
}

// A chaos loses, delays and repeats the proposals of drivers, and kills the drivers.
type chaos struct {
	*world
	mu     sync.Mutex
	random *rand.Rand
	late   []func()
	killed map[Step]int
}

func (c *chaos) intN(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

// deliverLate applies a random earlier proposal. Recent ones are more likely.
func (c *chaos) deliverLate() {
	c.mu.Lock()
	deliver := func() {}
	if n := len(c.late); n > 0 {
		deliver = c.late[n-1-c.random.IntN(1+c.random.IntN(min(n, 40)))]
	}
	c.mu.Unlock()
	deliver()
}

func (c *chaos) propose(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
	deliver := func() { _, _, _ = c.world.propose(ctx, group, items...) }
	c.mu.Lock()
	c.late = append(c.late, deliver)
	c.mu.Unlock()
	switch c.intN(16) {
	case 0:
		return nil, 0, errUnknown
	case 1:
		deliver()
		return nil, 0, errUnknown
	case 2, 3, 4, 5:
		c.deliverLate()
	}
	return c.world.propose(ctx, group, items...)
}

// drive runs one driver after the other until ctx ends. Each dies before a random step, which may be applied later all the same.
func (c *chaos) drive(ctx context.Context, group int, f *follower, write func()) {
	for ctx.Err() == nil {
		life, die := context.WithCancel(ctx)
		d := c.start(group, func(config *Config) {
			if f != nil {
				f.drives(config)
			}
			var step Step
			config.MaxItem = func() int { return 4096 }
			config.BeforeStep = func(s Step) { step = s; write() }
			config.Leads = func() bool { return life.Err() == nil }
			config.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
				replies, index, err := c.propose(ctx, group, items...)
				if c.intN(25) != 0 {
					return replies, index, err
				}
				c.mu.Lock()
				defer c.mu.Unlock()
				c.killed[step]++
				die()
				return nil, 0, errUnknown
			}
		})
		<-life.Done()
		d.stop()
		die()
		if f != nil {
			_ = sleep(ctx, time.Duration(c.intN(20))*time.Millisecond) // two drivers at once abort each other's attempts
		}
	}
}

// write sends a random command to the groups and, unless they refuse it, to the reference. The answers must be the same.
func (c *chaos) write(reference *fakeLog, tag string) {
	n := c.intN(4)
	key, value := func(kind string) string { return fmt.Sprintf("{%s}%s%d", tag, kind, n) }, fmt.Sprint(c.intN(1000))
	commands := [][]string{{"INCR", key("n")}, {"INCR", key("n")}, {"RPUSH", key("l"), value}, {"LPOP", key("l")},
		{"HSET", key("h"), value[:1], value}, {"DEL", key("s")}, {"SET", key("s"), strings.Repeat(value, 1+c.intN(2000))},
		{"PEXPIREAT", key("h"), "99999999" + value}, {"RENAME", key("n"), key("renamed")}}
	words := commands[c.intN(len(commands))]
	if got, ok := c.do(words...); ok {
		if want := reference.do(words...); got != want {
			c.t.Errorf("%.40q answers %s, want %s", words, got, want)
		}
	}
}

func TestRandomFaults(t *testing.T) {
	t.Parallel()
	moves := 200
	if os.Getenv("REDRAFT_NIGHTLY") != "" {
		moves = 2000
	}
	seed := rand.Uint64()
	t.Log("seed", seed)
	c := &chaos{world: newWorld(t), random: rand.New(rand.NewPCG(seed, 0)), killed: map[Step]int{}}
	reference, tags := &fakeLog{Machine: fsm.New()}, []string{"a", "b", "c", "d"}
	var locks [4]sync.Mutex // the reference gets the commands of a slot in the same order
	var writes atomic.Int64
	write := func() {
		i := c.intN(len(tags))
		locks[i].Lock()
		defer locks[i].Unlock()
		c.write(reference, tags[i])
		writes.Add(1)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	stop := func() { cancel(); running.Wait() }
	defer stop()
	for group := range c.logs {
		f := c.newFollower(group)
		running.Go(func() { c.drive(ctx, group, nil, write) })
		if group == 1 {
			running.Go(func() { c.drive(ctx, group, f, write) })
		}
		running.Go(func() {
			for sleep(ctx, time.Millisecond) == nil {
				write()
				f.catchUp()
			}
		})
	}
	for range moves {
		set := slotsOf(tags[c.intN(len(tags))], tags[c.intN(len(tags))])
		c.plan(set, c.intN(3))
		if c.intN(4) == 0 {
			time.Sleep(time.Duration(c.intN(3000)) * time.Microsecond)
			c.change(clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: set}})
		}
		c.await("most moves", func() bool { return c.clusterMap().Moving().Len() <= 1 })
	}
	stop()
	for group := range c.logs {
		c.start(group, nil)
	}
	c.awaitRest()
	for _, deliver := range c.late {
		deliver()
	}
	c.awaitRest()
	for _, g := range c.clusterMap().Groups {
		if c.logs[g.Number].DigestSlots(slots.All()) != reference.DigestSlots(g.Slots) {
			t.Errorf("the keys of group %d differ from the reference", g.Number)
		}
	}
	t.Logf("%d writes, %d proposals, drivers killed at %v", writes.Load(), len(c.late), c.killed)
}
