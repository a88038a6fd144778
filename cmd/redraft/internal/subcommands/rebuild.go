package subcommands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/node"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// This file contains the code that restore and export share.

// pointFlags are the flags that select a point in the cluster's history.
type pointFlags struct {
	time, index string
	latest      bool
	branch      string
}

func addPointFlags(flags *pflag.FlagSet) *pointFlags {
	f := new(pointFlags)
	flags.StringVar(&f.time, "to-time", "", "apply all entries up to this `time`, such as 2026-12-17T10:00:00Z")
	flags.StringVar(&f.index, "to-index", "", "apply all entries up to this `index`; use GROUP/INDEX for an entry of a data group")
	flags.BoolVar(&f.latest, "to-latest", false, "apply all entries in the files")
	flags.StringVar(&f.branch, "branch", "", "`name` of the branch to follow, if the history in a bucket has forked")
	return f
}

// given returns how many targets are set.
func (f *pointFlags) given() int { return countTrue(f.time != "", f.hasIndex(), f.latest) }

func (f *pointFlags) hasIndex() bool { return f.index != "" && f.index != "0" }

func countTrue(conditions ...bool) (n int) {
	for _, c := range conditions {
		if c {
			n++
		}
	}
	return n
}

// target returns the point in history that the flags select. At most one target may be set.
func (f *pointFlags) target() (t backup.Target, err error) {
	switch {
	case f.time != "":
		t.Time, err = time.Parse(time.RFC3339, f.time)
		if err != nil || t.Time.Unix() <= 0 {
			return t, fmt.Errorf("--to-time %q: want a time with its zone, such as 2026-12-17T10:00:00Z", f.time)
		}
	case f.hasIndex():
		group, index, ok := strings.Cut(f.index, "/")
		if !ok {
			group = "0"
			index = f.index
		}
		t.Group, err = strconv.Atoi(group)
		if err == nil {
			t.Index, err = strconv.ParseUint(index, 10, 64)
		}
		if err != nil || t.Group < 0 || t.Index == 0 {
			return t, fmt.Errorf("--to-index %q: want an index such as 4711, or a group and an index such as 2/4711", f.index)
		}
	}
	return t, nil
}

// rebuild is a backup.Rebuild that prints its progress to the standard error.
type rebuild struct {
	backup.Rebuild
	env         *cli.Env
	printed     time.Time
	stopLoading func()
	warnings    int // how often damage was reported
}

// newRebuild returns a rebuild that keeps its temporary files in dir. The caller must call close, which removes dir.
func newRebuild(env *cli.Env, offline *node.Offline, catalog *backup.Catalog, dir string) *rebuild {
	r := &rebuild{env: env, printed: time.Now(), stopLoading: func() {}}
	r.Rebuild = backup.Rebuild{Catalog: catalog, NewMachine: offline.NewMachine, Dir: dir, Reading: r.reading, Applied: r.applied,
		Warn: r.warn}
	return r
}

func (r *rebuild) warn(err error) {
	r.warnings++
	warnOfDamage(r.env, err)
}

func warnOfDamage(env *cli.Env, errs ...error) {
	for _, err := range errs {
		env.Notef("warning: a file is damaged or cannot be read: %v\n", err)
	}
}

// to rebuilds the state that the flags select. In a sharded cluster, it rejects an index without a group: the user has probably taken it
// from INFO, which shows the index of group 0, and the last entry of that group may be hours old.
func (r *rebuild) to(ctx context.Context, f *pointFlags) (*backup.State, error) {
	target, err := f.target()
	if err != nil {
		return nil, err
	}
	state, err := r.To(ctx, target)
	if err != nil {
		return nil, err
	}
	if groups := state.Groups(); len(groups) > 1 && f.hasIndex() && !strings.Contains(f.index, "/") {
		return nil, fmt.Errorf("the cluster was spread, and each group has its own indexes: use --to-time, or --to-index 0/%d to bring all "+
			"groups to %s", target.Index, groups[0].Time.Format(backup.TimeLayout))
	}
	return state, nil
}

func (r *rebuild) reading(base backup.Info, from io.Reader, size int64) io.Reader {
	r.env.Notef("loading %s, with entry %d of %s\n", base.Path, base.Index, base.Time.Format(backup.TimeLayout))
	r.stopLoading() // stop reporting on the previous base backup
	from, r.stopLoading = printProgress(r.env, from, size, "loading")
	return from
}

func (r *rebuild) applied(group int, index uint64, timestamp int64) {
	if now := time.Now(); now.Sub(r.printed) >= meter.Interval {
		r.printed = now
		at := time.UnixMilli(timestamp).UTC().Format(backup.TimeLayout)
		r.env.Notef("applied entry %s of %s\n", backup.EntryName(group, index), at)
	}
}

func (r *rebuild) close() {
	r.stopLoading()
	_ = os.RemoveAll(r.Dir) // if this fails, the name still marks the directory as temporary
}

// describeGroups says up to which entry each group was restored. The text is printed after "cluster ID".
func describeGroups(groups []backup.Result) string {
	describe := func(g backup.Result) string {
		return fmt.Sprintf("up to entry %d of %s: %s, and %d entries.\n", g.Index, g.Time.Format(backup.TimeLayout),
			cmp.Or(g.Base.Path, "the beginning of the log"), g.Index-g.Base.Index)
	}
	if len(groups) == 1 && groups[0].Group == 0 {
		return describe(groups[0])
	}
	text := "from these groups:\n"
	for _, g := range groups {
		text += fmt.Sprintf("  group %d %s", g.Group, describe(g))
	}
	return text
}
