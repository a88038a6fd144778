package subcommands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/resp/client"
)

// pingPause is the time between two attempts of ping with --wait.
const pingPause = 500 * time.Millisecond

func pingCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "ping", Usage: "[HOST:PORT] [--ready] [--safe-to-stop] [--wait 5m]",
		Summary: "exit with status 0 if a node is running, is ready, or is safe to stop",
		Details: "A node counts as running if it answers and belongs to a cluster, even if there is no leader. No password is needed, but " +
			"the check fails if the command line has a wrong one.",
		Define: (&pinger{env: env}).define,
	}
}

// pinger holds the options of redraft ping.
type pinger struct {
	env               *cli.Env
	server            remote.Server
	timeout, wait     time.Duration
	ready, safeToStop bool
}

func (p *pinger) define(flags *pflag.FlagSet) cli.Run {
	connFlags := remote.AddFlags(p.env, flags)
	flags.BoolVar(&p.ready, "ready", false,
		"also fail if the node cannot serve clients because it was removed, has not caught up, or cannot reach a majority")
	flags.BoolVar(&p.safeToStop, "safe-to-stop", false, "fail unless the node can be stopped now without any group losing its majority")
	flags.DurationVar(&p.wait, "wait", 0, "keep retrying for this long; a wrong password fails immediately")
	flags.DurationVar(&p.timeout, "timeout", 5*time.Second, "timeout for connecting and getting the reply")
	return func([]string) error { return p.run(connFlags) }
}

// run succeeds if the node is running. A node that asks for a password or is in protected mode also counts as running.
func (p *pinger) run(connFlags *remote.Flags) (err error) {
	if p.wait < 0 {
		return errors.New("--wait must not be negative")
	}
	if p.timeout <= 0 {
		return errors.New("--timeout must be positive, such as 5s")
	}
	p.server, err = connFlags.Server()
	if err != nil {
		return err
	}
	if err := p.repeat(); err != nil {
		return &cli.ExitError{Status: 1, Err: err}
	}
	return nil
}

// repeat checks the node until the check succeeds, the time is up, or the node definitely rejects the password.
func (p *pinger) repeat() error {
	end := time.Now().Add(p.wait)
	lastPrinted := ""
	for {
		err := p.attempt()
		if err == nil || !time.Now().Before(end) {
			return err
		}
		if isPasswordError(err) && !p.mayHaveOldPassword() {
			err = p.attempt()
			if err == nil || isPasswordError(err) { // the node may have caught up since the first attempt
				return err
			}
		}
		if text := cmdline.OneLine(err.Error()); text != lastPrinted {
			lastPrinted = text
			p.env.Notef("waiting: %s\n", text)
		}
		awake := p.env.Sleep(pingPause)
		if !awake {
			return err
		}
	}
}

// isPasswordError reports whether err is a reply that says that the password is wrong or missing.
func isPasswordError(err error) bool { return hasCode(err, "WRONGPASS", "NOAUTH") }

// mayHaveOldPassword reports whether the node may have missed a password change, because it has not caught up or cannot reach a leader. It
// also returns true if it cannot connect to the node.
func (p *pinger) mayHaveOldPassword() bool {
	ctx, cancel := context.WithTimeout(p.env.Context, p.timeout)
	defer cancel()
	c, err := p.server.Anonymous().Connect(ctx)
	if err != nil {
		return true
	}
	defer func() { _ = c.Close() }()
	_, err = c.Do("RAFT", "READY")
	return hasCode(err, "CLUSTERDOWN")
}

// attempt checks the node once.
func (p *pinger) attempt() error {
	ctx, cancel := context.WithTimeout(p.env.Context, p.timeout)
	defer cancel()
	c, err := p.server.Anonymous().Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if !p.server.PasswordInEnv || p.server.User != "" {
		if err := p.server.Login(c); err != nil {
			return err
		}
	} else if p.safeToStop {
		// The only benefit of logging in is that the reply to RAFT SAFETOSTOP then names the nodes involved. The password from the
		// environment may be another user's, so a failed login is ignored.
		_ = p.server.Login(c)
	}
	if p.ready || !p.safeToStop {
		if err := probe(p.env, c, p.ready); err != nil || !p.safeToStop {
			return err
		}
	}
	_, err = c.Do("RAFT", "SAFETOSTOP")
	if err != nil && strings.HasPrefix(err.Error(), "ERR unknown subcommand") {
		err = p.checkPrevious(ctx, c)
	}
	if isPasswordError(err) {
		return fmt.Errorf("the node is not safe to stop: %w", err)
	}
	if err != nil {
		return errors.New("the node is not safe to stop: " + strings.TrimPrefix(err.Error(), "ERR "))
	}
	p.env.Printf("SAFE TO STOP\n")
	return nil
}

// probe prints PONG if the node is running. If checkReady is set, it instead prints READY if the node can serve clients.
func probe(env *cli.Env, c *client.Conn, checkReady bool) error {
	if checkReady {
		if _, err := c.Do("RAFT", "READY"); err != nil {
			return fmt.Errorf("the node is not ready: %w", err)
		}
		env.Printf("READY\n")
		return nil
	}
	answer, err := c.Do("PING")
	switch {
	case refusesClient(err): // the node is running
	case hasCode(err, "LOADING"):
		return withWaitReason(c, err)
	case errors.Is(err, io.EOF):
		return errors.New("the node closed the connection")
	case err != nil:
		return err
	case answer != "PONG":
		return client.ErrProtocol
	}
	env.Printf("PONG\n")
	return nil
}

// withWaitReason extends a LOADING error with the reason why the node cannot join, if RAFT STATUS reports one. The reply to PING never
// includes that reason.
func withWaitReason(c *client.Conn, loading error) error {
	status, _ := c.Do("RAFT", "STATUS") // nil after an error
	if reason := replyField[string](status, "wait_reason"); reason != "" {
		return fmt.Errorf("%w (%s)", loading, reason)
	}
	return loading
}

// refusesClient reports whether an error reply to PING means that the node is running but does not admit this client. In protected mode, a
// node that has not caught up answers CLUSTERDOWN instead of DENIED.
func refusesClient(err error) bool { return hasCode(err, "NOAUTH", "DENIED", "CLUSTERDOWN") }

// hasCode reports whether err is an error reply whose first word is one of codes.
func hasCode(err error, codes ...string) bool {
	var refusal client.Error
	if !errors.As(err, &refusal) {
		return false
	}
	code, _, _ := strings.Cut(string(refusal), " ")
	return slices.Contains(codes, code)
}
