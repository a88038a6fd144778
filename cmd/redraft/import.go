package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
)

// The environment variables with the passwords of import and compare. Other users of the machine can see a command line.
const (
	sourcePasswordVariable = "REDRAFT_SOURCE_PASSWORD"
	targetPasswordVariable = "REDRAFT_TARGET_PASSWORD"
)

var errInterrupted = errors.New("interrupted before the end")

// transferFlags are the flags that import and compare have in common.
type transferFlags struct {
	sourceFlag, source string
	target             *remote.Flags
	skip               bool
}

func newTransferFlags(flags *pflag.FlagSet, sourceFlag string) *transferFlags {
	f := &transferFlags{sourceFlag: sourceFlag, target: remote.AddFlags(flags)}
	flags.StringVar(&f.source, sourceFlag, "", "`URL` of the other server, or of any node of a Redis Cluster: "+
		"redis://user:password@host:port, or rediss:// for TLS; the password may also be in "+sourcePasswordVariable)
	f.target.AddAddress("to", "redis://127.0.0.1:6379")
	flags.BoolVar(&f.skip, "skip-unsupported", false, "count keys that have no place in redraft's data types, and go on without them")
	return f
}

func (f *transferFlags) options() (o transfer.Options, err error) {
	if o.Source, err = transfer.ParseURL(f.source); err != nil {
		return o, fmt.Errorf("--%s: %w", f.sourceFlag, err)
	}
	if o.Target, err = f.target.Target(o.Source, targetPasswordVariable); err != nil {
		return o, err
	}
	o.Source.Password, o.Source.PasswordVariable = cmp.Or(o.Source.Password, os.Getenv(sourcePasswordVariable)), sourcePasswordVariable
	o.TLS, o.SkipUnsupported, o.Log = f.target.TLS, f.skip, os.Stderr
	return o, nil
}

// targetHelp ends the help of import and compare.
const targetHelp = "The connection flags name a node of redraft, whose password may also be in " + targetPasswordVariable +
	". The flags for certificates serve both sides."

func importCommand() cli.Command {
	return cli.Command{
		Name: "import", Usage: "--from redis://host:port [-h HOST] [-p PORT] [--follow] [--overwrite]",
		Summary: "copy the data of another server into a cluster",
		Details: "It copies all keys and function libraries of a running server, a managed service or a Redis Cluster. " + targetHelp,
		Define:  defineImport,
	}
}

func defineImport(flags *pflag.FlagSet) cli.Run {
	common := newTransferFlags(flags, "from")
	var o transfer.ImportOptions
	flags.BoolVar(&o.Overwrite, "overwrite", false, "accept a cluster that holds keys, and make it equal to the source: "+
		"other keys are deleted. This also continues an import that has failed")
	follow := flags.Bool("follow", false, "go on copying changes until Ctrl-C, and then make the last pass")
	flags.StringVar(&o.Changes, "changes", transfer.ByAuto, "`how` to find keys that change meanwhile: compare, "+
		"events (also if CONFIG is hidden; then set notify-keyspace-events to EA yourself), or auto")
	return func([]string) error { return importData(common, o, *follow) }
}

// importData copies the data of a running server into a cluster.
func importData(common *transferFlags, o transfer.ImportOptions, follow bool) (err error) {
	if !slices.Contains([]string{transfer.ByAuto, transfer.ByEvents, transfer.ByComparing}, o.Changes) {
		return errors.New("--changes takes auto, events or compare")
	}
	if o.Options, err = common.options(); err != nil {
		return err
	}
	ctx, awaitStop, release := importSignals()
	defer release()
	if follow {
		o.Follow = awaitStop
	}
	began := time.Now()
	s, err := transfer.Import(ctx, o)
	if err != nil {
		return err
	}
	fmt.Printf("imported in %v, of which the last pass took %v: redraft holds %d keys and %d function libraries\n",
		time.Since(began).Round(time.Millisecond), s.LastPass.Round(time.Millisecond), s.Keys, s.Libraries)
	fmt.Printf("%d keys copied (%.1f MB), %d deleted, %d skipped\n", s.Copied, float64(s.Bytes)/1e6, s.Deleted, s.Skipped)
	return nil
}

// importSignals handles signals until release is called. A signal ends ctx, so that the import can put the source's configuration back.
// After a call of awaitStop, the first SIGINT does not end ctx: it closes the channel that awaitStop has returned.
func importSignals() (ctx context.Context, awaitStop func() <-chan struct{}, release func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals, stop := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	var following atomic.Bool
	go func() {
		defer signal.Stop(signals) // one more signal ends the process at once
		for {
			select {
			case s := <-signals:
				if s == syscall.SIGINT && following.Swap(false) {
					close(stop)
					continue
				}
				cancel(errInterrupted)
			case <-ctx.Done():
			}
			return
		}
	}()
	return ctx, func() <-chan struct{} {
		following.Store(true)
		fmt.Fprintln(os.Stderr, "all keys are copied, and changes are followed. To finish, stop the writes to the source, and then press Ctrl-C")
		return stop
	}, func() { cancel(nil) }
}

func compareCommand() cli.Command {
	return cli.Command{
		Name: "compare", Usage: "--with redis://host:port [-h HOST] [-p PORT]",
		Summary: "exit with status 0 if a cluster has the same data as another server",
		Details: "Otherwise it names the keys that differ. " + targetHelp,
		Define: func(flags *pflag.FlagSet) cli.Run {
			common := newTransferFlags(flags, "with")
			most := flags.Int("show", 100, "`number` of differences that are named; all are counted")
			return func([]string) error { return compareData(common, *most) }
		},
	}
}

// compareData succeeds if a cluster has the same data as another server. It names up to most differences.
func compareData(common *transferFlags, most int) error {
	o, err := common.options()
	if err != nil {
		return err
	}
	shown := 0
	c, err := transfer.Compare(context.Background(), o, func(difference string) {
		if shown++; shown <= most {
			fmt.Println(difference)
		}
	})
	switch {
	case err != nil:
		return err
	case c.Differences > 0:
		return fmt.Errorf("the data are not equal: %d difference(s); the other server has %d keys and %d function libraries",
			c.Differences, c.Keys, c.Libraries)
	}
	fmt.Printf("equal: %d keys and %d function libraries; %d keys skipped\n", c.Keys-int64(c.Skipped), c.Libraries, c.Skipped)
	return nil
}
