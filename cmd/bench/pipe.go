package main

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// measurePipe times redis-cli --pipe with a SET for each key, at the first node. It sends no WAIT, and the sample has no latencies.
func measurePipe(o *options, w workload, c *cluster) (sample, error) {
	var input []byte
	value := strings.Repeat("v", w.valueSize)
	for n := range o.keys {
		input = load.AppendRequest(input, "SET", load.Key(n), value)
	}
	host, port, _ := net.SplitHostPort(c.nodes[0].Addr)
	cmd := exec.Command("redis-cli", "-h", host, "-p", port, "--pipe")
	cmd.Stdin = bytes.NewReader(input)
	used := c.cpuTime()
	usedFirst := cpuTimeOf(c.nodes[0])
	began := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil { // redis-cli also fails after an error reply
		return sample{}, fmt.Errorf("redis-cli --pipe: %w: %.200s", err, out)
	}
	commands := float64(o.keys)
	return sample{
		rate:     commands / time.Since(began).Seconds(),
		cpu:      float64((c.cpuTime() - used).Microseconds()) / commands,
		cpuFirst: float64((cpuTimeOf(c.nodes[0]) - usedFirst).Microseconds()) / commands,
	}, nil
}
