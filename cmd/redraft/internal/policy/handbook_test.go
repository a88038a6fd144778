package policy

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestManualProcedures: an operator must be able to follow the guides without searching output, and without a loop.
func TestManualProcedures(t *testing.T) {
	m := repositoryManual(t)
	for _, name := range m.names {
		if path.Dir(name) != "docs" && name != "README.md" {
			continue
		}
		for _, line := range scriptedLines(m.files[name].text) {
			t.Errorf("%s filters output or has a loop; use a command that answers or waits by itself: %s", name, line)
		}
	}
}

// TestScriptedLines: the check must find commands in blocks of both kinds, and ignore prose and other languages.
func TestScriptedLines(t *testing.T) {
	page := "Wait until it ends; do not grep.\n\n    a | grep b\n    for h in a b; do c; done\n    redraft status  # for a while\n" +
		"```sh\nuntil a\nid=$(a | jq .id)\na && while b; do c; done\n```\n```python\n    for a in b:\n```\n"
	want := []string{"a | grep b", "for h in a b; do c; done", "until a", "id=$(a | jq .id)", "a && while b; do c; done"}
	if got := scriptedLines(page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// scriptedLines returns the shell commands of a page that filter output, or begin a loop.
func scriptedLines(page string) (lines []string) {
	scripted := regexp.MustCompile(`\b[ef]?grep |\| *(awk|sed|cut|jq) |(^|[;&|(] *)(until|while|for \w+ in) `)
	fenced, language := false, ""
	for line := range strings.Lines(page) {
		text := strings.TrimSpace(line)
		if rest, isFence := strings.CutPrefix(text, "```"); isFence {
			fenced, language = !fenced, rest
		}
		isShell := fenced && slices.Contains([]string{"", "sh", "bash"}, language) || !fenced && strings.HasPrefix(line, "    ")
		if isShell && scripted.MatchString(text) {
			lines = append(lines, text)
		}
	}
	return lines
}
