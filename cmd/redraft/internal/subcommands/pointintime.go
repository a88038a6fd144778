package subcommands

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/node"
)

// pointInTime holds the options of redraft restore.
type pointInTime struct {
	program  *Program
	from     []string
	cluster  string
	point    *pointFlags
	nodeArgs []string // the new node's configuration file and flags
}

func (p *Program) restoreCommand() cli.Command {
	return cli.Command{
		Name: "restore", Usage: "[--to-time TIME | --to-index N | --to-latest] [--from PATH]… [file] [flags]", Files: true,
		Summary: "restore backups and archives to a point in time, as a new cluster",
		Details: "Also pass the configuration file and the flags that the new node will run with. A single backup needs no " +
			"target, and an encrypted one needs --backup-identity. See docs/backups.md for the steps.",
		Define: (&pointInTime{program: p}).define, PassOn: cmdline.Flags,
	}
}

func (p *pointInTime) define(flags *pflag.FlagSet) cli.Run {
	flags.StringArrayVar(&p.from, "from", nil,
		"`path` or s3:// URL of a backup, or a directory with backups or archives; may be repeated; defaults to backup-dir and archive-dir")
	flags.StringVar(&p.cluster, "cluster", "", "`id` of the old cluster, if the files come from several clusters")
	p.point = addPointFlags(flags)
	return func(args []string) error {
		p.nodeArgs = args
		if p.point.given() == 0 && p.namesOneFile() {
			p.point.latest = true
		}
		if p.point.given() != 1 {
			return errors.New("give one of --to-time, --to-index (1 or more) and --to-latest; " +
				"to load one RDB file or AOF, run `redraft --restore FILE` instead")
		}
		if _, err := p.point.target(); err != nil { // reject a bad target before touching the directory
			return err
		}
		ctx, stop := p.program.Interruptible()
		defer stop()
		return p.run(ctx)
	}
}

// namesOneFile reports whether --from names a single backup, which has only one state to restore.
func (p *pointInTime) namesOneFile() bool {
	if len(p.from) != 1 {
		return false
	}
	info, err := os.Stat(p.from[0])
	return err != nil || !info.IsDir() // a URL, or a missing file, which the search reports
}

// nodeOptions parses the new node's configuration file and flags.
func (p *pointInTime) nodeOptions() (node.Options, error) {
	line, err := cmdline.Parse(p.nodeArgs, p.program.Getenv)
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

// run writes the old state to a snapshot in the data directory, and creates the cluster from that snapshot. In the meantime, the directory
// is locked, and marked so that no node creates an empty cluster in it.
func (p *pointInTime) run(ctx context.Context) error {
	o, err := p.nodeOptions()
	if err != nil {
		return err
	}
	offline, err := p.program.newOffline(o)
	if err != nil {
		return err
	}
	defer offline.Close()
	catalog, err := p.findCatalog(ctx, o)
	if err != nil {
		return err
	}
	var groups []backup.Result
	log := cmdline.NewLog(p.program.Stderr, slog.LevelInfo)
	origin := "the backups of cluster " + catalog.Cluster
	id, err := offline.Create(ctx, origin, log, func(ctx context.Context, load func(path string) error) (err error) {
		r := newRebuild(p.program.Env, offline, catalog, filepath.Join(o.Config.Get("dir"), "restore.tmp"))
		r.Skip = o.SkipEntries
		defer r.close()
		var path string
		path, groups, err = p.rebuild(ctx, r)
		if err != nil {
			return fmt.Errorf("no cluster was created: %v", err) // no %w, because that would add advice about the data directory
		}
		runtime.GC() // free the memory of the old state for the new one
		return load(path)
	})
	if err != nil {
		return err
	}
	p.program.Printf("Restored cluster %s %sThis node is cluster %s now. %s", catalog.Cluster, describeGroups(groups), id,
		stepsAfterCreation(o.Config))
	return nil
}

// findCatalog finds the backups and archives.
func (p *pointInTime) findCatalog(ctx context.Context, o node.Options) (*backup.Catalog, error) {
	from := p.from
	if len(from) == 0 {
		from = slices.DeleteFunc([]string{o.Config.Get("backup-dir"), o.Config.Get("archive-dir")}, func(dir string) bool { return dir == "" })
	}
	if len(from) == 0 {
		return nil, errors.New("name the directories with backups and archives with --from")
	}
	return accessOf(p.program.Env, o.Config).Find(ctx, from, p.cluster, false)
}

// rebuild writes the state at the requested point in time to a file in r.Dir.
func (p *pointInTime) rebuild(ctx context.Context, r *rebuild) (path string, groups []backup.Result, err error) {
	if err := errors.Join(os.RemoveAll(r.Dir), os.Mkdir(r.Dir, 0o700)); err != nil { // an earlier attempt may have been killed
		return "", nil, err
	}
	state, err := r.to(ctx, p.point)
	if err != nil {
		return "", nil, err
	}
	if err := state.Check(); err != nil {
		return "", nil, fmt.Errorf("%w. Name the archives of all nodes with --from, or choose another target", err)
	}
	groups = state.Groups()
	path, err = state.Merge()
	return path, groups, err
}
