// Package firstdata gives a new cluster its first state: from the configuration, and from an RDB file or an AOF.
package firstdata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/datafile"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// Items returns the first items in the log of a new cluster. They set the feature level, the replicated parameters, and the users if
// aclfile or user lines define any. Parameters whose values need a higher feature level are left out.
func Items(c *config.Config, srv *server.Server, level uint64) [][]byte {
	settings := slices.DeleteFunc(c.InitialSettings(), func(s fsm.Setting) bool {
		p, _ := c.Lookup(s.Name)
		return p.LevelOf(s.Value) > level
	})
	items := [][]byte{fsm.SetLevel(level), fsm.SetParameters(settings...)}
	if users, err := srv.ConfiguredUsers(); err == nil && users != nil { // an error would already have aborted startup
		items = append(items, fsm.ReplaceUsers(users))
	}
	return items
}

// Loader decides whether a node creates its cluster from files, and loads them. The files are those that --restore names, or
// dbfilename in the data directory. docs/reference/startup.md has the rules.
type Loader struct {
	options *setup.Options
	machine *fsm.Machine
	server  *server.Server
	log     *slog.Logger
}

// NewLoader returns a Loader that fills machine. srv shows the progress, and knows the configured users.
func NewLoader(o *setup.Options, machine *fsm.Machine, srv *server.Server, log *slog.Logger) *Loader {
	return &Loader{o, machine, srv, log}
}

// Choose implements cluster.Options.ChooseFirstData.
func (f *Loader) Choose(s cluster.Start) (*cluster.FirstData, error) {
	path := f.options.Restore
	switch {
	case path != "" && f.options.Config.Int("bootstrap-expect") != 0:
		return nil, nil // all nodes have the flag, and ChooseAsFounder decides
	case path == "" && !s.Member && !s.Joins && f.replacesClusterNode():
		return nil, fmt.Errorf("directory %s has the nodes.conf of a node of a Redis Cluster. A cluster that is created here would serve all "+
			"slots without the keys of the other masters: start one node with an empty --dir and the others with --join, and copy the keys "+
			"with `redraft import`. If this directory has all keys, use --restore, or remove that file", f.options.Config.Get("dir"))
	case path == "":
		return f.chooseDump(s)
	case s.Member:
		return nil, f.checkRestored(s.Origin)
	case s.Joins && f.options.Config.Get("join") == "":
		return nil, fmt.Errorf("directory %s is returning to a cluster that has a member at this address, and --restore creates a new "+
			"cluster: leave out --restore, or stop all nodes of that cluster and choose an empty --dir", f.options.Config.Get("dir"))
	case s.Joins:
		return nil, errors.New("--restore creates a new cluster, and --join makes this node a member of an existing one: " +
			"start the first node with --restore alone, and the others with --join alone. They get the data from the first")
	}
	return f.firstData(path)
}

// replacesClusterNode reports whether the node has cluster-enabled, and its directory has a Redis cluster-config-file with a typical name
// (nodes*.conf).
func (f *Loader) replacesClusterNode() bool {
	found, _ := fs.Glob(os.DirFS(f.options.Config.Get("dir")), "nodes*.conf") // the pattern is valid
	return len(found) > 0 && f.options.Config.Bool("cluster-enabled")
}

// checkRestored is called if a member of a cluster is started with --restore. It returns an error unless this node created the cluster from
// the files that --restore names. Those files may have been removed since, or replaced by this node's newest snapshot.
func (f *Loader) checkRestored(origin *cluster.Origin) error {
	path := f.options.Restore
	current, err := originOf(path)
	gone := errors.Is(err, fs.ErrNotExist) || f.isOwnDump(path)
	sameContent := origin != nil && err == nil && current.Digest == origin.Digest
	sameName := origin != nil && gone && path == origin.Name
	if sameContent || sameName {
		f.log.Warn("--restore has no effect, because the cluster was created from these data already: leave it out", "restore", path)
		return nil
	}
	return fmt.Errorf("directory %s belongs to a cluster that was not created from what %s has now, and --restore never replaces data: "+
		"leave out --restore to go on with that cluster, or choose an empty --dir for a new one", f.options.Config.Get("dir"), path)
}

// chooseDump returns the RDB file (dbfilename) in the data directory as the first data, if the file is there and this node creates a
// cluster.
func (f *Loader) chooseDump(s cluster.Start) (*cluster.FirstData, error) {
	dir := f.options.Config.Get("dir")
	name := f.options.Config.Get("dbfilename")
	path := filepath.Join(dir, name)
	aof := findAOF(f.options.Config)
	_, err := os.Lstat(path)
	missing := name == "" || errors.Is(err, fs.ErrNotExist)
	switch {
	case missing && aof != "" && !s.Member && s.Joins:
		f.log.Warn("the AOF of Redis in the directory is not loaded, because this node joins a cluster and gets its data", "aof", aof)
	case missing && aof != "" && !s.Member && f.options.Config.Given("appendonly"):
		return nil, fmt.Errorf("the configuration has `appendonly yes`, so Redis would load %s, and a new cluster would not have these data: "+
			"stop Redis, and start once with --restore %s. For an empty cluster, move it out of the directory", aof, aof)
	case missing && aof != "" && !s.Member:
		f.log.Warn("the directory has an AOF of Redis, which is not loaded: to load it, start with --restore and an empty --dir", "aof", aof)
	case missing: // nothing to load
	case s.Member && f.isOwnDump(path): // this node's own snapshot needs no warning
	case s.Member:
		f.log.Warn("the RDB file in the directory is not loaded, because this node has data of its cluster already. "+
			"To create a new cluster from the file, start with --restore and an empty --dir", "file", path)
	case s.Joins:
		f.log.Warn("the RDB file in the directory is not loaded, because this node joins a cluster and gets its data", "file", path)
	case f.isOwnDump(path):
		return nil, fmt.Errorf("directory %s has lost the log of a member, and still has its last snapshot, %s: start with --join to get "+
			"the data of the cluster. To create a new cluster, name that file with --restore, or remove it for an empty one", dir, name)
	case aof != "":
		return nil, fmt.Errorf("directory %s has both %s and %s, which may be newer: name the one to load with --restore",
			dir, filepath.Base(path), filepath.Base(aof))
	default:
		f.log.Warn("this node creates a new cluster from the RDB file in its directory. If it should be a member of an existing cluster, "+
			"stop it, empty the directory, and start it with --join", "file", path)
		return f.firstData(path)
	}
	return nil, nil
}

// isOwnDump reports whether path is dbfilename in the data directory, and a node with this directory wrote that file.
func (f *Loader) isOwnDump(path string) bool {
	dir := f.options.Config.Get("dir")
	name := f.options.Config.Get("dbfilename")
	return path == filepath.Join(dir, name) && backup.NewDump(dir, name, f.log).IsOwn()
}

// InDirectory reports whether the data directory has an RDB file or an AOF.
func InDirectory(c *config.Config) bool {
	dump, err := os.Stat(filepath.Join(c.Get("dir"), c.Get("dbfilename")))
	return (err == nil && !dump.IsDir()) || findAOF(c) != ""
}

// findAOF returns the path of a Redis AOF in the data directory, or "".
func findAOF(c *config.Config) string {
	dir := c.Get("dir")
	for _, name := range []string{c.Get("appenddirname"), c.Get("appendfilename")} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil && name != "" {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// originOf identifies the files at path. An object is identified by its URL alone, so that a restart does not depend on the store.
func originOf(path string) (cluster.Origin, error) {
	if setup.IsURL(path) {
		return cluster.Origin{Name: path, Digest: path}, nil
	}
	files, err := datafile.Open(path)
	if err != nil {
		return cluster.Origin{}, err
	}
	defer files.Close()
	digest, err := files.Digest()
	return cluster.Origin{Name: path, Digest: digest}, err
}

// firstData returns the files at path as the data of a new cluster.
func (f *Loader) firstData(path string) (*cluster.FirstData, error) {
	origin, err := originOf(path)
	if err != nil {
		return nil, loadError(err)
	}
	return &cluster.FirstData{Origin: origin, Load: func(ctx context.Context) error { return f.Load(ctx, path) }}, nil
}

// loadError explains a loading error, and says what to do. It returns nil if err is nil. It does not wrap err: otherwise the node would add
// advice about the data directory.
func loadError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("no cluster was created, because its data cannot be loaded: %v%s", err, config.Advice(err, "--restore"))
}

// Load fills the machine from the files at path.
func (f *Loader) Load(ctx context.Context, path string) error { return loadError(f.load(ctx, path)) }

func (f *Loader) load(ctx context.Context, path string) error {
	began := time.Now()
	files, err := f.open(ctx, path)
	if err != nil {
		return err
	}
	defer files.Close()
	o, err := f.loadOptions()
	if err != nil {
		return err
	}
	loader, err := f.machine.NewLoader(o)
	if err != nil {
		return err
	}
	f.log.Info("loading the data of a new cluster", "from", path)
	if err := f.loadFiles(ctx, files, loader); err != nil {
		return err
	}
	s, err := loader.Finish()
	if err != nil {
		return err
	}
	f.log.Info("the data are loaded", "keys", s.Keys, "libraries", s.Libraries, "commands", s.Commands, "expired_keys", s.ExpiredKeys,
		"expired_fields", s.ExpiredFields, "skipped", s.Skipped, "dropped_attributes", s.Attributes,
		"took", time.Since(began).Round(time.Millisecond))
	if s.Own {
		f.log.Info("redraft has written the file: its users and replicated parameters are in force, unless the configuration sets them")
	}
	return nil
}

// loadFiles reads the files into the loader, and reports its progress in the log and in INFO.
func (f *Loader) loadFiles(ctx context.Context, files source, loader *fsm.Loader) error {
	m := meter.New(files.Size(), meter.Bytes)
	defer f.server.ShowLoad(m)()
	defer m.Log(f.log, "loading the data")()
	return files.Load(ctx, loader, m, f.log)
}

// loadOptions returns the options for loading the files, including the parameters and users from the configuration. For an empty cluster,
// Items provides those instead.
func (f *Loader) loadOptions() (o fsm.LoadOptions, err error) {
	c := f.options.Config
	o = fsm.LoadOptions{Now: f.options.WallClock().UnixMilli(), Seed: rand.Uint64(),
		Settings: c.InitialSettings(), Unsupported: f.unsupported(), ModuleData: f.moduleData()}
	for _, s := range o.Settings {
		if c.Given(s.Name) {
			o.Fixed = append(o.Fixed, s.Name)
		}
	}
	o.Users, err = f.server.ConfiguredUsers()
	return o, err
}

// skipsLogged is the maximum number of skipped objects that are named in the log.
const skipsLogged = 20

// moduleData returns the callback for fsm.LoadOptions.ModuleData, which logs the first few modules whose data is skipped.
func (f *Loader) moduleData() func(module string) {
	skipped := 0
	return func(module string) {
		skipped++
		if skipped <= skipsLogged {
			f.log.Warn("left out a module's data outside of keys", "module", module)
		}
	}
}

// unsupported returns the callback for fsm.LoadOptions.Unsupported. The callback fails the load, unless --restore-skip-unsupported is set.
func (f *Loader) unsupported() func(reason error) error {
	skipped := 0
	return func(reason error) error {
		if !f.options.SkipUnsupported {
			return fmt.Errorf("%w; --restore-skip-unsupported leaves such things out, and counts them", reason)
		}
		skipped++
		if skipped <= skipsLogged {
			f.log.Warn("something in the file is left out", "reason", reason)
		}
		return nil
	}
}
