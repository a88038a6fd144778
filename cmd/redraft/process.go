package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/server/config"
)

// supervisor returns "systemd" if systemd has started this process and waits for its reports, and "" otherwise.
func supervisor(c *config.Config) string {
	if daemon.Supervised(c.Get("supervised")) {
		return "systemd"
	}
	return ""
}

// mustDetach reports whether this process has to start the node in the background. As in Redis, daemonize has no effect under systemd.
func mustDetach(c *config.Config) bool {
	return c.Bool("daemonize") && !daemon.Detached() && supervisor(c) == ""
}

// detach starts the node in the background. If the node ends during its start, detach returns the node's error.
func detach() error {
	output, err := daemon.Detach()
	switch text, isOwn := strings.CutPrefix(output, "redraft: "); {
	case err != nil && isOwn:
		return errors.New(text)
	case err != nil:
		fmt.Fprint(os.Stderr, output)
		return fmt.Errorf("daemonize: %w", err)
	}
	fmt.Fprint(os.Stderr, output)
	return nil
}

// startTimeout is how long systemd, or the command with daemonize, waits for a node to be ready after the node has opened its directory
// and its ports. Then the start counts as a success, because a node may have to wait for other nodes for any length of time.
const startTimeout = 3 * time.Second

// reportStart changes c so that the reporter hears how the start goes. The caller calls stop before it closes the node.
func reportStart(c *cluster.Options, reporter *daemon.Reporter) (stop func()) {
	timer := time.AfterFunc(time.Hour, reporter.Started)
	timer.Stop()
	c.OnBound = func(string) { timer.Reset(startTimeout) }
	if find := c.Join; find != nil {
		c.Join = func(ctx context.Context, ask cluster.AskFunc) (string, error) {
			addr, err := find(ctx, ask)
			if err != nil {
				reporter.Waiting("waiting to reach its cluster: " + oneLine(err.Error()))
			}
			return addr, err
		}
	}
	return func() { timer.Stop() }
}

// writePidfile writes the id of this process to a file, and returns a function that removes the file. It does nothing if path
// is empty.
func writePidfile(path string) (remove func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	if err := os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		return nil, err
	}
	return func() { _ = os.Remove(path) }, nil
}
