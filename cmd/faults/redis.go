package faults

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// startRedis starts a redis-server to mirror the change feed. It does nothing if redis-server is not installed, except in CI, where that is
// an error. The server listens only on a Unix socket, so no fault reaches it.
func (c *cluster) startRedis() error {
	bin, err := exec.LookPath("redis-server")
	if err != nil {
		if os.Getenv("REDRAFT_CI") == "1" {
			return err
		}
		return nil
	}
	dir := filepath.Join(c.root, "redis")
	c.redis = &node.Node{ID: "redis", Bin: bin, Dir: dir, Log: dir + ".log", Addr: dir + ".sock",
		Args:   []string{"--port", "0", "--unixsocket", dir + ".sock", "--dir", dir, "--save", "", "--enable-debug-command", "yes"},
		Launch: c.processes[0].Launch,
		Dialer: func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", addr)
		}}
	if err := errors.Join(os.Mkdir(dir, 0o700), c.redis.Start()); err != nil {
		return err
	}
	return testbed.Await("redis-server does not start", func() error {
		_, err := c.redis.Ask(testbed.Timeout, "PING")
		return err
	})
}

// saveRedis writes the data and the log of the redis-server to a directory.
func (c *cluster) saveRedis(dir string) error {
	if c.redis == nil {
		return nil
	}
	_, err := c.redis.Ask(testbed.Timeout, "SAVE")
	return errors.Join(err, c.redis.Save(dir))
}
