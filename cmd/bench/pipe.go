package main

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"slices"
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
	if c.password == "" { // the variable may be set for another system
		cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, passwordVariable+"=") })
	}
	var s sample
	used, err := c.cpuTimeDuring(func() error {
		began := time.Now()
		if out, err := cmd.CombinedOutput(); err != nil { // redis-cli also fails after an error reply
			return fmt.Errorf("redis-cli --pipe: %w: %.200s", err, out)
		}
		s.rate = float64(o.keys) / time.Since(began).Seconds()
		return nil
	})
	s.cpu, s.cpuFirst = used.perCommand(float64(o.keys))
	return s, err
}
