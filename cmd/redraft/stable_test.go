package main

import (
	"flag"
	"os"
	"path/filepath"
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
	for _, sub := range cli.All(subcommands()) {
		have = append(have, "redraft "+sub.Name)
		sub.Flags().VisitAll(func(f *pflag.Flag) { add("redraft "+sub.Name, f.Name, f.Shorthand, cli.Default(f)) })
	}
	policy.StableList{Path: "testdata/stable/flags.txt", Rewrite: *rewrite}.Check(t, have)
}

// printed executes a command line, and returns its standard output. The test must not be parallel.
func printed(t *testing.T, args ...string) (stdout string, status int) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	usual := os.Stdout
	os.Stdout = file
	if err := dispatch(args); err != nil {
		t.Log(err)
		status = 1
	}
	os.Stdout = usual
	text, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text), status
}
