package acl

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/lettercase"
)

// selector is a set of permissions that belong together.
type selector struct {
	allKeys, allChannels bool
	keys                 []pattern // empty if allKeys
	channels             []string  // empty if allChannels
	databases            databases
	commands             []rule // the first rule covers all commands; the others are exceptions
	index                *index // nil unless the selector is being changed
}

// pattern is a key pattern, and the access that it grants.
type pattern struct {
	text        string
	read, write bool
}

// all is the name of the category that contains every command, including those of later versions.
const all = "@all"

// A rule allows or denies one of these: all commands, a category, a container (a command with subcommands, such as CONFIG), a plain
// command, a subcommand, or a command with a certain first argument. A rule that covers a container, directly or through a category, also
// covers its subcommands.
type rule struct {
	allow    bool
	name     string             // "get", "config|get", "@read"; "select|0" for a first argument
	category command.Categories // set if the name begins with @; 0 if this version does not know the category
}

func newSelector(channels bool) selector {
	return selector{allChannels: channels, commands: []rule{{name: all}}}
}

func (s *selector) clone() selector {
	c := *s
	c.keys = slices.Clone(s.keys)
	c.channels = slices.Clone(s.channels)
	c.commands = slices.Clone(s.commands)
	c.index = nil
	return c
}

// apply applies one word.
func (s *selector) apply(word string) error {
	switch word {
	case "allkeys", "~*", "resetkeys":
		s.allKeys = word != "resetkeys"
		s.keys = nil
		s.getIndex().keyPositions = nil
	case "allchannels", "&*", "resetchannels":
		s.allChannels = word != "resetchannels"
		s.channels = nil
		s.getIndex().channelSet = nil
	case "allcommands":
		s.addCommand(rule{allow: true, name: all})
	case "nocommands":
		s.addCommand(rule{name: all})
	default:
		if IsDatabaseRule(word) {
			return s.databases.set(word)
		}
		switch word[0] {
		case '~', '%':
			return s.addKeys(word)
		case '&':
			return s.addChannels(word[1:])
		case '+', '-':
			return s.addNamed(word[0] == '+', word[1:])
		}
		return errSyntax
	}
	return nil
}

func (s *selector) addKeys(word string) error {
	p, ok := parsePattern(word)
	switch {
	case s.allKeys:
		return errAfterAllKeys
	case !ok:
		return errSyntax
	}
	positions := s.keyIndex().keyPositions
	if i, found := positions[p.text]; found {
		k := &s.keys[i]
		k.read = k.read || p.read
		k.write = k.write || p.write
		return nil
	}
	positions[p.text] = len(s.keys)
	s.keys = append(s.keys, p)
	return nil
}

// parsePattern reads ~pattern, %R~pattern, %W~pattern or %RW~pattern. As in Redis the tilde may be missing if the
// pattern is empty.
func parsePattern(word string) (p pattern, ok bool) {
	if text, isReadWrite := strings.CutPrefix(word, "~"); isReadWrite {
		return pattern{text, true, true}, !hasSpace(text)
	}
	access, text, _ := strings.Cut(word[1:], "~")
	for _, c := range access {
		switch {
		case (c == 'R' || c == 'r') && !p.read:
			p.read = true
		case (c == 'W' || c == 'w') && !p.write:
			p.write = true
		default:
			return p, false
		}
	}
	p.text = text
	return p, (p.read || p.write) && !hasSpace(text)
}

// word returns the word that adds the pattern. For "*" with full access, it avoids the short form "~*", which means allkeys and
// would replace all other patterns.
func (p pattern) word() string {
	if p.read && p.write && p.text == "*" {
		return "%RW~*"
	}
	return p.String()
}

// String returns the pattern as Redis shows it.
func (p pattern) String() string {
	switch {
	case p.read && p.write:
		return "~" + p.text
	case p.read:
		return "%R~" + p.text
	}
	return "%W~" + p.text
}

func (s *selector) addChannels(text string) error {
	switch {
	case s.allChannels:
		return errAfterAllChannels
	case hasSpace(text):
		return errSyntax
	}
	if known := s.channelIndex().channelSet; !known[text] {
		known[text] = true
		s.channels = append(s.channels, text)
	}
	return nil
}

// addNamed adds a rule about a command or category.
func (s *selector) addNamed(allow bool, name string) error {
	r := rule{allow: allow, name: name}
	if category, ok := strings.CutPrefix(name, "@"); ok {
		r.category, _ = command.Category(category)
	}
	if name == "" || name == "@" {
		return errUnknown
	}
	s.addCommand(r)
	return nil
}

// addCommand appends a rule and removes those that it overrides.
func (s *selector) addCommand(r rule) {
	if r.name == all {
		s.commands = []rule{r}
		s.getIndex().rulePositions = nil
		return
	}
	x := s.commandIndex()
	at, found := x.rulePositions[folded(r.name)] // the case of first arguments does not matter
	if found && !r.isCategory() && s.commands[at].allow == r.allow && max(x.lastCategory, s.lastBelow(r.name)) < at {
		return // the rule is already in effect; leaving it in place keeps the order of first arguments
	}
	if found {
		s.remove(at)
	}
	for _, narrower := range x.below[r.name] {
		s.remove(narrower)
	}
	delete(x.below, r.name)
	x.add(r, len(s.commands))
	s.commands = append(s.commands, r)
}

func (r rule) isCategory() bool { return r.name[0] == '@' }

// covers reports whether the rule applies to a command, whatever its arguments are. A rule for a container applies to
// its subcommands.
func (r *rule) covers(spec *command.Spec, m Membership) bool {
	parent := spec.Parent()
	switch {
	case r.name == all:
		return true
	case r.isCategory():
		inCategory := (m.categories(spec, r.allow)|m.categories(parent, r.allow))&r.category != 0
		return inCategory || (spec.InModule() && spec.Group == r.name[1:])
	case parent != nil && r.name == parent.Name:
		return true
	}
	return r.name == spec.FullName()
}

// A Membership says which commands a rule about a category covers.
type Membership uint8

const (
	// Listed allows only the commands that Redis lists in the category, and also denies those that belong there by what they do. So +@write
	// does not allow FT.CREATE, as in Redis, but -@write denies it.
	Listed Membership = iota
	// Implied goes only by what the commands do. It is for log entries below feature level 13.
	Implied
)

// categories returns the categories through which a command is allowed, or denied. spec may be nil.
func (m Membership) categories(spec *command.Spec, allow bool) command.Categories {
	switch {
	case spec == nil:
		return 0
	case m == Implied:
		return spec.ImpliedCategories()
	case allow:
		return spec.AllCategories()
	}
	return spec.AllCategories() | spec.ImpliedCategories()
}

// firstArgument returns the first argument with which the rule allows a command. ok is false if it is another kind
// of rule, or about another command.
func (r *rule) firstArgument(spec *command.Spec) (arg string, ok bool) {
	name, arg, ok := strings.Cut(r.name, "|")
	return arg, ok && name == spec.Name && spec.Parent() == nil && !spec.Container()
}

// allows reports whether a command may run. args is needed only for rules that allow the command with a certain first argument, and may be
// nil to ignore such rules.
func (s *selector) allows(spec *command.Spec, args [][]byte) bool {
	return s.allowsBy(Listed, spec, args)
}

func (s *selector) allowsBy(m Membership, spec *command.Spec, args [][]byte) bool {
	for i := len(s.commands) - 1; i >= 0; i-- {
		r := &s.commands[i]
		if r.covers(spec, m) {
			return r.allow
		}
		if arg, ok := r.firstArgument(spec); ok && len(args) > 1 && lettercase.EqualFold(string(args[1]), arg) {
			return true
		}
	}
	return false
}

// firstArguments returns the first arguments with which an otherwise denied command may run.
func (s *selector) firstArguments(spec *command.Spec) []string {
	var list []string
	for i := len(s.commands) - 1; i >= 0 && !s.commands[i].covers(spec, Listed); i-- {
		if arg, ok := s.commands[i].firstArgument(spec); ok {
			list = append(list, arg)
		}
	}
	slices.Reverse(list)
	return list
}
