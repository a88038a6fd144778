package command

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/command/usage"
)

const helpName = "help"

// IsHelp reports whether s is the subcommand HELP of a container.
func (s *Spec) IsHelp() bool { return s.Parent() != nil && s.Name == helpName }

// HelpSub returns the declaration of the subcommand HELP. The handler must reply with the lines that Help returns for the container.
func HelpSub(since string, handler any) *Spec {
	return &Spec{
		Name:       helpName,
		Summary:    "Show what the subcommands do",
		Since:      since,
		Complexity: "O(1)",
		Flags:      Loading | Stale,
		Handler:    handler,
	}
}

// Help returns the lines of a container's HELP text in the format of Redis: a heading, two lines for each
// subcommand in the order of declaration, and HELP itself at the end. It omits deprecated and internal
// subcommands.
func Help(container *Spec) []string {
	lines := []string{
		strings.ToUpper(container.Name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	}
	for _, sub := range container.Sub {
		if sub.Name == helpName || sub.Deprecated != "" || sub.Is(Internal) {
			continue
		}
		line := strings.ToUpper(sub.Name)
		if usage := helpUsage(sub.Syntax()); usage != "" {
			line += " " + usage
		}
		lines = append(lines, line, "    "+strings.TrimSuffix(sub.Summary, ".")+".")
	}
	return append(lines, "HELP", "    Print this help.")
}

// helpUsage returns a usage line as HELP shows it: arguments that the caller fills in are in angle brackets.
func helpUsage(syntax string) string {
	var b strings.Builder
	for i, word := range strings.Split(syntax, " ") {
		if i > 0 {
			b.WriteByte(' ')
		}
		start := len(word) - len(strings.TrimLeft(word, "[<"))
		end := len(strings.TrimRight(word, "]>"))
		if start < end && word[start:end] != "|" && word[start:end] != "..." && !usage.IsToken(word[start:end]) {
			word = word[:start] + "<" + word[start:end] + ">" + word[end:]
		}
		b.WriteString(word)
	}
	return b.String()
}
