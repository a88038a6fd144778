package main

import (
	"fmt"
	"time"
)

// measureIdle prints how much of a core the nodes use together while no client is connected.
func measureIdle(o *options, c *cluster) error {
	used, err := c.cpuTimeDuring(func() error {
		time.Sleep(o.length)
		return nil
	})
	if err == nil {
		fmt.Printf("%s: idle for %v: %.4f of a core\n", c.label, o.length, used.all.Seconds()/o.length.Seconds())
	}
	return err
}
