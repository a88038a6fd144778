package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/server/config"
)

// supervisor returns "systemd" if systemd has started this process and waits for its notifications, and "" otherwise.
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
	switch text, fromNode := strings.CutPrefix(output, "redraft: "); {
	case err != nil && fromNode:
		return errors.New(text)
	case err != nil:
		fmt.Fprint(os.Stderr, output)
		return fmt.Errorf("daemonize: %w", err)
	}
	fmt.Fprint(os.Stderr, output)
	return nil
}

// startTimeout is how long systemd, or the command that has detached the node, waits for the node to be ready. It counts from the moment
// when the directory and all ports are open. After it the start counts as a success: a node may wait for other nodes for any time.
const startTimeout = 3 * time.Second

// notifyOfStart adds hooks to c that tell the notifier how the start goes. The caller calls stop before it closes the node.
func notifyOfStart(c *cluster.Options, notifier *daemon.Notifier) (stop func()) {
	timer := time.AfterFunc(time.Hour, notifier.Started)
	timer.Stop() // OnBound starts it
	c.OnBound = func(string) { timer.Reset(startTimeout) }
	if find := c.Join; find != nil {
		c.Join = func(ctx context.Context, ask cluster.AskFunc) (string, error) {
			addr, err := find(ctx, ask)
			if err != nil {
				notifier.Waiting("waiting to reach its cluster: " + oneLine(err.Error()))
			}
			return addr, err
		}
	}
	return func() { timer.Stop() }
}

// writePidfile writes the id of this process to a file, and returns a function that removes the file. It does nothing if path
// is empty. A failure is only a warning, as in Redis: the stock redis.conf names a path that only root can write.
func writePidfile(path string, log *slog.Logger) (remove func()) {
	if path == "" {
		return func() {}
	}
	if err := os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		log.Warn("the node runs without a pidfile; set pidfile to a path that it can write", "error", err)
		return func() {}
	}
	return func() { _ = os.Remove(path) }
}
