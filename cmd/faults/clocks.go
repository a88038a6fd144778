package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// This file has the runs in which a minority of the wall clocks is wrong. No key may expire early in them.

// drawOffset returns the offset of a wrong clock: one to nine hours, mostly ahead.
func drawOffset(rnd *rand.Rand) time.Duration {
	offset := time.Duration(1+rnd.IntN(9)) * time.Hour
	if rnd.IntN(3) == 0 {
		return -offset
	}
	return offset
}

// setFirstClocks makes the clocks of the largest minority wrong before the nodes start. The node that creates the cluster may be among them.
func (c *cluster) setFirstClocks(rnd *rand.Rand) (err error) {
	for _, at := range rnd.Perm(len(c.nodes))[:(len(c.nodes)-1)/2] {
		offset := drawOffset(rnd)
		c.wrongClocks = append(c.wrongClocks, c.nodes[at])
		c.beganBehind = c.beganBehind || at == 0 && offset < 0
		err = errors.Join(err, c.nodes[at].SetClock(offset))
	}
	return err
}

// clockTurnPause is the least time between the correction of one clock and an error of another. A node reads the clocks one after the
// other, and must not find a majority of wrong ones.
const clockTurnPause = 2 * time.Second

// disturbClocks changes a wrong clock, or corrects it and makes another one wrong. Then it makes that node lead, or causes elections.
func (i *injector) disturbClocks() {
	at := i.rnd.IntN(len(i.wrongClocks))
	n := i.wrongClocks[at]
	if i.chance(35) {
		i.note("the clock of %s is corrected", n.ID)
		i.recordError(n.SetClock(0))
		time.Sleep(clockTurnPause)
		if other := i.others(n)[0]; !slices.Contains(i.wrongClocks, other) {
			n, i.wrongClocks[at] = other, other
		}
	}
	offset := drawOffset(i.rnd)
	i.note("the clock of %s is off by %v", n.ID, offset)
	i.recordError(n.SetClock(offset))
	i.wait(i.between(0, time.Second))
	if leads := i.leader(); leads != nil && i.chance(60) {
		_, err := leads.Ask(changePatience, "RAFT", "TRANSFER", n.ID)
		i.note("the leadership goes from %s to %s: %v", leads.ID, n.ID, err)
		i.wait(i.between(time.Second, 3*time.Second))
		return
	}
	oneOf((*injector).killSome, (*injector).killSome, (*injector).killAll, (*injector).isolate)(i)
}

// lastingTTL is the time to live of the lasting keys. It is longer than a run, and shorter than the offset of any wrong clock.
const lastingTTL = 50 * time.Minute

// lastingSlack is by how much the time of a log may run ahead in a whole run, because clocks are read over the network.
const lastingSlack = time.Second

// lastingKey returns the name of a lasting key. Its slot has static keys in a spread run.
func lastingKey(n int) string { return "lasting{" + staticTag(n) + "}" }

// storeLasting stores the lasting keys.
func (r *Run) storeLasting() error {
	r.lastingSince = time.Now()
	for n := range staticTags {
		if _, err := r.cluster.askLeader("lasting keys", "SET", lastingKey(n), "v", "PX", fmt.Sprint(lastingTTL.Milliseconds())); err != nil {
			return err
		}
	}
	return nil
}

// checkLasting returns an error if a lasting key is gone, or has lost more of its time to live than has passed.
func (r *Run) checkLasting() error {
	for n := range staticTags {
		left, err := r.cluster.askNumber("PTTL", lastingKey(n))
		if err != nil {
			return err
		}
		passed := time.Since(r.lastingSince)
		least := lastingTTL - passed - lastingSlack
		if r.cluster.beganBehind { // the time of the log may still be catching up
			least -= passed / 10
		}
		if left < least.Milliseconds() {
			return fmt.Errorf("%s: PTTL is %d after %v of %v", lastingKey(n), left, passed.Round(time.Millisecond), lastingTTL)
		}
	}
	return nil
}
