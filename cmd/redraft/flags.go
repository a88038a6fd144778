package main

import (
	"bytes"
	"cmp"
	"context"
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

	flags      []config.Flag // the flags that are parameters, and the unknown ones
	directives config.Report // the lines of the file and those flags, classified

	restore         string // absolute path of the files from which a new cluster is created; empty for none
	skipUnsupported bool   // in those files, or in dbfilename

	help, version, check bool

	signals  context.Context // ends with the first SIGTERM or SIGINT
	meeting  *meeting        // why the node starts again in this process; nil at its first start
	wasReady bool            // the node that has these options has become ready
}

// parameterFlag is the flag of a parameter, under one of its names. It implements pflag.Value. It keeps the values until the file
// has been read, because flags override the file.
type parameterFlag struct {
	*parameter.Spec
	name  string
	given *[]config.Flag
}

// String returns the default, for help.
func (f *parameterFlag) String() string { return f.Default }

// Type returns the word for the value in help.
func (f *parameterFlag) Type() string { return f.Usage }

// Set keeps a value. It is checked later, together with all others.
func (f *parameterFlag) Set(value string) error {
	*f.given = append(*f.given, config.Flag{Name: f.name, Value: value})
	return nil
}

// newFlags returns the flags of a node: one for each name and alias of each parameter, and a few others.
func newFlags(o *options) *pflag.FlagSet {
	flags := pflag.NewFlagSet("redraft", pflag.ContinueOnError)
	flags.Usage = func() {}
	flags.SetOutput(io.Discard)
	flags.BoolVarP(&o.help, "help", "h", false, "print help and exit")
	flags.BoolVarP(&o.version, "version", "v", false, "print the version and exit")
	flags.BoolVar(&o.check, "check-config", false, "say of each line of the file and each flag whether it is in force, has no effect or is refused, and exit")
	flags.StringSliceVar(&o.skip, "skip-entry", nil,
		"skip an `entry` of the log that stops every node, if a majority of the nodes has this flag; the log message names the entry")
	flags.StringVar(&o.restore, "restore", "", "create a new cluster from the data at this `path`: an RDB file, the AOF directory of "+
		"Redis 7 or later, or a single AOF; only for the first node, and never beside existing data")
	flags.BoolVar(&o.skipUnsupported, "restore-skip-unsupported", false,
		"when a cluster is created from a file, leave out and count what cannot be loaded: keys of modules, and commands of an AOF that fail")
	for _, p := range o.config.Parameters() {
		for _, name := range p.Names() {
			flags.Var(&parameterFlag{p, name, &o.flags}, name, p.Help)
		}
	}
	return flags
}

// parseArgs reads the command line of a node, and the configuration file and the secret file that it names. If lines or flags
// are refused, it returns the options with the error, so that --check-config can print options.directives.
func parseArgs(args []string, getenv func(string) string) (*options, error) {
	o := &options{config: config.New()}
	flags := newFlags(o)
	if err := flags.Parse(o.withoutUnknown(joinWords(args, o.config), flags)); err != nil {
		return nil, fmt.Errorf("%w; `redraft --help` lists the flags", err)
	}
	if o.help || o.version {
		return o, nil
	}
	if flags.NArg() > 1 {
		return nil, fmt.Errorf("unexpected argument %q: there can be one configuration file, before the flags", flags.Arg(1))
	}
	reader := o.config.NewReader()
	if flags.NArg() == 1 {
		if err := o.load(reader, flags.Arg(0)); err != nil {
			return nil, err
		}
	}
	reader.Flags(o.flags)
	contradiction := o.config.AdjustTimeouts()
	o.directives = reader.Classify()
	if err := cmp.Or(o.directives.Err(), contradiction); err != nil {
		return o, err
	}
	if err := o.makePathsAbsolute(); err != nil {
		return nil, err
	}
	return o, o.readSecret(o.config.Get("cluster-secret-file"), getenv)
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

// withoutUnknown returns args without the unknown long flags and their values. It adds the names of these flags to o.flags, so that they
// are reported together with all other mistakes.
func (o *options) withoutUnknown(args []string, flags *pflag.FlagSet) []string {
	var known []string
	dropping := false
	for i, arg := range args {
		if arg == "--" {
			return append(known, args[i:]...)
		}
		if long, dashed := strings.CutPrefix(arg, "--"); dashed {
			name, _, _ := strings.Cut(long, "=")
			if dropping = flags.Lookup(name) == nil; dropping {
				o.flags = append(o.flags, config.Flag{Name: name})
			}
		}
		if !dropping {
			known = append(known, arg)
		}
	}
	return known
}

// load reads the configuration file.
func (o *options) load(reader *config.Reader, path string) error {
	err := reader.File(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s is neither a file nor a subcommand; `redraft help` lists the subcommands", path)
	case errors.Is(err, config.ErrNotText) || (filepath.Ext(path) == ".rdb" || filepath.Ext(path) == ".aof") && reader.Classify().Err() != nil:
		return fmt.Errorf("%s is not a configuration file; to create a cluster from its data, use --restore %s", path, path)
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
