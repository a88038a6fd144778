package main

import (
	"os"
	"strings"
	"testing"
)

// TestCLIPage: docs/reference/cli.md must be what the program prints as its help.
func TestCLIPage(t *testing.T) {
	const path = "../../docs/reference/cli.md"
	want := cliPage(t)
	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s is out of date: run this test with -rewrite (%v)", path, err)
	}
}

// cliPage returns the text of docs/reference/cli.md. It leaves out the parameters, which have a page of their own.
func cliPage(t *testing.T) string {
	help := func(args ...string) string {
		text, status := printed(t, args...)
		if status != 0 || text == "" {
			t.Fatalf("redraft %s: status %d, output %q", strings.Join(args, " "), status, text)
		}
		return text
	}
	section := func(command, text string) string { return "\n## " + command + "\n\n```text\n" + text + "```\n" }

	overview, _, found := strings.Cut(help("help"), "\nParameters,")
	if !found {
		t.Fatal("the help does not list the parameters")
	}
	page := "# Command line\n\n" +
		"Besides the flags below, a node takes every [parameter](../configuration.md) as a flag, as in `redraft --port 7000`.\n\n" +
		"This page is generated from the help of the program: `go test ./cmd/redraft -run CLIPage -rewrite`.\n" +
		section("redraft", overview)
	for _, sub := range subcommands() {
		if sub.Name != "help" { // its help is the overview
			page += section("redraft "+sub.Name, help("help", sub.Name))
		}
	}
	return page
}
