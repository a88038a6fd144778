package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
)

// dispatch runs a subcommand, or a node if args do not start with one.
func dispatch(args []string) error {
	if len(args) > 0 {
		switch sub, ok := cli.Find(subcommands(), args[0]); {
		case ok && isConfigFile(args):
			fmt.Fprintf(os.Stderr, "warning: %s is taken for the configuration file of that name, not for the subcommand; write ./%[1]s\n", args[0])
		case ok:
			return sub.Execute(args[1:], os.Stdout)
		}
	}
	err := serve(args)
	if missing, ok := errors.AsType[*cmdline.MissingFileError](err); ok {
		return fmt.Errorf("%s is neither a file nor a subcommand; %s", cli.Redact(missing.Path), subcommandAdvice(missing.Path))
	}
	return err
}

// subcommandAdvice says what the user may have meant by a word that names no file.
func subcommandAdvice(word string) string {
	const fallback = "`redraft help` lists the subcommands"
	if strings.ContainsAny(word, "./") {
		return fallback
	}
	for _, c := range subcommands() {
		if c.Name == word {
			return "a subcommand has to be the first argument"
		}
		if _, ok := cli.Find(c.Sub, word); ok {
			return "did you mean " + c.Name + " " + word + "?"
		}
	}
	return cli.Suggest(word, cli.Names(subcommands()), fallback)
}

// isConfigFile reports whether args, which begin with the name of a subcommand, started a node before that subcommand existed. Such a
// command line keeps its meaning. The file must have a directive, or `redraft version > version` would start a node.
func isConfigFile(args []string) bool {
	reserved := []string{"dev", "ping", "top", "recover", "backup", "restore", "check", "import", "compare", "help"} // never were files
	if info, err := os.Stat(args[0]); err != nil || !info.Mode().IsRegular() || slices.Contains(reserved, args[0]) {
		return false
	}
	if file, _ := cmdline.Parse(args[:1], os.Getenv); file == nil || len(file.Directives) == 0 {
		return false
	}
	line, err := cmdline.Parse(args, os.Getenv)
	return err == nil && !line.Help
}
