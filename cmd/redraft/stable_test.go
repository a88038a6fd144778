package main

import (
	"flag"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/policy"
	"github.com/redraftdb/redraft/server/config"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/cli.md, and add the missing lines to testdata/stable/flags.txt")

// TestStableFlags: the subcommands and all flags must stay, with their short forms and defaults. The defaults of the flags that are
// parameters are left to TestStableParameters.
func TestStableFlags(t *testing.T) {
	var have []string
	add := func(command, name, short, value string) {
		have = append(have, command+" --"+name)
		if short != "" {
			have = append(have, command+" --"+name+": short -"+short)
		}
		if value != "" {
			have = append(have, command+" --"+name+": default "+value)
		}
	}
	parameters := config.New()
	cmdline.Flags().VisitAll(func(f *pflag.Flag) {
		value := f.DefValue
		if _, ok := parameters.Lookup(f.Name); ok {
			value = ""
		}
		add("redraft", f.Name, f.Shorthand, value)
	})
	for _, sub := range cli.All(newProgram().Commands()) {
		have = append(have, "redraft "+sub.Name)
		sub.Flags().VisitAll(func(f *pflag.Flag) { add("redraft "+sub.Name, f.Name, f.Shorthand, cli.Default(f)) })
	}
	policy.StableList{Path: "testdata/stable/flags.txt", Rewrite: *rewrite}.Check(t, have)
}

// execute executes a command line in this process, and returns what it prints.
func execute(args ...string) (stdout, stderr string, status int) {
	var out, errs strings.Builder
	program := newProgram()
	program.Stdout, program.Stderr = &out, &errs
	status = program.Main(args)
	return out.String(), errs.String(), status
}

// printed is like execute, but logs the standard error.
func printed(t *testing.T, args ...string) (stdout string, status int) {
	t.Helper()
	stdout, stderr, status := execute(args...)
	if stderr != "" {
		t.Log(stderr)
	}
	return stdout, status
}
