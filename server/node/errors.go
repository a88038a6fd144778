package node

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/joining"
)

// openError explains err, an error from cluster.Open. It returns the cause of a shutdown, a permanent failure to join, or err itself with
// advice. ctx ends when the node shuts down, and opening is the context that was passed to Open.
func openError(ctx, opening context.Context, err error) error {
	var permanent *joining.Error
	switch {
	case ctx.Err() != nil:
		return stopError(ctx)
	case errors.As(context.Cause(opening), &permanent):
		return permanent
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("cluster port: %w%s", err, config.Advice(err, "--raft-port or --bind"))
	}
	return fmt.Errorf("%w%s", err, config.Advice(err, "--dir"))
}

// listenError adds advice to an error of Server.Listen.
func listenError(err error) error {
	flags := "--port or --bind"
	var network *net.OpError
	if errors.As(err, &network) && network.Net == "unix" {
		flags = "--unixsocket"
	}
	return fmt.Errorf("%w%s", err, config.Advice(err, flags))
}
