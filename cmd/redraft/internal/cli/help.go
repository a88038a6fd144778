package cli

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"
)

// Width is the width of help texts, in columns.
const Width = 100

// maxTermWidth limits the first column of a list. A longer term gets a line of its own.
const maxTermWidth = 26

// Item is a term with its explanation: a command, a flag or a parameter.
type Item struct{ Term, Text string }

// Brief returns the item with only the first clause of its text.
func (i Item) Brief() Item {
	for _, end := range []string{"; ", ": ", ". "} {
		i.Text, _, _ = strings.Cut(i.Text, end)
	}
	return i
}

// Section is a part of help or of the man page.
type Section struct {
	Title string
	Text  string // may be empty
	Items []Item
}

// String formats the section for help output, preceded by an empty line. It returns "" for a section without content.
func (s Section) String() string {
	if s.Text == "" && len(s.Items) == 0 {
		return ""
	}
	return "\n" + s.Title + ":\n" + Wrap("  ", s.Text) + List(s.Items)
}

// List returns items in two columns.
func List(items []Item) string {
	width := 0
	for _, item := range items {
		width = max(width, min(len(item.Term), maxTermWidth))
	}
	var b strings.Builder
	for _, item := range items {
		if len(item.Term) > width {
			b.WriteString("  " + item.Term + "\n")
			item.Term = ""
		}
		b.WriteString(Wrap(fmt.Sprintf("  %-*s  ", width, item.Term), item.Text))
	}
	return b.String()
}

// Wrap breaks text into lines of at most Width columns. The first line begins with prefix, and the others are indented to match.
// It returns "" if text is empty.
func Wrap(prefix, text string) string {
	words := strings.Fields(text)
	if len(words) == 0 {
		return ""
	}
	var b strings.Builder
	line := prefix + words[0]
	for _, word := range words[1:] {
		if utf8.RuneCountInString(line+word) < Width {
			line += " " + word
			continue
		}
		b.WriteString(line + "\n")
		line = strings.Repeat(" ", utf8.RuneCountInString(prefix)) + word
	}
	return b.String() + line + "\n"
}

// Help returns the help of c.
func (c Command) Help() string {
	own, shared := c.FlagSections()
	text := Wrap(program+" ", c.Name+" "+c.Usage) + "\n" + Wrap("", c.Description())
	return text + Section{Title: "Subcommands", Items: Summaries(c.Sub)}.String() + own.String() + shared.String()
}

// Description returns c.Summary as a sentence, followed by c.Details.
func (c Command) Description() string {
	_, firstLen := utf8.DecodeRuneInString(c.Summary)
	return strings.TrimSpace(strings.ToUpper(c.Summary[:firstLen]) + c.Summary[firstLen:] + ". " + c.Details)
}

// Summaries returns the names and summaries of commands.
func Summaries(commands []Command) (items []Item) {
	for _, c := range commands {
		items = append(items, Item{c.Name, c.Summary})
	}
	return items
}

// sharedAnnotation marks a flag that many commands share. Its value is the title of the set of flags.
const sharedAnnotation = "shared"

// AddShared adds shared, a set of flags that many commands use, to one command's flags. Help lists them last, under the name of
// the set, and the man page lists them once. A command can have one such set.
func AddShared(flags, shared *pflag.FlagSet) {
	shared.SortFlags = false
	shared.VisitAll(func(f *pflag.Flag) {
		f.Annotations = map[string][]string{sharedAnnotation: {shared.Name()}}
		flags.AddFlag(f)
	})
}

// FlagSections describes the flags that are specific to c, and the flags added by AddShared.
func (c Command) FlagSections() (own, shared Section) {
	own.Title = "Flags"
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch title := f.Annotations[sharedAnnotation]; {
		case f.Hidden:
		case title != nil:
			shared.Title = title[0]
			shared.Items = append(shared.Items, FlagItem(f))
		default:
			own.Items = append(own.Items, FlagItem(f))
		}
	})
	return own, shared
}

// SharedFlags describes each set of flags that was added with AddShared to one of commands or their subcommands.
func SharedFlags(commands []Command) (sets []Section) {
	for _, c := range All(commands) {
		_, shared := c.FlagSections()
		if shared.Title != "" && !slices.ContainsFunc(sets, func(s Section) bool { return s.Title == shared.Title }) {
			sets = append(sets, shared)
		}
	}
	return sets
}

// FlagItem describes a flag, with its default.
func FlagItem(f *pflag.Flag) Item {
	value, text := pflag.UnquoteUsage(f)
	term := strings.TrimSpace("--" + f.Name + " " + value)
	if f.Shorthand != "" {
		term = "-" + f.Shorthand + ", " + term
	}
	if value := Default(f); value != "" {
		text += " (default " + value + ")"
	}
	return Item{term, text}
}

// Default returns the default of a flag as help shows it, or "" for a zero value.
func Default(f *pflag.Flag) string {
	switch {
	case slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue):
		return ""
	case f.Value.Type() == "string":
		return fmt.Sprintf("%q", f.DefValue)
	}
	return f.DefValue
}
