package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/node"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// pointInTime is the command line of redraft restore.
type pointInTime struct {
	from     []string
	cluster  string
	target   backup.Target
	nodeArgs []string // the file and the flags with which the new node runs
}

func restoreCommand() cli.Command {
	return cli.Command{
		Name: "restore", Usage: "--to-time TIME | --to-index N | --to-latest [--from PATH]… [file] [flags]", Files: true,
		Summary: "create a new cluster from backups and archives, at a point in time",
		Details: "It also takes the file and the flags with which the new node runs. docs/backups.md describes the steps.",
		Define:  new(pointInTime).define, PassOn: cmdline.Flags,
	}
}

func (p *pointInTime) define(flags *pflag.FlagSet) cli.Run {
	flags.StringArrayVar(&p.from, "from", nil,
		"`path` of a backup, or of a directory with backups or archives; may be repeated; without it, backup-dir and archive-dir")
	flags.StringVar(&p.cluster, "cluster", "", "`id` of the old cluster, if there are files of several")
	at := flags.String("to-time", "", "restore all entries with a timestamp up to this `time`, such as 2026-12-17T10:00:00Z")
	flags.Uint64Var(&p.target.Index, "to-index", 0, "restore all entries up to this `index`")
	latest := flags.Bool("to-latest", false, "restore all that the backups and archives have")
	return func(args []string) error {
		p.nodeArgs = args
		if err := p.setTarget(*at, *latest); err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return p.run(ctx)
	}
}

// setTarget checks that the flags name one target, and reads the time at.
func (p *pointInTime) setTarget(at string, latest bool) (err error) {
	if given := []bool{at != "", p.target.Index != 0, latest}; len(slices.DeleteFunc(given, func(b bool) bool { return !b })) != 1 {
		return errors.New("give one of --to-time, --to-index (1 or more) and --to-latest; " +
			"to load one RDB file or AOF, run `redraft --restore FILE` instead")
	}
	if at == "" {
		return nil
	}
	if p.target.Time, err = time.Parse(time.RFC3339, at); err != nil || p.target.Time.Unix() <= 0 {
		return fmt.Errorf("--to-time %q: want a time with its zone, such as 2026-12-17T10:00:00Z", at)
	}
	return nil
}

// nodeOptions reads the file and the flags of the new node.
func (p *pointInTime) nodeOptions() (node.Options, error) {
	line, err := cmdline.Parse(p.nodeArgs, os.Getenv)
	switch {
	case errors.Is(err, syscall.EISDIR):
		return node.Options{}, fmt.Errorf("%w; each directory with backups or archives needs its own --from", err)
	case err != nil:
		return node.Options{}, err
	case line.Node.Restore != "" || line.Version || line.Check:
		return node.Options{}, errors.New("--restore, --version and --check-config are not for this subcommand; --from names a backup")
	}
	return line.Node, nil
}

// run writes the old state to a snapshot in the data directory, and creates the cluster from that. Meanwhile the directory is
// locked, and marked so that no node creates an empty cluster in it.
func (p *pointInTime) run(ctx context.Context) error {
	o, err := p.nodeOptions()
	if err != nil {
		return err
	}
	offline, err := newOffline(o)
	if err != nil {
		return err
	}
	defer offline.Close()
	catalog, err := p.findCatalog(o)
	if err != nil {
		return err
	}
	var reached backup.Result
	log := cmdline.NewLog(os.Stderr, slog.LevelInfo)
	origin := "the backups of cluster " + catalog.Cluster
	id, err := offline.Create(ctx, origin, log, func(ctx context.Context, load func(path string) error) (err error) {
		path := filepath.Join(o.Config.Get("dir"), "restore.tmp")
		defer func() { _ = os.Remove(path) }() // it may not exist
		if reached, err = p.replay(ctx, o, catalog, path); err != nil {
			return fmt.Errorf("no cluster was created: %v", err) // without %w, which would get advice about the data directory
		}
		runtime.GC() // the memory of the old state is free for the new one
		return load(path)
	})
	if err != nil {
		return err
	}
	base := "the beginning of the archive"
	if reached.Base.Path != "" {
		base = reached.Base.Path
	}
	fmt.Printf("Restored cluster %s up to entry %d of %s: %s, and %d entries.\nThis node is cluster %s now. %s", catalog.Cluster,
		reached.Index, reached.Time.Format(backup.TimeLayout), base, reached.Index-reached.Base.Index, id, stepsAfterCreation(o.Config))
	return nil
}

// findCatalog finds the backups and archives.
func (p *pointInTime) findCatalog(o node.Options) (*backup.Catalog, error) {
	from := p.from
	if len(from) == 0 {
		from = slices.DeleteFunc([]string{o.Config.Get("backup-dir"), o.Config.Get("archive-dir")}, func(dir string) bool { return dir == "" })
	}
	if len(from) == 0 {
		return nil, errors.New("name the directories with backups and archives with --from")
	}
	return backup.Find(from, p.cluster)
}

// replay brings a temporary machine to the target state, and writes its snapshot to path.
func (p *pointInTime) replay(ctx context.Context, o node.Options, catalog *backup.Catalog, path string) (backup.Result, error) {
	temporary, err := newOffline(o)
	if err != nil {
		return backup.Result{}, err
	}
	defer temporary.Close()
	machine := temporary.Machine()
	printed, stop := time.Now(), func() {}
	defer func() { stop() }()
	replay := backup.Replay{Catalog: catalog, Target: p.target, Machine: machine, Skip: o.SkipEntries,
		Reading: func(base backup.Info, r io.Reader, size int64) io.Reader {
			fmt.Fprintf(os.Stderr, "loading %s, with entry %d of %s\n", base.Path, base.Index, base.Time.Format(backup.TimeLayout))
			stop() // the base before this one was damaged
			r, stop = printProgress(r, size, "loading")
			return r
		},
		Applied: func(index uint64) {
			if now := time.Now(); now.Sub(printed) >= meter.Interval {
				printed = now
				fmt.Fprintf(os.Stderr, "applied entry %d of %s\n", index, time.UnixMilli(machine.Clock()).UTC().Format(backup.TimeLayout))
			}
		},
		Warn: func(err error) { fmt.Fprintln(os.Stderr, "warning: a file is damaged or cannot be read:", err) },
	}
	reached, err := replay.Run(ctx)
	if err != nil {
		return reached, err
	}
	if machine.Ownership().Owned != slots.All() {
		return reached, fmt.Errorf("the cluster was spread at entry %d, and the archive has only group 0: choose a target before "+
			"RAFT SPREAD, or load a backup with `redraft --restore FILE`", reached.Index)
	}
	return reached, writeSnapshot(machine, path)
}

// writeSnapshot writes a snapshot of a machine to a file. It does not sync it.
func writeSnapshot(m cluster.Machine, path string) error {
	write, release, err := m.Snapshot()
	if err != nil {
		return err
	}
	defer release()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}
