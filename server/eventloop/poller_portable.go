//go:build !linux || portable

package eventloop

import (
	"errors"
	"net"
)

// Without epoll a Loop has no poller, and serves only connections that implement Notifier. In this file, only newPoller is ever called.

type (
	poller struct{}
	event  struct{}
)

func newPoller() (*poller, error) { return nil, nil }

func (*poller) close()                     {}
func (*poller) add(net.Conn, uint64) error { return errors.ErrUnsupported }
func (*poller) get(bool) []event           { return nil }
func id(*event) uint64                     { return 0 }
func disconnected(*event) bool             { return false }
