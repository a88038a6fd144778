package main

import (
	"fmt"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// once compares plain writes with RAFT ONCE writes, each of which has a new token.
func once(o *options, name string, chosen []string) error {
	return feature{
		without: "without tokens",
		with:    "with tokens",
		prepare: func(c *cluster) error {
			if _, err := c.nodes[0].Ask(replyTimeout, "RAFT", "ONCE", "first", "SET", probeKey, "1"); err != nil {
				return fmt.Errorf("%s refuses a token: %w", name, err)
			}
			return nil
		},
		measure: func(w workload, c *cluster) (sample, error) {
			w.mix = []load.Share{{Command: load.SetOnce, Weight: 1}}
			return measure(o, w, c)
		},
	}.compare(o, name, chosen)
}
