package server

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
)

// commandPage returns the content of docs/reference/commands.md.
func commandPage(t *testing.T) string {
	specs := commandTable(startLoading(t).srv).Public()
	slices.SortStableFunc(specs, func(a, b *command.Spec) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Name, b.Name))
	})
	var b strings.Builder
	b.WriteString(`# Commands

This page lists every command with its arguments, in the notation of the Redis documentation. It also gives the Redis version that
introduced the command ("redraft" for redraft's own commands), and how the command differs from Redis 7.0.15. Differences that affect
several commands are in [the list of differences](differences.md).

This page is generated from the command table in the source code: ` + "`go test ./server -run CommandPage -rewrite`" + `.
`)
	group := ""
	for _, s := range specs {
		if s.Group != group {
			group = s.Group
			fmt.Fprintf(&b, "\n## %s\n\n| Command | Since | What it does | Differs |\n|---|---|---|---|\n", group)
		}
		if !s.Container() || s.Differs != "" || s.Handler != nil {
			b.WriteString(commandRow(s))
		}
		for _, sub := range s.Sub {
			b.WriteString(commandRow(sub))
		}
	}
	return b.String()
}

func commandRow(s *command.Spec) string {
	line := strings.ToUpper(strings.ReplaceAll(s.FullName(), "|", " "))
	if s.Syntax() != "" {
		line += " " + s.Syntax()
	}
	about := strings.TrimSuffix(s.Summary, ".")
	if s.Deprecated != "" {
		about += ". Deprecated since " + s.Deprecated + ": use " + s.ReplacedBy
	}
	since := s.Since
	if s.Is(command.Own) {
		since = "redraft"
	}
	cell := strings.NewReplacer("|", `\|`).Replace
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", cell(line), since, cell(about), cell(s.Differs))
}

// TestCommandPage: docs/reference/commands.md must be what the table of commands generates.
func TestCommandPage(t *testing.T) {
	const path = "../docs/reference/commands.md"
	if *rewrite {
		if err := os.WriteFile(path, []byte(commandPage(t)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil || string(got) != commandPage(t) {
		t.Errorf("%s is out of date: run this test with -rewrite (%v)", path, err)
	}
}
