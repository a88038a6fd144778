package main

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/config"
)

// TestHelp: the short help must name every subcommand, and no help may be wider than cli.Width.
func TestHelp(t *testing.T) {
	text, _ := printed(t, "help")
	if n := strings.Count(text, "\n"); n > 50 {
		t.Errorf("the short help has %d lines, which is more than two screens", n)
	}
	for _, name := range append(cli.Names(newProgram().Commands()), "--join", "redraft help parameters") {
		if !strings.Contains(text, "\n  "+name+" ") {
			t.Errorf("the short help lacks %s", name)
		}
	}
	for _, topic := range slices.Concat(cli.Names(cli.All(newProgram().Commands())), cmdline.Names(), []string{"parameters", "", "--port"}) {
		text, errs, status := execute(strings.Fields("help " + topic)...)
		if status != 0 || !strings.Contains(text, strings.TrimSuffix(topic, "s")) {
			t.Errorf("help %s: %v\n%s", topic, errs, text)
		}
		for line := range strings.SplitSeq(text, "\n") {
			if utf8.RuneCountInString(line) > cli.Width {
				t.Errorf("a line of help %s is too long: %s", topic, line)
			}
		}
	}
}

// TestAllIsDescribed: the long help and the man page must have every parameter, and the man page every subcommand.
func TestAllIsDescribed(t *testing.T) {
	text, _ := printed(t, "help", "parameters")
	man, _ := printed(t, "man")
	man = strings.ReplaceAll(man, `\-`, "-")
	for _, p := range config.Parameters() {
		if strings.Count(text, "\n  --"+p.Name+" ") != 1 || strings.Count(text, "\n"+p.Group+":\n") != 1 {
			t.Errorf("the help does not have --%s and its group exactly once", p.Name)
		}
		if !strings.Contains(man, "\n.B --"+p.Name+" ") {
			t.Errorf("the man page lacks --%s", p.Name)
		}
	}
	for _, c := range cli.All(newProgram().Commands()) {
		if !strings.Contains(man, "\n.B redraft "+c.Name+"\n") {
			t.Errorf("the man page lacks %s", c.Name)
		}
	}
}

func TestCompletion(t *testing.T) {
	for line, want := range map[string]string{
		"pi": "ping", "redraft.c": ":paths", "a.conf --maxcl": "--maxclients", "--dir ": ":paths", "--daemonize ": "yes no",
		"--loglevel=w": "warning", "ping --re": "--ready", "ping --cacert ": ":paths", "ping -p ": "", "help param": "parameters",
		"help pin": "ping", "completion ": "bash zsh fish", "completion -": "--help", "restore --maxcl": "--maxclients",
		"dev --maxcl": "", "dev -- --maxcl": "--maxclients",
	} {
		text, _ := printed(t, strings.Split("completion --candidates -- "+line, " ")...)
		var got []string
		for candidate := range strings.Lines(text) {
			got = append(got, strings.Fields(candidate)[0])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q is completed to %q, want %q", line, got, want)
		}
	}
}
