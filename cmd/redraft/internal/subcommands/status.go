package subcommands

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/cmd/redraft/internal/status"
)

func statusCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "status", Usage: "[HOST:PORT] [--json] [--wait DURATION]",
		Summary: "show the cluster's nodes, groups, work in progress and problems",
		Details: "You can ask any node. The exit status is 0 if nothing needs attention, 1 on error, 2 if there are warnings, and 3 if the " +
			"cluster is rejecting commands. With --wait, it is 0 as soon as the cluster is healthy, and 4 on timeout.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			o := status.Options{Out: env.Stdout, Progress: env.Stderr}
			flags.BoolVar(&o.JSON, "json", false, "print JSON, for scripts")
			flags.DurationVar(&o.Wait, "wait", 0,
				"wait up to this long until writes succeed, all nodes are up and caught up, new nodes have become voters, and nothing is moving")
			timeout := flags.Duration("timeout", 10*time.Second, "timeout for each reply from the node")
			connFlags := remote.AddFlags(env, flags)
			return func([]string) error { return runStatus(env, connFlags, *timeout, o) }
		},
	}
}

func runStatus(env *cli.Env, connFlags *remote.Flags, timeout time.Duration, o status.Options) error {
	server, err := connFlags.Server()
	switch {
	case err != nil:
		return err
	case o.Wait < 0:
		return errors.New("--wait must not be negative")
	case timeout <= 0:
		return errors.New("--timeout must be positive")
	}
	o.Addr = server.Addr
	o.Fetch = func(ctx context.Context) (overview.Cluster, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		c, err := overview.Fetch(ctx, server.ConnectAt, server.Addr)
		return c, server.Explain(err)
	}
	exit, err := status.Run(env.Context, o)
	if err == nil && exit != status.ExitOK {
		return &cli.ExitError{Status: exit}
	}
	return err
}
