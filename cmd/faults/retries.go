package faults

import (
	"context"
	"errors"
	"sync"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/retry"
)

const (
	retriers     = 3   // clients with tokens; as many have none
	firstRetrier = 210 // above the numbers of the bulk clients
	leastTokens  = 20  // without which a run proves nothing
)

// retryClients are the clients that repeat their writes until they get a reply.
type retryClients struct {
	enabled             bool
	withTokens, control []*retry.Client
}

// prepare makes the cluster keep tokens for longer than any clock of a run is wrong.
func (rc *retryClients) prepare(c *cluster) error {
	rc.enabled = true
	_, err := c.askLeader("tokens", "CONFIG", "SET", "once-keep-seconds", "86400")
	return err
}

// start starts the clients. They take their settings from the workers that client returns.
func (rc *retryClients) start(ctx context.Context, running *sync.WaitGroup, client func(id int) *worker) {
	for i := 0; rc.enabled && i < 2*retriers; i++ {
		w := client(firstRetrier + i)
		c := &retry.Client{ID: w.id, Tokens: i < retriers, Tags: []string{busyTag(0), busyTag(3), busyTag(5), busyTag(6)},
			Nodes: w.nodes, Dial: w.dial, Rand: w.rnd, Transient: transient}
		if c.Tokens {
			rc.withTokens = append(rc.withTokens, c)
		} else {
			rc.control = append(rc.control, c)
		}
		running.Go(func() { c.Run(ctx) })
	}
}

// transient reports whether a fault or a redirection can have caused an error.
func transient(err error) bool { return outcome(err) != history.Acknowledged }

// check lets the clients complete their last writes, compares the keys with their replies, and counts their work.
func (rc *retryClients) check(c *cluster, t *totals) error {
	var errTokens, errControl error
	t.tokens, errTokens = retry.Check(rc.withTokens, c.askFirst)
	t.control, errControl = retry.Check(rc.control, c.askFirst)
	return errors.Join(errTokens, errControl)
}
