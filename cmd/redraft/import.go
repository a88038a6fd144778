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
	sourceFlag     string
	source, target string
	skip           bool
	tls            *tlsFlags
}

func newTransferFlags(flags *pflag.FlagSet, sourceFlag string) *transferFlags {
	f := &transferFlags{sourceFlag: sourceFlag, tls: newTLSFlags(flags)}
	_ = flags.MarkHidden("tls") // rediss:// says it for each side
	flags.StringVar(&f.source, sourceFlag, "", "`URL` of the other server, or of any node of a Redis Cluster: "+
		"redis://user:password@host:port, or rediss:// for TLS; the password may also be in "+sourcePasswordVariable)
	flags.StringVar(&f.target, "to", "redis://127.0.0.1:6379",
		"`URL` of any node of redraft; the password may also be in "+targetPasswordVariable)
	flags.BoolVar(&f.skip, "skip-unsupported", false, "count keys that have no place in redraft's data types, and go on without them")
	return f
}

func (f *transferFlags) options() (o transfer.Options, err error) {
	if o.Source, err = transfer.ParseURL(f.source); err != nil {
		return o, fmt.Errorf("--%s: %w", f.sourceFlag, err)
	}
	if o.Target, err = transfer.ParseURL(f.target); err != nil {
		return o, fmt.Errorf("--to: %w", err)
	}
	if *f.tls != (tlsFlags{}) && !o.Source.Secure && !o.Target.Secure {
		return o, errors.New("the flags for TLS need a URL that begins with rediss://")
	}
	f.tls.on = true
	o.Source.Password = cmp.Or(o.Source.Password, os.Getenv(sourcePasswordVariable))
	o.Target.Password = cmp.Or(o.Target.Password, os.Getenv(targetPasswordVariable))
	o.Source.PasswordVariable, o.Target.PasswordVariable = sourcePasswordVariable, targetPasswordVariable
	o.TLS, o.SkipUnsupported, o.Log = f.tls.config, f.skip, os.Stderr
	return o, nil
}

// importData copies the data of a running server into a cluster.
func importData(args []string) error {
	flags := subFlags("import")
	common := newTransferFlags(flags, "from")
	var o transfer.ImportOptions
	flags.BoolVar(&o.Overwrite, "overwrite", false, "accept a cluster that holds keys, and make it equal to the source: "+
		"other keys are deleted. This also continues an import that has failed")
	follow := flags.Bool("follow", false, "go on copying changes until Ctrl-C, and then make the last pass")
	flags.StringVar(&o.Changes, "changes", transfer.ByAuto, "`how` to find keys that change meanwhile: compare, "+
		"events (also if CONFIG is hidden; then set notify-keyspace-events to EA yourself), or auto")
	done, err := parseSub(flags, args, 0)
	if done || err != nil {
		return err
	}
	if !slices.Contains([]string{transfer.ByAuto, transfer.ByEvents, transfer.ByComparing}, o.Changes) {
		return errors.New("import: --changes takes auto, events or compare")
	}
	if o.Options, err = common.options(); err != nil {
		return fmt.Errorf("import: %w", err)
	}
	ctx, awaitStop, release := importSignals()
	defer release()
	if *follow {
		o.Follow = awaitStop
	}
	began := time.Now()
	s, err := transfer.Import(ctx, o)
	if err != nil {
		return fmt.Errorf("import: %w", err)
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

// compareData succeeds if a cluster has the same data as another server.
func compareData(args []string) error {
	flags := subFlags("compare")
	common := newTransferFlags(flags, "with")
	most := flags.Int("show", 100, "`number` of differences that are named; all are counted")
	if done, err := parseSub(flags, args, 0); done || err != nil {
		return err
	}
	o, err := common.options()
	if err != nil {
		return fmt.Errorf("compare: %w", err)
	}
	shown := 0
	c, err := transfer.Compare(context.Background(), o, func(difference string) {
		if shown++; shown <= *most {
			fmt.Println(difference)
		}
	})
	switch {
	case err != nil:
		return fmt.Errorf("compare: %w", err)
	case c.Differences > 0:
		return fmt.Errorf("compare: the data are not equal: %d difference(s); the other server has %d keys and %d function libraries",
			c.Differences, c.Keys, c.Libraries)
	}
	fmt.Printf("equal: %d keys and %d function libraries; %d keys skipped\n", c.Keys-int64(c.Skipped), c.Libraries, c.Skipped)
	return nil
}
