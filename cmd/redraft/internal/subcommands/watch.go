package subcommands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/cmd/redraft/top"
)

func topCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "top", Usage: "[HOST:PORT]",
		Summary: "watch a cluster in the terminal: nodes, charts, events, clients and keys",
		Define: func(flags *pflag.FlagSet) cli.Run {
			connFlags := remote.AddFlags(env, flags)
			timeout := flags.Duration("timeout", 3*time.Second, "timeout for connecting")
			return func([]string) error { return runTop(env, connFlags, *timeout) }
		},
	}
}

// runTop shows a node and its cluster in the terminal. A timeout of 0 means no limit.
func runTop(env *cli.Env, connFlags *remote.Flags, timeout time.Duration) error {
	server, err := connFlags.Server()
	if err != nil {
		return err
	}
	if timeout < 0 {
		return errors.New("--timeout must not be negative")
	}
	if !isTerminal(env.Stdout) {
		return errors.New("the output is not a terminal; scripts can use `redraft status --json` and `redis-cli INFO`")
	}
	err = top.Run(env.Context, top.Options{
		Addr:  server.Addr,
		Login: observe.Login{User: server.User, Password: server.Password},
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, cmp.Or(timeout, math.MaxInt64))
			defer cancel()
			return server.At(addr).Dial(ctx)
		},
	})
	if observe.NeedsLogin(err) {
		return fmt.Errorf("%w Give the password with --pass, or in %s", err, remote.PasswordVariable)
	}
	return err
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
