package subcommands

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/node"
)

// Main executes a command line, prints any error, and returns the exit status. args does not include the program's name.
func (p *Program) Main(args []string) (status int) {
	errorOutput, err := p.dispatch(args)
	if err == nil {
		return 0
	}
	status = 1
	exit, ok := errors.AsType[*cli.ExitError](err)
	if ok {
		err, status = exit.Err, exit.Status
	}
	if err != nil {
		_, _ = io.WriteString(errorOutput, cmdline.ErrorText(err)) // there is nowhere else to report a failure
	}
	return status
}

// dispatch runs the subcommand that args starts with. Without a subcommand, it runs a node. errorOutput is where err has to be
// printed: the errors of a node follow its log-format.
func (p *Program) dispatch(args []string) (errorOutput io.Writer, err error) {
	if len(args) > 0 {
		sub, ok := cli.Find(p.Commands(), args[0])
		switch {
		case ok && p.isConfigFile(args):
			p.Notef("warning: %s is taken for the configuration file of that name, not for the subcommand; write ./%[1]s\n", args[0])
		case ok:
			return p.Stderr, sub.Execute(args[1:], p.Stdout)
		}
	}
	line, err := cmdline.Parse(args, p.Getenv)
	switch {
	case line == nil:
		errorOutput = cmdline.ErrorStyle(args).Plain(p.Stderr, slog.LevelError)
	case line.Check: // a report for a person, even after an error, so that the operator sees which lines are rejected
		p.Printf("%v", line.Directives)
		errorOutput = p.Stderr
	default:
		errorOutput = line.Style().Plain(p.Stderr, slog.LevelError)
	}
	if err == nil {
		err = p.serve(line)
	}
	if missing, ok := errors.AsType[*cmdline.MissingFileError](err); ok {
		err = fmt.Errorf("%s is neither a file nor a subcommand; %s", cli.Redact(missing.Path), p.subcommandAdvice(missing.Path))
	}
	return errorOutput, err
}

// serve executes a valid command line without a subcommand.
func (p *Program) serve(line *cmdline.Line) error {
	switch {
	case line.Help:
		return p.printHelp(nil)
	case line.Version:
		return p.printVersion(nil)
	case line.Check:
		return p.checkConfig(line.Node)
	}
	return p.RunNode(line)
}

// checkConfig implements the part of --check-config that follows parsing. It runs the checks that a node runs at startup, and prints the
// result.
func (p *Program) checkConfig(o node.Options) error {
	o.Network = p.Network
	warnings, err := o.Check()
	if err != nil {
		return err
	}
	for _, text := range warnings {
		p.Notef("warning: %s\n", text)
	}
	p.Printf("the configuration is OK\n")
	return nil
}

// subcommandAdvice says what the user may have meant by a word that names no file.
func (p *Program) subcommandAdvice(word string) string {
	const fallback = "`redraft help` lists the subcommands"
	if advice, ok := guessAdvice(word); ok {
		return advice
	}
	if strings.ContainsAny(word, "./") {
		return fallback
	}
	for _, c := range p.Commands() {
		if c.Name == word {
			return "a subcommand has to be the first argument"
		}
		if _, ok := cli.Find(c.Sub, word); ok {
			return "did you mean " + c.Name + " " + word + "?"
		}
	}
	return cli.Suggest(word, cli.Names(p.Commands()), fallback)
}

// isConfigFile reports whether args[0], which is the name of a subcommand, should be read as a configuration file instead. That is the case
// if a release without that subcommand would start a node from args: adding a subcommand must not break such a command line. The file must
// contain a directive; otherwise `redraft version > version` would start a node.
func (p *Program) isConfigFile(args []string) bool {
	// These names have always meant a subcommand, never a file.
	reserved := []string{"dev", "ping", "top", "recover", "backup", "restore", "check", "import", "compare", "help"}
	if info, err := os.Stat(args[0]); err != nil || !info.Mode().IsRegular() || slices.Contains(reserved, args[0]) {
		return false
	}
	if file, _ := cmdline.Parse(args[:1], p.Getenv); file == nil || len(file.Directives) == 0 {
		return false
	}
	line, err := cmdline.Parse(args, p.Getenv)
	return err == nil && !line.Help
}
