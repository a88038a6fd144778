// Package cmdline turns redraft's command line, configuration file and environment into a node's options, and writes the node's log in the
// format that they choose.
package cmdline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

// Line is the content of a command line, and of the file that it names.
type Line struct {
	Node       node.Options  // has no logger until OpenLog is called
	Directives config.Report // the classification of each line of the file, and of each flag that sets a parameter

	Help, Version, Check bool // --help, --version and --check-config

	flags []config.Flag // the flags that are parameters, and the unknown ones
	style *LogStyle     // nil until Style is called
}

func newLine() *Line { return &Line{Node: node.Options{Config: config.New()}} }

// Flags returns the flags of a node, for help.
func Flags() *pflag.FlagSet { return newFlags(newLine()) }

// parameterFlag is the flag of a parameter, under one of its names. It implements pflag.Value. It keeps the values until the file
// has been read, because flags override the file.
type parameterFlag struct {
	*parameter.Spec
	name  string
	given *[]config.Flag
}

// String returns the default, for help.
func (f *parameterFlag) String() string { return f.Default }

// Type returns the placeholder that help shows for the value.
func (f *parameterFlag) Type() string { return valueName(f.Spec) }

// Set records a value. Parse checks it later, together with the values of all other parameters.
func (f *parameterFlag) Set(value string) error {
	*f.given = append(*f.given, config.Flag{Name: f.name, Value: value})
	return nil
}

// newFlags returns the flags of a node: one for each name and alias of each parameter, and a few others.
func newFlags(l *Line) *pflag.FlagSet {
	flags := pflag.NewFlagSet("redraft", pflag.ContinueOnError)
	flags.Usage = func() {}
	flags.SetOutput(io.Discard)
	flags.BoolVarP(&l.Help, "help", "h", false, "print help and exit")
	flags.BoolVarP(&l.Version, "version", "v", false, "print the version and exit")
	flags.BoolVar(&l.Check, "check-config", false,
		"report the effect of each line and each flag, then exit")
	flags.StringSliceVar(&l.Node.SkipEntries, "skip-entry", nil,
		"skip a log `entry` that makes every node stop; a majority of the nodes must have this flag; the node's log names the entry")
	flags.StringVar(&l.Node.Restore, "restore", "", "create a new cluster from the data at this `path`: an RDB file or its s3:// URL, "+
		"the AOF directory of Redis 7 or later, or a single AOF; only for an empty first node, or for all nodes with bootstrap-expect")
	flags.BoolVar(&l.Node.RestoreSkipUnsupported, "restore-skip-unsupported", false,
		"when creating a cluster from a file, skip and count whatever cannot be loaded: unknown types, and AOF commands that fail")
	for _, p := range l.Node.Config.Parameters() {
		for _, name := range p.Names() {
			flags.Var(&parameterFlag{p, name, &l.flags}, name, strings.ReplaceAll(p.Help, "`", "")) // pflag treats backquotes specially
		}
	}
	return flags
}

// Parse reads the command line of a node, the configuration file that it names, and the environment. If lines or flags are rejected, it
// returns the Line as well as the error, so that --check-config can print Line.Directives.
func Parse(args []string, getenv func(string) string) (*Line, error) {
	l := newLine()
	flags := newFlags(l)
	if err := l.parseFlags(flags, args); err != nil {
		return nil, err
	}
	if l.Help || l.Version {
		return l, nil
	}
	reader := l.Node.Config.NewReader()
	reader.Suggest = newSuggester(flags, l.Node.Config)
	if flags.NArg() > 0 {
		if err := l.load(reader, flags.Arg(0)); err != nil {
			return nil, err
		}
	}
	if flags.NArg() > 1 {
		return nil, fmt.Errorf("unexpected argument %q: there can be one configuration file, before the flags", cli.Redact(flags.Arg(1)))
	}
	reader.Flags(l.flags)
	contradiction := l.Node.Config.AdjustTimeouts()
	l.Directives = reader.Classify()
	if err := cmp.Or(l.Directives.Err(), contradiction); err != nil {
		return l, err
	}
	if err := cmp.Or(l.readMaintenance(getenv), l.readPassword(getenv), l.readSecret(getenv)); err != nil {
		return nil, err
	}
	l.readEnvironment(getenv)
	l.Node.Process.Reload = func() (*config.Config, error) {
		again, err := Parse(args, getenv)
		if err != nil {
			return nil, err
		}
		return again.Node.Config, nil
	}
	return l, nil
}

// parseFlags sets flags from args.
func (l *Line) parseFlags(flags *pflag.FlagSet, args []string) error {
	const advice = "a subcommand comes before its flags, and `redraft --help` lists the flags of a node"
	knownArgs := l.withoutUnknown(joinWords(args, l.Node.Config), flags)
	err := cli.CheckDashes(flags, knownArgs)
	if err == nil {
		err = flags.Parse(knownArgs)
		if err != nil {
			err = cli.Explain(err, flags, knownArgs, advice)
		}
	}
	i := slices.Index(knownArgs, "-h")
	looksLikeHostFlag := i >= 0 && i+1 < len(knownArgs) && !strings.HasPrefix(knownArgs[i+1], "-")
	if err == nil && l.Help && looksLikeHostFlag {
		err = errors.New("-h does not name a host here; " + advice) // help would exit with status 0, which a script takes for success
	}
	if err != nil && !strings.HasPrefix(args[0], "-") {
		if _, statErr := os.Stat(args[0]); errors.Is(statErr, fs.ErrNotExist) {
			return &MissingFileError{args[0]} // the flags are probably those of a mistyped subcommand
		}
	}
	return err
}

// withoutUnknown returns args without the unknown long flags and their values. It adds the names of these flags to l.flags, so that they
// are reported together with all other mistakes.
func (l *Line) withoutUnknown(args []string, flags *pflag.FlagSet) []string {
	var known []string
	dropping := false
	for i, arg := range args {
		if arg == "--" {
			return append(known, args[i:]...)
		}
		if long, dashed := strings.CutPrefix(arg, "--"); dashed {
			name, _, _ := strings.Cut(long, "=")
			dropping = flags.Lookup(name) == nil
			if dropping {
				l.flags = append(l.flags, config.Flag{Name: name})
			}
		}
		if !dropping {
			known = append(known, arg)
		}
	}
	return known
}

// load reads the configuration file.
func (l *Line) load(reader *config.Reader, path string) error {
	err := reader.File(path)
	namedLikeData := filepath.Ext(path) == ".rdb" || filepath.Ext(path) == ".aof"
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &MissingFileError{path}
	case errors.Is(err, config.ErrNotText), namedLikeData && reader.Classify().Err() != nil:
		return fmt.Errorf("%s is not a configuration file; to create a cluster from its data, use --restore %s", path, path)
	case err != nil:
		return err
	}
	l.Node.Process.ConfigFile, err = filepath.Abs(path)
	return err
}

// joinWords joins each flag and its value into one word, by the rules of redis-server: a list extends up to the next flag (`--save 900 1`,
// `--replicaof host port`), and a yes/no flag may omit its value.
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
	maxWords := 1
	isMultiArgAlias := p.Is(parameter.AliasMultiArg) && slices.Contains(p.Aliases, strings.ToLower(name))
	if p.Line != nil || p.Is(parameter.MultiArg) || isMultiArgAlias {
		maxWords = len(rest)
	}
	n := 0
	for n < maxWords && n < len(rest) {
		isNextFlag := strings.HasPrefix(rest[n], "--")
		if isNextFlag && (maxWords > 1 || p.Kind == parameter.Bool) {
			break
		}
		n++
	}
	return rest[:n]
}
