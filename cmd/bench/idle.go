package main

import (
	"fmt"
	"time"
)

// measureIdle prints how much of a core the nodes use together while no client is connected. The kernel counts CPU time in steps of 10 ms,
// so a run should take a minute.
func measureIdle(o *options, c *cluster) error {
	before := c.cpuTime()
	time.Sleep(o.length)
	fmt.Printf("%s: idle for %v: %.4f of a core\n", c.label, o.length, (c.cpuTime()-before).Seconds()/o.length.Seconds())
	return nil
}
