package acl

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// Flags returns the user's flags as ACL GETUSER shows them.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.enabled {
		flags[0] = "on"
	}
	if u.nopass {
		flags = append(flags, "nopass")
	}
	switch u.sanitize {
	case sanitizeSkip:
		flags = append(flags, "skip-sanitize-payload")
	case sanitizeAlways:
		flags = append(flags, "sanitize-payload")
	}
	return flags
}

// Passwords returns the hashes of the user's passwords. Callers must not change the slice.
func (u *User) Passwords() []string { return u.passwords }

// Selector is a selector as ACL GETUSER shows it.
type Selector struct{ Commands, Keys, Channels string }

// Selectors returns the user's selectors as ACL GETUSER shows them, the root first.
func (u *User) Selectors(table *command.Table) []Selector { return summarized(table).Selectors(u) }

// Databases returns the databases of each selector as ACL GETUSER shows them, the root first.
func (u *User) Databases() (list []string) {
	for i := range u.selectors {
		list = append(list, u.selectors[i].databases.String())
	}
	return list
}

// Selectors returns a user's selectors as ACL GETUSER shows them, the root first.
func (n Notation) Selectors(u *User) []Selector {
	var list []Selector
	for i := range u.selectors {
		s := &u.selectors[i]
		d := Selector{Commands: strings.Join(n.commands(s), " "), Keys: "~*", Channels: "&*"}
		if !s.allKeys {
			d.Keys = strings.Join(s.keyWords(pattern.String), " ")
		}
		if !s.allChannels {
			d.Channels = strings.Join(s.channelWords(), " ")
		}
		list = append(list, d)
	}
	return list
}

// Describe returns the user's rules as ACL LIST shows them, without the name.
func (u *User) Describe(table *command.Table) string { return summarized(table).Describe(u) }

// Describe returns a user's rules as ACL LIST shows them, without the name.
func (n Notation) Describe(u *User) string {
	return u.describe(n, style{key: pattern.String, inner: func(word string) string { return word }})
}

// line returns the user as a line of an ACL file. Unlike the output of ACL LIST, the line must read back as the same user. So within a
// selector it quotes words that contain quotes or parentheses, and it writes the pattern "*" as "%RW~*", because "~*" would mean allkeys
// rather than one pattern among several.
func (n Notation) line(u *User) string {
	return "user " + u.name + " " + u.describe(n, style{key: pattern.word, inner: quoted})
}

// quoted returns a word in a form that command.SplitLine reads back.
func quoted(word string) string {
	if !strings.ContainsAny(word, `"'()`) || strings.HasPrefix(word, quotedRule) {
		return word
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(word) + `"`
}

// quotedRule is the prefix of a rule that QuoteRule has quoted. No other rule begins with a quote.
const quotedRule = `"+`

// QuoteRule returns a rule as one word without white space, which Set and Load read back. Only a rule that allows a command with a certain
// first argument can contain white space. Such a rule is quoted, with \x20 in place of each space: "+select|a\x20b". Any other text is
// returned as it is.
func QuoteRule(rule string) string {
	name, arg, _ := strings.Cut(rule, "|")
	if !strings.HasPrefix(name, "+") || hasSpace(name) || !hasSpace(arg) {
		return rule
	}
	return strings.ReplaceAll(string(command.AppendQuoted(nil, []byte(rule))), " ", `\x20`)
}

// style is the format of a description.
type style struct {
	key   func(pattern) string
	inner func(word string) string // formats a word of a selector in parentheses
}

func (u *User) describe(n Notation, format style) string {
	words := n.Flags(u)
	for _, p := range u.passwords {
		words = append(words, "#"+p)
	}
	words = append(words, u.selectors[0].describe(n, format)...)
	for i := range u.selectors[1:] {
		inner := u.selectors[i+1].describe(n, format)
		for i, w := range inner {
			inner[i] = format.inner(w)
		}
		words = append(words, "("+strings.Join(inner, " ")+")")
	}
	return strings.Join(words, " ")
}

func (s *selector) describe(n Notation, format style) []string {
	var words []string
	if s.allKeys {
		words = append(words, "~*")
	} else {
		words = append(words, s.keyWords(format.key)...)
	}
	if s.allChannels {
		words = append(words, "&*")
	} else {
		words = append(append(words, "resetchannels"), s.channelWords()...)
	}
	return slices.Concat(words, s.databases.words(), n.commands(s))
}

func (s *selector) keyWords(word func(pattern) string) []string {
	var words []string
	for _, p := range s.keys {
		words = append(words, word(p))
	}
	return words
}

func (s *selector) channelWords() []string {
	var words []string
	for _, c := range s.channels {
		words = append(words, "&"+c)
	}
	return words
}

// summarize says which of the existing commands are allowed, as Redis 7.0 does: it starts with all
// commands or none, adds the categories that fit best, and then single commands. The first word also applies to
// commands that do not exist yet.
func (n Notation) summarize(s *selector) []string {
	sum := newSummary(n, s)
	words := []string{"-@all"}
	if sum.base {
		words[0] = "+@all"
	}
	for {
		c, ok := sum.bestCategory()
		if !ok {
			break
		}
		sum.describeCategory(c)
		words = append(words, sign(!sum.base)+"@"+c.Words()[0])
	}
	for i := range sum.specs {
		if spec := sum.specs[i].spec; spec.Parent() == nil {
			words = sum.appendSingle(words, s, i)
		}
	}
	return words
}

func sign(allow bool) string {
	if allow {
		return "+"
	}
	return "-"
}

// summary holds the state of summarize while it describes a selector.
type summary struct {
	base    bool   // whether the description starts with all commands
	level   uint64 // see Notation.Level
	specs   []commandSummary
	applied command.Categories
}

// commandSummary is one command of a summary. A container, such as CONFIG, comes before its subcommands.
type commandSummary struct {
	spec       *command.Spec
	categories command.Categories
	subs       int  // number of subcommands that follow
	allowed    bool // whether the selector allows the command
	remaining  bool // equals allowed at first, and summary.base once a chosen category covers the command
	described  bool // whether the words so far allow the command
}

func newSummary(n Notation, s *selector) *summary {
	sum := &summary{level: n.Level, base: s.commands[0].allow}
	add := func(spec *command.Spec) {
		allowed := s.allows(spec, nil)
		sum.specs = append(sum.specs, commandSummary{spec: spec, categories: Listed.categories(spec, !sum.base), subs: len(spec.Sub),
			allowed: allowed, remaining: allowed, described: sum.base})
	}
	for _, spec := range n.Table.Public() {
		add(spec)
		for _, sub := range spec.Sub {
			add(sub)
		}
	}
	return sum
}

// lastCountedLevel is the highest feature level whose commands count when categories are chosen. Newer commands are ignored, so that an
// upgrade does not change the categories in the summary of a user.
const lastCountedLevel = 8

// bestCategory returns a category in which most commands still need to be described. It prefers the category with the
// fewest other commands, and breaks ties by the most commands that need to be described.
func (sum *summary) bestCategory() (best command.Categories, ok bool) {
	bestOff, bestOn := 0, 0
	for c := command.Categories(1); c <= command.AnyCategory; c <<= 1 {
		if sum.applied&c != 0 {
			continue
		}
		on, off := 0, 0 // the category's commands that still need to be described, and its other commands
		for i := range sum.specs {
			e := &sum.specs[i]
			switch {
			case e.categories&c == 0, e.spec.Level > lastCountedLevel:
			case e.remaining != sum.base:
				on++
			default:
				off++
			}
		}
		better := off < bestOff || (off == bestOff && on > bestOn)
		if on > off && (!ok || better) {
			best = c
			bestOff = off
			bestOn = on
			ok = true
		}
	}
	return best, ok
}

// describeCategory records that a category is part of the description.
func (sum *summary) describeCategory(c command.Categories) {
	sum.applied |= c
	for i := range sum.specs {
		if sum.specs[i].categories&c == 0 {
			continue
		}
		for j := i; j <= i+sum.specs[i].subs; j++ {
			sum.specs[j].remaining = sum.base
			sum.specs[j].described = !sum.base
		}
	}
}

// appendSingle appends a rule for the i-th command, and for each of its subcommands, unless the words so far already describe it
// correctly.
func (sum *summary) appendSingle(words []string, s *selector, i int) []string {
	e := &sum.specs[i]
	if e.spec.Level > sum.level {
		return words
	}
	if e.described != e.allowed {
		words = append(words, sign(e.allowed)+e.spec.FullName())
		for j := i; j <= i+e.subs; j++ {
			sum.specs[j].described = e.allowed
		}
	}
	for j := i + 1; j <= i+e.subs; j++ {
		words = sum.appendSingle(words, s, j)
	}
	return s.appendFirstArguments(words, e.spec)
}

// appendFirstArguments appends the rules that allow a command only with certain first arguments.
func (s *selector) appendFirstArguments(words []string, spec *command.Spec) []string {
	if !s.allows(spec, nil) {
		for _, arg := range s.firstArguments(spec) {
			words = append(words, QuoteRule("+"+spec.FullName()+"|"+arg))
		}
	}
	return words
}
