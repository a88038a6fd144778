package subcommands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
)

// The environment variables that hold the passwords for migrate, import and compare. They exist because other users of the machine can see
// a command line.
const (
	sourcePasswordVariable = "REDRAFT_SOURCE_PASSWORD"
	targetPasswordVariable = "REDRAFT_TARGET_PASSWORD"
)

var errInterrupted = errors.New("interrupted before the end")

// transferFlags are the flags that migrate, import and compare have in common.
type transferFlags struct {
	env                *cli.Env
	set                *pflag.FlagSet
	sourceFlag, source string
	target             *remote.Flags
	skip               bool
}

func newTransferFlags(env *cli.Env, flags *pflag.FlagSet, sourceFlag string) *transferFlags {
	f := &transferFlags{env: env, set: flags, sourceFlag: sourceFlag, target: remote.AddFlags(env, flags)}
	flags.StringVar(&f.source, sourceFlag, "", "`address` of the other server, or of any node of a Redis Cluster: "+
		"host:port, redis://user:password@host:port, or rediss:// for TLS; the password can also be set in "+sourcePasswordVariable)
	f.target.AddAddress("to", "redis://127.0.0.1:6379")
	flags.BoolVar(&f.skip, "skip-unsupported", false, "skip and count keys whose type redraft does not support")
	return f
}

// options returns the options for a source that is a server.
func (f *transferFlags) options() (transfer.Options, error) {
	if f.hasTLSFlag() && !f.sourceIsURL() { // a wrong guess would send the password in the clear
		return transfer.Options{}, fmt.Errorf("--tls does not say which side uses TLS, so write --%s as rediss://host:port or redis://host:port",
			f.sourceFlag)
	}
	source, err := f.parseSource()
	if err != nil {
		return transfer.Options{}, err
	}
	return f.optionsWith(source)
}

func (f *transferFlags) hasTLSFlag() bool {
	on, _ := f.set.GetBool("tls")
	return on
}

func (f *transferFlags) sourceIsURL() bool { return strings.Contains(f.source, "://") }

// parseSource reads the address of the other server, which is a URL or host:port.
func (f *transferFlags) parseSource() (transfer.Endpoint, error) {
	text := f.source
	if _, port, _ := net.SplitHostPort(text); port != "" && !strings.ContainsAny(text, "/@") {
		text = "redis://" + text
	}
	source, err := transfer.ParseURL(text)
	if err != nil {
		return source, fmt.Errorf("--%s: %w", f.sourceFlag, err)
	}
	return source, nil
}

// optionsWith returns the options for a source. For an import from files, source is the zero Endpoint.
func (f *transferFlags) optionsWith(source transfer.Endpoint) (o transfer.Options, err error) {
	o.Source = source
	o.Target, err = f.target.Target(o.Source, targetPasswordVariable)
	if err != nil {
		return o, err
	}
	o.Source.Password = cmp.Or(o.Source.Password, f.env.Getenv(sourcePasswordVariable))
	o.Source.PasswordVariable = sourcePasswordVariable
	o.TLS = f.target.TLS
	o.SkipUnsupported = f.skip
	o.Log = f.env.Stderr
	o.Dialer = f.env.Network
	return o, nil
}

// targetHelp is the last part of the help text of import and compare.
const targetHelp = "The connection flags refer to the redraft node, whose password can also be set in " + targetPasswordVariable +
	". The certificate flags apply to both sides."

func (p *Program) importCommand() cli.Command {
	return cli.Command{
		Name: "import", Usage: "[-h HOST] [-p PORT] [--keep-existing] FILE|URL… | --from redis://host:port [--follow] [--overwrite]",
		Summary: "copy data from another server or from RDB files into a cluster",
		Details: "It copies keys and function libraries from a running server, a managed service or a Redis Cluster, or from RDB files " +
			"written by redraft, Redis or Valkey. A file may be encrypted, be an object named s3://bucket/key, or be - for the standard input. " +
			"The backup-url of a cluster stands for its latest state, or for the target that you give. " +
			"The cluster must be empty unless you pass --keep-existing or --overwrite. " + targetHelp,
		MaxArgs: cli.AnyArgs, Files: true,
		Define: func(flags *pflag.FlagSet) cli.Run { return p.defineImport(flags) },
	}
}

// importFlags are the flags of import.
type importFlags struct {
	*transferFlags
	overwrite, keepExisting, follow bool
	changes                         string
	selection                       transfer.Selection
	access                          *backup.Access
	point                           *pointFlags // for the archive in a bucket
	program                         *Program
}

func (p *Program) defineImport(flags *pflag.FlagSet) cli.Run {
	f := &importFlags{transferFlags: newTransferFlags(p.Env, flags, "from"), program: p, access: addAccessFlags(p.Env, flags),
		point: addPointFlags(flags)}
	flags.Lookup("from").Usage += ". This can also be the path or the s3:// URL of an RDB file"
	flags.BoolVar(&f.keepExisting, "keep-existing", false, "allow a cluster that already has keys, and add only the keys and libraries "+
		"that are missing. Clients can keep writing during the import")
	flags.BoolVar(&f.overwrite, "overwrite", false, "allow a cluster that already has keys, and make it identical to the other server, "+
		"deleting any other keys. This also resumes a failed import")
	flags.IntSliceVar(&f.selection.Databases, "db", nil, "import only the database with this `number`, and no libraries; may be repeated")
	flags.StringArrayVar(&f.selection.Patterns, "match", nil,
		"import only the keys that match this `pattern`, and no libraries; may be repeated")
	flags.BoolVar(&f.follow, "follow", false, "keep copying changes until you press Ctrl-C, then make a final pass")
	flags.StringVar(&f.changes, "changes", transfer.ByAuto, "`how` to find keys that change during the import: compare, "+
		"events (if the server hides CONFIG, set notify-keyspace-events to EA yourself), or auto")
	return f.run
}

func (f *importFlags) run(args []string) error {
	o, files, err := f.sources(args)
	if err != nil {
		return err
	}
	if err := f.check(len(files) > 0); err != nil {
		return err
	}
	if err := f.checkAccess(files); err != nil {
		return err
	}
	files, remove, err := f.program.spoolStdin(files)
	if err != nil {
		return err
	}
	defer remove()
	isArchive, err := namesArchive(f.env.Context, f.access, files)
	if err := cmp.Or(err, checkPoint(f.point, isArchive)); err != nil {
		return err
	}
	add := func(files ...string) error {
		return addData(f.env, transfer.AddOptions{Options: o, Selection: f.selection, Files: files, Open: f.opener(files),
			KeepExisting: f.keepExisting})
	}
	if isArchive {
		return f.program.withRebuilt("import", f.access, files[0], f.point, func(_ context.Context, r *rebuild, state *backup.State) error {
			f.env.Notef("importing cluster %s %s", r.Catalog.Cluster, describeGroups(state.Groups()))
			path, err := state.Merge()
			if err != nil {
				return err
			}
			return add(path)
		})
	}
	if len(files) > 0 || f.keepExisting {
		return add(files...)
	}
	return importData(f.env, transfer.ImportOptions{Options: o, Selection: f.selection, Overwrite: f.overwrite, Changes: f.changes}, f.follow)
}

// checkAccess returns an error if a flag for object stores or the URL of a file is malformed.
func (f *importFlags) checkAccess(files []string) error {
	err := f.access.Check("")
	for _, file := range files {
		if objects.IsURL(file) {
			err = cmp.Or(err, objects.CheckURL(file))
		}
	}
	return err
}

// opener returns the value of transfer.AddOptions.Open, which is nil if all files are ordinary ones.
func (f *importFlags) opener(files []string) func(context.Context, string) (io.ReadCloser, error) {
	if !slices.ContainsFunc(files, backup.NeedsAccess) {
		return nil
	}
	return func(ctx context.Context, name string) (io.ReadCloser, error) {
		r, _, err := f.access.Open(ctx, name)
		return r, err
	}
}

// sources returns the transfer options, and the files named by --from and by the arguments. If files is empty, the source is a server.
func (f *importFlags) sources(args []string) (o transfer.Options, files []string, err error) {
	switch {
	case slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, "://") && !objects.IsURL(arg) }):
		return o, nil, errors.New("the arguments are files; the URL of a server follows --from")
	case isAddress(f.source) && len(args) > 0:
		return o, nil, errors.New("give either a server or files, not both")
	case isAddress(f.source):
		o, err = f.options()
		return o, nil, err
	case f.source != "":
		args = slices.Insert(args, 0, f.source)
	case len(args) == 0:
		return o, nil, errors.New("name RDB files, or a server with --from: write the address as redis://host:port")
	}
	o, err = f.optionsWith(transfer.Endpoint{})
	return o, args, err
}

// isAddress reports whether the value of --from is meant as a server, even if it is not a valid URL. Such a value must not be treated as a
// path: it may contain a password, which the error for a missing file would reveal.
func isAddress(source string) bool {
	_, err := os.Stat(source)
	return err != nil && strings.ContainsAny(source, ":@") && !objects.IsURL(source)
}

// check returns an error for wrong values, and for flags that make no sense together.
func (f *importFlags) check(fromFiles bool) error {
	copiesChanges := f.follow || f.changes != transfer.ByAuto
	switch {
	case !slices.Contains([]string{transfer.ByAuto, transfer.ByEvents, transfer.ByComparing}, f.changes):
		return errors.New("--changes takes auto, events or compare")
	case slices.ContainsFunc(f.selection.Databases, func(db int) bool { return db < 0 }):
		return errors.New("--db takes the number of a database, from 0 on")
	case f.overwrite && f.keepExisting:
		return errors.New("--overwrite replaces the cluster's keys, and --keep-existing keeps them: give one of them")
	case f.overwrite && fromFiles:
		return errors.New("--overwrite needs a server to compare with; delete the keys that a file should replace, and use --keep-existing")
	case copiesChanges && fromFiles:
		return errors.New("--follow and --changes need a server, because a file has no changes")
	case copiesChanges && f.keepExisting:
		return errors.New("--follow and --changes replace keys that have changed, which --keep-existing forbids")
	}
	return nil
}

// addData copies the keys and libraries that a cluster lacks.
func addData(env *cli.Env, o transfer.AddOptions) error {
	ctx, _, release := importSignals(env)
	defer release()
	began := time.Now()
	a, err := transfer.Add(ctx, o)
	if err != nil {
		return err
	}
	env.Printf("imported in %v: %d keys restored (%.1f MB), %d kept, %d expired, %d skipped\n",
		time.Since(began).Round(time.Millisecond), a.Restored, float64(a.Bytes)/1e6, a.Kept, a.Expired, a.Skipped)
	if a.Uncertain > 0 {
		env.Printf("%d more keys were restored or kept: they exist, but the first reply was lost\n", a.Uncertain)
	}
	if a.RestoredLibraries+a.KeptLibraries > 0 {
		env.Printf("%d function libraries restored, %d kept\n", a.RestoredLibraries, a.KeptLibraries)
	}
	for _, key := range a.FirstKept {
		env.Printf("kept: %s\n", key)
	}
	if more := a.Kept - int64(len(a.FirstKept)); more > 0 {
		env.Printf("kept: %d more\n", more)
	}
	return nil
}

// importData makes a cluster identical to a running server.
func importData(env *cli.Env, o transfer.ImportOptions, follow bool) error {
	ctx, awaitStop, release := importSignals(env)
	defer release()
	if follow {
		o.Follow = awaitStop
	}
	began := time.Now()
	s, err := transfer.Import(ctx, o)
	if err != nil {
		return err
	}
	env.Printf("imported in %v, of which the last pass took %v: redraft holds %d keys and %d function libraries\n",
		time.Since(began).Round(time.Millisecond), s.LastPass.Round(time.Millisecond), s.Keys, s.Libraries)
	env.Printf("%d keys copied (%.1f MB), %d deleted, %d skipped\n", s.Copied, float64(s.Bytes)/1e6, s.Deleted, s.Skipped)
	return nil
}

// importSignals handles signals until release is called. A signal cancels ctx instead of killing the process, so that the import can
// restore the source's configuration. Once awaitStop has been called, the first SIGINT closes the channel that awaitStop returned, and does
// not cancel ctx.
func importSignals(env *cli.Env) (ctx context.Context, awaitStop func() <-chan struct{}, release func()) {
	ctx, cancel := context.WithCancelCause(env.Context)
	signals := make(chan os.Signal, 1)
	stop := make(chan struct{})
	stopSignals := env.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	var following atomic.Bool
	go func() {
		defer stopSignals() // another signal kills the process immediately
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
	awaitStop = func() <-chan struct{} {
		following.Store(true)
		env.Notef("all keys are copied, and changes are followed. To finish, stop the writes to the source, and then press Ctrl-C\n")
		return stop
	}
	release = func() { cancel(nil) }
	return ctx, awaitStop, release
}

func compareCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "compare", Usage: "--with redis://host:port [-h HOST] [-p PORT]",
		Summary: "exit with status 0 if a cluster has the same data as another server",
		Details: "Otherwise, it lists the keys that differ. " + targetHelp,
		Define: func(flags *pflag.FlagSet) cli.Run {
			common := newTransferFlags(env, flags, "with")
			maxShown := flags.Int("show", 100, "maximum `number` of differences to list; all of them are counted")
			return func([]string) error { return compareData(env, common, *maxShown) }
		},
	}
}

// compareData succeeds if a cluster has the same data as another server. It prints up to maxShown differences.
func compareData(env *cli.Env, common *transferFlags, maxShown int) error {
	o, err := common.options()
	if err != nil {
		return err
	}
	shown := 0
	c, err := transfer.Compare(env.Context, o, func(difference string) {
		shown++
		if shown <= maxShown {
			env.Printf("%s\n", difference)
		}
	})
	switch {
	case err != nil:
		return err
	case c.Differences > 0:
		return fmt.Errorf("the data are not equal: %d difference(s); the other server has %d keys and %d function libraries",
			c.Differences, c.Keys, c.Libraries)
	}
	env.Printf("equal: %d keys and %d function libraries; %d keys skipped\n", c.Keys-int64(c.Skipped), c.Libraries, c.Skipped)
	return nil
}
