package main

import (
	"fmt"
	"strconv"
	"time"
)

// cpuTime is the CPU time, user and system, that servers have used.
type cpuTime struct{ all, first time.Duration } // of all nodes together, and of the first one

// cpuTime asks the nodes how much CPU time they have used since they started.
func (c *cluster) cpuTime() (t cpuTime, err error) {
	for i, n := range c.nodes {
		for _, name := range []string{"used_cpu_sys", "used_cpu_user"} {
			text, err := infoField(n, "cpu", name)
			if err != nil {
				return t, err
			}
			seconds, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return t, fmt.Errorf("%s of %s: %w", name, n.ID, err)
			}
			t.all += time.Duration(seconds * float64(time.Second))
		}
		if i == 0 {
			t.first = t.all
		}
	}
	return t, nil
}

// cpuTimeDuring calls work, and returns the CPU time that the nodes have used meanwhile.
func (c *cluster) cpuTimeDuring(work func() error) (cpuTime, error) {
	before, err := c.cpuTime()
	if err == nil {
		err = work()
	}
	if err != nil {
		return cpuTime{}, err
	}
	after, err := c.cpuTime()
	return cpuTime{after.all - before.all, after.first - before.first}, err
}

// perCommand returns the µs for each command, on all nodes together and on the first one.
func (t cpuTime) perCommand(commands float64) (all, first float64) {
	return float64(t.all.Microseconds()) / commands, float64(t.first.Microseconds()) / commands
}
