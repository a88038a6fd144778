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
		Name: "status", Usage: "[-h HOST] [-p PORT] [--json] [--wait DURATION]",
		Summary: "show the whole cluster: nodes, groups, running work, and what needs attention",
		Details: "Any node can be asked. The exit status is 0 if nothing needs attention, 1 after an error, 2 with warnings, and 3 if " +
			"commands are refused. With --wait it is 0 as soon as all is well, and 4 if the time runs out.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			o := status.Options{Out: env.Stdout, Progress: env.Stderr}
			flags.BoolVar(&o.JSON, "json", false, "print JSON, for scripts")
			flags.DurationVar(&o.Wait, "wait", 0,
				"wait at most this long until writes work, all nodes are up, have caught up and have their votes, and nothing moves")
			timeout := flags.Duration("timeout", 10*time.Second, "limit for one answer of the node")
			where := remote.AddFlags(env, flags)
			return func([]string) error { return runStatus(env, where, *timeout, o) }
		},
	}
}

func runStatus(env *cli.Env, where *remote.Flags, timeout time.Duration, o status.Options) error {
	server, err := where.Server()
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
