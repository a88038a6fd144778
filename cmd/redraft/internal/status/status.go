// Package status implements `redraft status`: it prints package overview's assessment, and can wait until the cluster is healthy.
package status

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/server/resp/client"
)

// The exit statuses. As for all subcommands, 1 means an error.
const (
	ExitOK       = 0
	ExitWarning  = 2
	ExitCritical = 3
	ExitTimeout  = 4 // the cluster was still not healthy after Options.Wait
)

// pollInterval is the pause between two polls of the cluster.
const pollInterval = 250 * time.Millisecond

// Options say what Run does.
type Options struct {
	Fetch    func(context.Context) (overview.Cluster, error) // must have its own timeout
	Addr     string                                          // the address of the node that Fetch asks
	JSON     bool
	Wait     time.Duration // how long to wait for a healthy cluster; 0 checks only once
	Out      io.Writer     // receives the report on the cluster
	Progress io.Writer     // receives a line whenever the reason for waiting changes
}

// Run prints the state of a cluster, and returns the exit status. It returns an error if the last attempt to fetch the state failed.
func Run(ctx context.Context, o Options) (exit int, err error) {
	c, err := o.await(ctx)
	if err != nil {
		return 0, err
	}
	if o.JSON {
		encoder := json.NewEncoder(o.Out)
		encoder.SetIndent("", "  ")
		err = encoder.Encode(c)
	} else {
		_, err = io.WriteString(o.Out, screen(&c))
	}
	return o.exitStatus(&c), err
}

func (o Options) exitStatus(c *overview.Cluster) int {
	switch {
	case o.Wait > 0 && obstacle(c) != "":
		return ExitTimeout
	case o.Wait > 0 || c.Severity == overview.OK:
		return ExitOK
	case c.Severity == overview.Warning:
		return ExitWarning
	}
	return ExitCritical
}

// obstacle returns why the cluster is not healthy yet, or an empty string.
func obstacle(c *overview.Cluster) string {
	if !c.Writable {
		return c.Headline
	}
	return c.Pending
}

// await polls the cluster until it is healthy or the time is up, and returns the last result. The node may be restarting, so await retries
// after most errors.
func (o Options) await(ctx context.Context) (overview.Cluster, error) {
	deadline := time.Now().Add(o.Wait)
	shown := ""
	for {
		c, err := o.Fetch(ctx)
		if replyCode(err) == "BUSY" {
			c = overview.Busy(o.Addr)
			err = nil
		}
		reason := obstacle(&c)
		if err != nil {
			reason = describe(err)
		}
		switch {
		case o.Wait == 0 || reason == "" || isPermanent(err):
			return c, err
		case !time.Now().Before(deadline):
			_, _ = fmt.Fprintf(o.Progress, "gave up after %v: %s\n", o.Wait, reason)
			return c, err
		case reason != shown:
			_, _ = fmt.Fprintln(o.Progress, "waiting:", reason)
			shown = reason
		}
		select {
		case <-ctx.Done():
			return c, ctx.Err()
		case <-time.After(min(pollInterval, time.Until(deadline))):
		}
	}
}

// describe returns the text of an error without the local address of its connection, which differs for each attempt.
func describe(err error) string {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Source == nil {
		return err.Error()
	}
	return strings.Replace(err.Error(), op.Source.String()+"->", "", 1)
}

// isPermanent reports whether an error will not go away by waiting.
func isPermanent(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted || slices.Contains([]string{"NOAUTH", "WRONGPASS", "NOPERM", "DENIED"}, replyCode(err)) ||
		errors.Is(err, overview.ErrNotRedraft) || errors.Is(err, client.ErrProtocol)
}

// replyCode returns the first word of an error reply, or an empty string for any other error.
func replyCode(err error) string {
	reply, _ := errors.AsType[client.Error](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}
