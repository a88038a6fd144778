package cli

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// scripts contains a completion script for each shell. The scripts know nothing about commands or flags: they run `redraft completion
// --candidates -- WORD…`, which prints the result of Complete. All shells therefore follow the same rules, and a saved script keeps working
// with later versions.
//
//go:embed shells
var scripts embed.FS

// Paths is what Complete returns to tell the shell to complete a path by itself.
const Paths = ":paths\n"

// Shells returns the names of the shells that have a script.
func Shells() []string { return []string{"bash", "zsh", "fish"} }

// Script returns the completion script for a shell.
func Script(shell string) ([]byte, error) {
	if !slices.Contains(Shells(), shell) {
		return nil, fmt.Errorf("unknown shell %q; %s", shell, Suggest(shell, Shells(), "the shells are "+strings.Join(Shells(), ", ")))
	}
	return scripts.ReadFile("shells/" + shell)
}

// Complete returns the completions of partialWord, the word being typed. prevWords are the words between the name of c and partialWord. The
// result is either Paths, or one line per candidate. A tab and a description may follow a candidate. For --flag=value, the candidates are
// only the values.
func (c Command) Complete(prevWords []string, partialWord string) string {
	if len(prevWords) > 0 {
		if sub, ok := Find(c.Sub, prevWords[0]); ok {
			return sub.Complete(prevWords[1:], partialWord)
		}
	}
	flags := c.Flags()
	if c.PassOn != nil {
		flags.AddFlagSet(c.PassOn())
	}
	if name, value, ok := strings.Cut(partialWord, "="); ok && strings.HasPrefix(name, "--") {
		return completeValue(flags.Lookup(name[2:]), value)
	}
	if f := awaitsValue(flags, prevWords); f != nil {
		return completeValue(f, partialWord)
	}
	if strings.HasPrefix(partialWord, "-") {
		if slices.Contains(prevWords, "--") {
			return ""
		}
		return candidates(flagCandidates(flags), partialWord)
	}
	found := ""
	if len(prevWords) == 0 {
		found = candidates(append(Summaries(c.Sub), wordItems(c.Words)...), partialWord)
	}
	if found == "" && c.Files {
		return Paths
	}
	return found
}

// awaitsValue returns the flag at the end of words if it needs a value, and otherwise nil.
func awaitsValue(flags *pflag.FlagSet, words []string) (f *pflag.Flag) {
	if len(words) == 0 {
		return nil
	}
	switch last := words[len(words)-1]; {
	case last == "=": // bash splits --flag=value into three words
		return awaitsValue(flags, words[:len(words)-1])
	case strings.HasPrefix(last, "--"):
		f = flags.Lookup(last[2:])
	case len(last) == 2 && last[0] == '-':
		f = flags.ShorthandLookup(last[1:])
	}
	if f == nil || f.NoOptDefVal != "" {
		return nil
	}
	return f
}

// completeValue completes the value of the flag f, or returns "" if f is nil. The value's name in the help text says whether it is a path
// or one of a list of choices.
func completeValue(f *pflag.Flag, partialWord string) string {
	if f == nil {
		return ""
	}
	name, _ := pflag.UnquoteUsage(f)
	switch {
	case name == "file" || name == "directory" || name == "path":
		return Paths
	case strings.Contains(name, "|"):
		return candidates(wordItems(strings.Split(name, "|")), partialWord)
	}
	return ""
}

// flagCandidates returns the long flags, each with the first clause of its help.
func flagCandidates(flags *pflag.FlagSet) []Item {
	items := []Item{{"--help", "print help"}}
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			_, text := pflag.UnquoteUsage(f)
			items = append(items, Item{"--" + f.Name, text}.Brief())
		}
	})
	return items
}

func wordItems(words []string) (items []Item) {
	for _, word := range words {
		items = append(items, Item{Term: word})
	}
	return items
}

// candidates returns a line for each item that begins with prefix.
func candidates(items []Item, prefix string) string {
	var b strings.Builder
	for _, item := range items {
		if item.Term != "" && strings.HasPrefix(item.Term, prefix) {
			b.WriteString(strings.TrimSpace(item.Term+"\t"+item.Text) + "\n")
		}
	}
	return b.String()
}
