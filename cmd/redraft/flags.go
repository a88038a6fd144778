package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

// secretVariable is the environment variable that may hold the cluster secret.
const secretVariable = "REDRAFT_CLUSTER_SECRET"

// options is the content of a command line and of the files that it names.
type options struct {
	config    *config.Config
	file      string   // absolute path of the configuration file; empty for none
	secret    []byte   // of the cluster
	skip      []string // names of log entries to skip
	addresses addresses

	restore         string // absolute path of the files from which a new cluster is created; empty for none
	skipUnsupported bool   // in those files, or in dbfilename

	help, version, check bool
}

// parameterFlag is the flag of a parameter. It implements pflag.Value. It keeps the values until the file has been read, because
// flags override the file.
type parameterFlag struct {
	*parameter.Spec
	given []string
}

// String returns the default, for help.
func (f *parameterFlag) String() string { return f.Default }

// Type returns the word for the value in help.
func (f *parameterFlag) Type() string { return f.Usage }

// Set checks and keeps a value. Errors have the words of CONFIG SET.
func (f *parameterFlag) Set(value string) error {
	if _, err := f.Normalize(value); err != nil {
		return err
	}
	if f.Line != nil {
		value = f.Line(strings.Fields(value))
	}
	f.given = append(f.given, value)
	return nil
}

// value returns the last value that was given, or all of them for a list.
func (f *parameterFlag) value() string {
	if f.Line != nil {
		return strings.Join(f.given, "\n")
	}
	if f.Is(parameter.MultiArg) {
		return strings.TrimSpace(strings.Join(f.given, " "))
	}
	return f.given[len(f.given)-1]
}

// newFlags returns the flags of a node: one for each name and alias of each parameter, and a few others.
func newFlags(o *options) (flags *pflag.FlagSet, parameters []*parameterFlag, secretFile *string) {
	flags = pflag.NewFlagSet("redraft", pflag.ContinueOnError)
	flags.Usage = func() {}
	flags.SetOutput(io.Discard)
	flags.BoolVarP(&o.help, "help", "h", false, "print help and exit")
	flags.BoolVarP(&o.version, "version", "v", false, "print the version and exit")
	flags.BoolVar(&o.check, "check-config", false, "check the file and the flags and exit")
	flags.StringSliceVar(&o.skip, "skip-entry", nil,
		"skip an `entry` of the log that stops every node, if a majority of the nodes has this flag; the log message names the entry")
	flags.StringVar(&o.restore, "restore", "", "create a new cluster from the data at this `path`: an RDB file, the AOF directory of "+
		"Redis 7 or later, or a single AOF; only for the first node, and never beside existing data")
	flags.BoolVar(&o.skipUnsupported, "restore-skip-unsupported", false,
		"when a cluster is created from a file, leave out and count what cannot be loaded: keys of modules, and commands of an AOF that fail")
	secretFile = flags.String("cluster-secret-file", "",
		"`file` with the cluster secret; without it and --cluster-secret, "+secretVariable+" is read")
	for _, p := range o.config.Parameters() {
		f := &parameterFlag{Spec: p}
		parameters = append(parameters, f)
		for _, name := range slices.Concat([]string{p.Name}, p.Aliases) {
			flags.Var(f, name, p.Help)
		}
	}
	return flags, parameters, secretFile
}

// parseArgs reads the command line of a node, and the configuration file and the secret file that it names.
func parseArgs(args []string, getenv func(string) string) (*options, error) {
	o := &options{config: config.New()}
	flags, parameters, secretFile := newFlags(o)
	if err := flags.Parse(joinWords(args, o.config)); err != nil {
		return nil, fmt.Errorf("%w; `redraft --help` lists the flags", err)
	}
	if o.help || o.version {
		return o, nil
	}
	if flags.NArg() > 1 {
		return nil, fmt.Errorf("unexpected argument %q: there can be one configuration file, before the flags", flags.Arg(1))
	}
	if flags.NArg() == 1 {
		if err := o.load(flags.Arg(0)); err != nil {
			return nil, err
		}
	}
	for _, f := range parameters {
		if len(f.given) == 0 {
			continue
		}
		if err := o.config.Set(f.Name, f.value()); err != nil {
			return nil, err
		}
	}
	if err := o.config.AdjustTimeouts(); err != nil {
		return nil, err
	}
	if err := o.makePathsAbsolute(); err != nil {
		return nil, err
	}
	return o, o.readSecret(*secretFile, getenv)
}

// makePathsAbsolute makes the paths of the data directory and of --restore absolute.
func (o *options) makePathsAbsolute() error {
	dir, err := filepath.Abs(o.config.Get("dir"))
	if err == nil && o.restore != "" {
		o.restore, err = filepath.Abs(o.restore)
	}
	if err != nil {
		return err
	}
	return o.config.Set("dir", dir)
}

// load reads the configuration file.
func (o *options) load(path string) error {
	err := o.config.Load(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s is neither a file nor a subcommand; `redraft help` lists the subcommands", path)
	case err != nil && (filepath.Ext(path) == ".rdb" || filepath.Ext(path) == ".aof"):
		return fmt.Errorf("%s is not a configuration file; to create a cluster from its data, use --restore %s", path, path)
	case errors.Is(err, config.ErrUnknownParameter):
		return fmt.Errorf("%w; `redraft --help` lists the directives under \"Parameters\"; what is under \"Flags\" is for the command line only", err)
	case err != nil:
		return err
	}
	o.file, err = filepath.Abs(path)
	return err
}

// readSecret sets the cluster secret from the parameter, the file or the environment. It empties the parameter, so that nothing
// can show the secret.
func (o *options) readSecret(file string, getenv func(string) string) error {
	given := o.config.Get("cluster-secret")
	switch {
	case given != "" && file != "":
		return errors.New("--cluster-secret and --cluster-secret-file are both given; use one of them")
	case given != "":
		o.secret = []byte(given)
		return o.config.Set("cluster-secret", "")
	case file != "":
		b, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("cluster secret: %w%s", err, advice(err, "--cluster-secret-file"))
		}
		if o.secret = bytes.TrimSpace(b); len(o.secret) == 0 {
			return fmt.Errorf("cluster secret: %s is empty; it needs the same secret on all nodes", file)
		}
		return nil
	}
	o.secret = []byte(getenv(secretVariable))
	return nil
}

// joinWords joins each flag and its value to one word, by the rules of redis-server: a list extends up to the next flag
// (`--save 900 1`, `--replicaof host port`), and a flag for yes or no may have no value.
func joinWords(args []string, c *config.Config) []string {
	var out []string
	for i := 0; i < len(args); i++ {
		name, dashed := strings.CutPrefix(args[i], "--")
		if dashed && name == "" {
			return append(out, args[i:]...)
		}
		p, known := c.Lookup(name)
		if !dashed || !known {
			out = append(out, args[i])
			continue
		}
		words := valueWords(p, name, args[i+1:])
		switch {
		case len(words) > 0:
			out = append(out, args[i]+"="+strings.Join(words, " "))
		case p.Kind == parameter.Bool:
			out = append(out, args[i]+"=yes")
		default:
			out = append(out, args[i])
		}
		i += len(words)
	}
	return out
}

// valueWords returns the words after a flag that are its value.
func valueWords(p *parameter.Spec, name string, rest []string) []string {
	most := 1
	if p.Line != nil || p.Is(parameter.MultiArg) || p.Is(parameter.AliasMultiArg) && slices.Contains(p.Aliases, strings.ToLower(name)) {
		most = len(rest)
	}
	n := 0
	for n < most && n < len(rest) {
		another := strings.HasPrefix(rest[n], "--")
		if another && (most > 1 || p.Kind == parameter.Bool) {
			break
		}
		n++
	}
	return rest[:n]
}
