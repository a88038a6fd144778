package subcommands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"text/tabwriter"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/node"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// This file contains what the subcommands do with the archive that a cluster keeps at its backup-url.

// A search says where restore and export look for a cluster's files.
type search struct {
	access    *backup.Access
	paths     []string
	cluster   string
	point     *pointFlags
	withNodes bool // see backup.FindWithNodes
}

// find returns the catalog of the files, which the caller must close.
func (s search) find(ctx context.Context) (*backup.Catalog, error) {
	hasArchive, err := namesArchive(ctx, s.access, s.paths)
	switch {
	case err != nil:
		return nil, err
	case hasArchive:
		return s.findInBucket(ctx)
	case s.point.branch != "":
		return nil, errBranchWithoutArchive
	}
	return s.access.Find(ctx, s.paths, s.cluster, s.withNodes)
}

// namesArchive reports whether paths consists of the URL of an archive in a bucket. It is an error if there are other paths too.
func namesArchive(ctx context.Context, access *backup.Access, paths []string) (bool, error) {
	for _, path := range paths {
		isArchive, err := access.IsBucketArchive(ctx, path)
		if isArchive && len(paths) > 1 {
			return false, errors.New("the archive in a bucket is complete, and cannot be combined with other files: name only its URL")
		}
		if isArchive || err != nil {
			return isArchive, err
		}
	}
	return false, nil
}

var errBranchWithoutArchive = errors.New("--branch needs the archive in a bucket: name the backup-url of a cluster")

func (s search) findInBucket(ctx context.Context) (*backup.Catalog, error) {
	target, err := s.point.target()
	if err != nil {
		return nil, err
	}
	return s.access.FindInBucket(ctx, s.paths[0], backup.BranchChoice{Branch: s.point.branch, Cluster: s.cluster, Time: target.Time})
}

// temporaryDir creates a directory for the snapshots of a rebuild in the system's temporary directory.
func temporaryDir(env *cli.Env, subcommand string) (string, error) {
	return os.MkdirTemp(cmp.Or(env.Getenv("TMPDIR"), "/tmp"), "redraft-"+subcommand+".*.tmp")
}

// newScratch returns an Offline that is used only to make machines. The caller must close it.
func (p *Program) newScratch() (*node.Offline, error) {
	defaults, err := cmdline.Parse(nil, func(string) string { return "" }) // defaults suffice: the relevant parameters are in the log
	if err != nil {
		return nil, err
	}
	return p.newOffline(defaults.Node)
}

// checkPoint returns an error unless the flags that select a point fit the arguments of check or import, for which they are optional.
func checkPoint(point *pointFlags, hasArchive bool) error {
	switch {
	case point.given() > 1:
		return errors.New("give only one of --to-time, --to-index and --to-latest")
	case hasArchive:
		return nil
	case point.given() > 0:
		return errors.New("--to-time, --to-index and --to-latest need the archive in a bucket: name the backup-url of a cluster")
	case point.branch != "":
		return errBranchWithoutArchive
	}
	return nil
}

// withRebuilt rebuilds the complete state at a point of the archive at url in a temporary directory, and calls use with it.
func (p *Program) withRebuilt(subcommand string, access *backup.Access, url string, point *pointFlags,
	use func(context.Context, *rebuild, *backup.State) error) error {
	ctx, stop := p.Interruptible()
	defer stop()
	catalog, err := search{access: access, paths: []string{url}, point: point}.findInBucket(ctx)
	if err != nil {
		return err
	}
	defer catalog.Close()
	offline, err := p.newScratch()
	if err != nil {
		return err
	}
	defer offline.Close()
	dir, err := temporaryDir(p.Env, subcommand)
	if err != nil {
		return err
	}
	r := newRebuild(p.Env, offline, catalog, dir)
	defer r.close()
	if p.Exclusive {
		yieldToNode()
	}
	state, err := r.to(ctx, point)
	if err == nil {
		err = state.Check()
	}
	if err == nil {
		err = use(ctx, r, state)
	}
	if err != nil && ctx.Err() != nil {
		return errInterrupted
	}
	return err
}

// checkArchive restores the archive at url into a temporary directory, and loads the result as a new cluster would.
func (p *Program) checkArchive(access *backup.Access, url string, point *pointFlags) error {
	began := time.Now()
	return p.withRebuilt("check", access, url, point, func(ctx context.Context, r *rebuild, state *backup.State) error {
		keys := 0
		err := state.EachPart(ctx, func(rdb io.Reader) error {
			loader, err := r.NewMachine(0).NewLoader(fsm.LoadOptions{Now: began.UnixMilli()})
			if err != nil {
				return err
			}
			if _, err := loader.ReadRDB(rdb); err != nil {
				return err
			}
			summary, err := loader.Finish()
			keys += summary.Keys
			return err
		})
		if err != nil {
			return err
		}
		p.Printf("Restored %d keys in %v, of cluster %s %s", keys, time.Since(began).Round(time.Millisecond), r.Catalog.Cluster,
			describeGroups(state.Groups()))
		if r.warnings > 0 {
			return errors.New("the restore has worked, but only by avoiding damaged objects: see the warnings")
		}
		return nil
	})
}

// printBranches lists what can be restored from the archive at url.
func printBranches(ctx context.Context, env *cli.Env, access *backup.Access, url string) error {
	branches, err := access.ListBucket(ctx, url, func(err error) { warnOfDamage(env, err) })
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(env.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "BRANCH\tFROM\tTO\tSHARDS\tSIZE\tENCRYPTED\tCLUSTER\tSTATE") // Flush returns the error
	for _, b := range branches {
		state := "stopped"
		if b.Running {
			state = "running"
		} else if b.ReplacedBy != "" {
			state = "replaced by " + b.ReplacedBy
		}
		encrypted := "no"
		if b.Encrypted {
			encrypted = "yes"
		}
		var periods []string
		for _, p := range b.Periods {
			periods = append(periods, p[0].Format(backup.TimeLayout)+"\t"+p[1].Format(backup.TimeLayout))
		}
		if len(periods) == 0 {
			periods = []string{"-\t-"}
		}
		for _, period := range periods {
			_, _ = fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", b.Name, period, b.Shards, meter.Size(b.Bytes), encrypted, b.Cluster, state)
		}
	}
	return w.Flush()
}
