package subcommands

import (
	"cmp"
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

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

// pointInTime holds the options of redraft restore.
type pointInTime struct {
	program  *Program
	from     []string
	cluster  string
	list     bool
	nodes    int // see backup.State.Prepare
	point    *pointFlags
	nodeArgs []string // the new node's configuration file and flags
}

func (p *Program) restoreCommand() cli.Command {
	return cli.Command{
		Name: "restore", Usage: "[--to-time TIME | --to-index N | --to-latest | --list] [--from PATH]… [--flags-of PID] [file] [flags]", Files: true,
		Summary: "restore backups and archives to a point in time, as a new cluster",
		Details: "Also pass the configuration file and the flags that the new node will run with. A single backup needs no " +
			"target, and an encrypted one needs --backup-identity. See docs/backups.md and docs/disaster-recovery.md for the steps.",
		Define: (&pointInTime{program: p}).define, PassOn: cmdline.Flags,
	}
}

func (p *pointInTime) define(flags *pflag.FlagSet) cli.Run {
	flags.StringArrayVar(&p.from, "from", nil, "`path` or s3:// URL of a backup, a directory with backups or archives, or a backup-url; "+
		"- for the standard input; may be repeated; defaults to backup-dir and archive-dir, or to backup-url")
	flags.StringVar(&p.cluster, "cluster", "", "`id` of the old cluster, if the files come from several clusters")
	flags.BoolVar(&p.list, "list", false, "list the branches at a backup-url and the times to which they can be restored, instead of restoring")
	flags.IntVar(&p.nodes, "nodes", 0, "`number` of nodes over which the keys of a sharded cluster are spread; 1 restores a single group. "+
		"Defaults to the old number for a backup-url, or to bootstrap-expect if that is set; and to 1 for files. A single backup file is always one group")
	p.point = addPointFlags(flags)
	return withFlagsOf(flags, func(args []string) error {
		p.nodeArgs = args
		from, remove, err := p.program.spoolStdin(p.from)
		if err != nil {
			return err
		}
		defer remove()
		p.from = from
		ctx, stop := p.program.Interruptible()
		defer stop()
		return p.run(ctx)
	})
}

// run validates the flags before it touches the directory, and then lists or restores.
func (p *pointInTime) run(ctx context.Context) error {
	if p.point.given() > 1 || (p.point.given() == 0 && !p.list && !p.namesOneFile()) {
		return errNoTarget
	}
	if _, err := p.point.target(); err != nil {
		return err
	}
	if p.nodes < 0 || p.nodes >= clustermap.MaxGroups-1 {
		return fmt.Errorf("--nodes must be between 1 and %d", clustermap.MaxGroups-2)
	}
	o, err := p.nodeOptions()
	if err != nil {
		return err
	}
	s := search{access: accessOf(p.program.Env, o.Config), cluster: p.cluster, point: p.point}
	s.paths, err = p.sources(o.Config)
	if err != nil {
		return err
	}
	if p.list && (len(s.paths) > 1 || !objects.IsURL(s.paths[0])) {
		return errors.New("--list needs the archive in a bucket: name the backup-url of a cluster with --from")
	}
	if p.list {
		return printBranches(ctx, p.program.Env, s.access, s.paths[0])
	}
	isArchive := slices.Equal(s.paths, []string{o.Config.Get("backup-url")}) && objects.IsURL(s.paths[0])
	if !isArchive {
		isArchive, err = namesArchive(ctx, s.access, s.paths)
	}
	switch {
	case err != nil:
		return err
	case isArchive && p.point.given() == 0:
		return errNoTarget
	case isArchive:
		p.nodes = cmp.Or(p.nodes, int(o.Config.Int("bootstrap-expect")))
		return p.restore(ctx, o, s.findInBucket)
	}
	return p.restore(ctx, o, s.find)
}

var errNoTarget = errors.New("give one of --to-time, --to-index (1 or more) and --to-latest; " +
	"to load one RDB file or AOF, run `redraft --restore FILE` instead")

// namesOneFile reports whether --from may name a single backup, which has only one state to restore.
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

// restore writes the old state to a snapshot in the data directory, and creates the cluster from that snapshot. In the meantime, the
// directory is locked, and marked so that no node creates an empty cluster in it.
func (p *pointInTime) restore(ctx context.Context, o node.Options, find func(context.Context) (*backup.Catalog, error)) error {
	offline, err := p.program.newOffline(o)
	if err != nil {
		return err
	}
	defer offline.Close()
	catalog, err := find(ctx)
	if err != nil {
		return err
	}
	defer catalog.Close()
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
	if offline.Machine().ClusterMap().IsRestoring() {
		p.program.Printf("The cluster is sharded. It serves clients once all its nodes have joined, and this node has sent them their keys.\n")
	}
	return nil
}

// sources returns where to look for the backups and archives.
func (p *pointInTime) sources(c *config.Config) ([]string, error) {
	dirs := slices.DeleteFunc([]string{c.Get("backup-dir"), c.Get("archive-dir")}, func(dir string) bool { return dir == "" })
	url := c.Get("backup-url")
	switch {
	case len(p.from) > 0:
		return p.from, nil
	case url != "" && (len(dirs) == 0 || p.list):
		return []string{url}, nil
	case url != "":
		return nil, errors.New("the configuration has both backup-url and directories with backups: choose with --from")
	case len(dirs) == 0:
		return nil, errors.New("name the directories with backups and archives with --from")
	}
	return dirs, nil
}

// rebuild writes the state at the requested point in time to files in the data directory, and returns the one that is loaded first.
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
	if p.nodes > 1 && len(groups) == 1 {
		p.program.Env.Notef("--nodes has no effect, because the backup is a single group; run `redraft spread` after the restore\n")
	}
	path, err = state.Prepare(fileutil.Disk{}, filepath.Dir(r.Dir), p.nodes)
	return path, groups, err
}
