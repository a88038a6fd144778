package subcommands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// exitIncomplete is the exit status of an export that has written a file without the keys of some groups.
const exitIncomplete = 2

// export holds the options of redraft export.
type export struct {
	program *Program
	dirs    []string
	cluster string
	list    bool
	flush   string // the value of --before-flush: "last", an entry as --list shows it, or empty
	point   *pointFlags
	access  *backup.Access
}

func (p *Program) exportCommand() cli.Command {
	return cli.Command{
		Name: "export", Usage: "--dir DIR… --before-flush last | --to-time TIME | --to-index N | --to-latest FILE|URL|-", MaxArgs: 1, Files: true,
		Summary: "write an earlier state to an RDB file, for example to undo a FLUSHALL",
		Details: "It reads a node's files, even while the node is running, and needs as much memory as the data did. You can then bring back " +
			"the missing keys with `redraft import --keep-existing FILE`. The exit status is 2 if the file lacks some groups of a " +
			"sharded cluster. The file - is the standard output.",
		Define: (&export{program: p}).define,
	}
}

func (e *export) define(flags *pflag.FlagSet) cli.Run {
	flags.StringArrayVar(&e.dirs, "dir", nil,
		"data `directory` of a node, an archive directory, a parent of several, a backup, or a backup-url; may be repeated")
	flags.BoolVar(&e.list, "list", false, "list each FLUSHALL, FLUSHDB and SWAPDB that can be undone, instead of writing a file")
	flags.StringVar(&e.flush, "before-flush", "", "export the state just before a flush or SWAPDB: either last, or an `entry` shown by --list")
	e.point = addPointFlags(flags)
	flags.StringVar(&e.cluster, "cluster", "", "`id` of the cluster, if the files come from several clusters")
	e.access = addAccessFlags(e.program.Env, flags)
	return e.run
}

// check validates the flags and the arguments.
func (e *export) check(args []string) error {
	const example = "; for example: redraft export --dir data --before-flush last before.rdb"
	modesGiven := e.point.given() + countTrue(e.list, e.flush != "")
	switch {
	case len(e.dirs) == 0:
		return errors.New("name the directory of a node with --dir" + example)
	case modesGiven != 1:
		return errors.New("give one of --list, --before-flush, --to-time, --to-index (1 or more) and --to-latest" + example)
	case e.list && len(args) > 0:
		return errors.New("--list writes no file")
	case e.list:
		return nil
	case len(args) == 0 || args[0] == "":
		return errors.New("name the file to write" + example)
	case args[0] == toStdout && isTerminal(e.program.Stdout):
		return errStdoutIsTerminal
	}
	target, err := e.point.target()
	if err != nil {
		return err
	}
	if target.Time.After(time.Now()) {
		return fmt.Errorf("--to-time %s is in the future: check its zone, or use --to-latest", e.point.time)
	}
	if args[0] == toStdout {
		return e.access.Check("")
	}
	return e.access.CheckTarget(e.program.Context, args[0])
}

func (e *export) run(args []string) error {
	if err := e.check(args); err != nil {
		return err
	}
	if !objects.IsURL(e.dirs[0]) || len(e.dirs) > 1 {
		e.awaitFiles()
	}
	catalog, err := search{access: e.access, paths: e.dirs, cluster: e.cluster, point: e.point, withNodes: true}.find(e.program.Context)
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: run this command as the user of the node, or with sudo", err)
	} else if err != nil {
		return err
	}
	defer catalog.Close()
	if e.list || e.flush != "" {
		if isArchive, _ := namesArchive(e.program.Context, e.access, e.dirs); isArchive { // find has reported any error
			return errors.New("--list and --before-flush need the directory of a node. With the archive in a bucket, use --to-time")
		}
	}
	if e.list {
		warnOfDamage(e.program.Env, catalog.Damaged()...)
		return printFlushes(e.program.Env, catalog.Flushes())
	}
	ctx, stop := e.program.Interruptible()
	defer stop()
	err = e.write(ctx, catalog, args[0])
	if err != nil && ctx.Err() != nil {
		return errInterrupted
	}
	return err
}

// awaitFiles waits until the files of a running node contain everything that was applied before this command started. If the target is a
// time or an index, the files must also show that idle groups had no further entries.
func (e *export) awaitFiles() {
	if e.point.time != "" || e.point.hasIndex() {
		e.program.Sleep(cluster.HistoryCurrentDelay)
	} else {
		e.program.Sleep(cluster.HistoryDelay)
	}
}

// write rebuilds the state, and writes it to path.
func (e *export) write(ctx context.Context, catalog *backup.Catalog, path string) error {
	offline, err := e.program.newScratch()
	if err != nil {
		return err
	}
	defer offline.Close()
	dir, err := e.makeTemporaryDir(path)
	if err != nil {
		return err
	}
	r := newRebuild(e.program.Env, offline, catalog, dir)
	defer r.close()
	if e.program.Exclusive {
		yieldToNode()
	}
	state, description, err := e.rebuild(ctx, r)
	if err != nil {
		return err
	}
	file, report := path, e.program.Printf
	if path == toStdout {
		file, report = filepath.Join(dir, "stdout.rdb"), e.program.Notef
	}
	info, err := e.access.Export(ctx, state, file)
	if err == nil && path == toStdout {
		path = "standard output"
		err = e.print(file)
	}
	if err != nil {
		return err
	}
	report("%s: %d bytes, checked. It has cluster %s %s", path, info.Size, catalog.Cluster, description)
	if err := state.Check(); err != nil {
		return &cli.ExitError{Status: exitIncomplete, Err: fmt.Errorf("export: %s is incomplete: %w. "+
			"Export on the other nodes too and import all files, or name their directories with --dir", path, err)}
	}
	return nil
}

// print copies a file to the standard output. If the reader goes away, SIGPIPE must not kill the process, which has files to remove.
func (e *export) print(path string) error {
	stop := e.program.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	defer stop()
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(e.program.Stdout, file)
	return errors.Join(err, file.Close())
}

// makeTemporaryDir creates a directory for the snapshots of the groups, which are not encrypted. It is next to the target if that is
// an unencrypted file. Other targets may be in a place that must not get such data.
func (e *export) makeTemporaryDir(target string) (string, error) {
	if objects.IsURL(target) || target == toStdout || e.access.Recipients != "" {
		return temporaryDir(e.program.Env, "export")
	}
	return os.MkdirTemp(filepath.Dir(target), filepath.Base(target)+".*.tmp")
}

// rebuild returns the state that the flags select, and a description of it, which is printed after "cluster ID".
func (e *export) rebuild(ctx context.Context, r *rebuild) (state *backup.State, description string, err error) {
	if e.flush == "" {
		state, err = r.to(ctx, e.point)
		if err != nil {
			return nil, "", err
		}
		return state, describeGroups(state.Groups()), nil
	}
	all := r.Catalog.Flushes()
	f, err := findFlush(all, e.flush)
	if err != nil {
		warnOfDamage(e.program.Env, r.Catalog.Damaged()...)
		return nil, "", err
	}
	for _, caveat := range f.Caveats(all) {
		e.program.Notef("warning: %v\n", caveat)
	}
	state, err = r.Before(ctx, f)
	return state, fmt.Sprintf("just before %v.\n", f), err
}

const noFlushes = "these files have no FLUSHALL, FLUSHDB or SWAPDB that can be undone"

// findFlush returns the flush that --before-flush names.
func findFlush(all []*backup.Flush, name string) (*backup.Flush, error) {
	if len(all) == 0 {
		return nil, errors.New(noFlushes + ". INFO events says if the node has deleted them. Try another node, or --to-time")
	}
	for _, f := range slices.Backward(all) {
		if name == "last" || slices.Contains(f.Entries, strings.TrimPrefix(name, "0/")) {
			return f, nil
		}
	}
	return nil, fmt.Errorf("--before-flush %q: want last, or an entry that --list shows", name)
}

func printFlushes(env *cli.Env, all []*backup.Flush) error {
	if len(all) == 0 {
		env.Printf("%s\n", noFlushes)
		return nil
	}
	w := tabwriter.NewWriter(env.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "TIME\tCOMMAND\tKEYS\tENTRIES") // Flush returns the error
	for _, f := range all {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", f.Time.Format(backup.TimeLayout), f.Command, f.Keys, strings.Join(f.Entries, " "))
	}
	return w.Flush()
}

// yieldToNode asks Linux to kill this process, rather than a node on the same machine, if memory runs out. The error is ignored because
// other systems have no such file.
func yieldToNode() { _ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) }
