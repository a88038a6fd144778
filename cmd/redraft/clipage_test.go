package main

import (
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/subcommands"
)

// TestCLIPage: docs/reference/cli.md must end with what the program prints as its help.
func TestCLIPage(t *testing.T) {
	const path = "../../docs/reference/cli.md"
	const introEnd = "-run CLIPage -rewrite`.\n"
	page, err := os.ReadFile(path)
	intro, _, found := strings.Cut(string(page), introEnd)
	if !found {
		t.Fatalf("%s does not say where its generated part begins (%v)", path, err)
	}
	want := intro + introEnd + cliReference()
	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s is out of date: run this test with -rewrite (%v)", path, err)
	}
}

// cliReference returns the generated part of the page. It leaves out the parameters, which have a page of their own.
func cliReference() string {
	section := func(title, text string) string { return "\n## " + title + "\n\n```text\n" + text + "```\n" }
	shortHelp, _, _ := execute("help")
	page := section("redraft", shortHelp)
	for _, s := range append(cli.SharedFlags(newProgram().Commands()), cmdline.FlagHelp(), subcommands.EnvironmentHelp()) {
		page += section(s.Title, cli.List(s.Items))
	}
	for _, c := range cli.All(newProgram().Commands()) {
		_, shared := c.FlagSections()
		page += section("redraft "+c.Name, strings.TrimSuffix(c.Help(), shared.String()))
		if title := strings.ToLower(shared.Title); title != "" {
			page += "\nIt also accepts the [" + title + "](#" + strings.ReplaceAll(title, " ", "-") + ").\n"
		}
	}
	return page
}
