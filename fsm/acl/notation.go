package acl

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// A Notation says how clients write and see the rules of users. It has no effect on what a user may do.
type Notation struct {
	Table *command.Table

	// Level is the cluster's feature level. A summary names a command of a higher level only if one of the user's rules does, because nodes
	// of an earlier version would reject the name.
	Level uint64

	// AsGiven shows the rules about commands as they were given, like Redis 8.6. Otherwise they are summarized, like Redis 7.0.
	AsGiven bool
}

// summarized returns the Notation of Redis 7.0, with all commands of a table.
func summarized(table *command.Table) Notation { return Notation{Table: table, Level: math.MaxUint64} }

// Words converts the arguments of an ACL SETUSER for u to words. The errors and allChannels are as in User.Set.
func (n Notation) Words(u *User, args []string, allChannels bool) ([]string, error) {
	modifiers, err := mergeSelectors(args, !n.AsGiven)
	if err != nil {
		return nil, err
	}
	_, words, err := u.Set(modifiers, n.Table, allChannels)
	if i := slices.IndexFunc(words, n.needsHigherLevel); i >= 0 {
		return nil, &ModifierError{words[i], errUnknown}
	}
	if err != nil || !n.AsGiven {
		return words, err
	}
	return movedToEnd(words), nil
}

// CheckLevel returns an error if a user has a rule that Words rejects because of the feature level.
func (n Notation) CheckLevel(users *Users) error {
	for _, u := range users.All() {
		words := u.rightsWords()
		if i := slices.IndexFunc(words, n.needsHigherLevel); i >= 0 {
			return fmt.Errorf("The rule '%s' of user '%s' needs a higher feature level; upgrade all nodes", QuoteRule(words[i]), u.Name())
		}
	}
	return nil
}

// acceptedLevel is the highest level whose commands may be named in rules regardless of the cluster's feature level, because a released
// version accepts such rules.
const acceptedLevel = 5

// needsHigherLevel reports whether a word names a command or a category of a higher feature level. A node of an earlier version
// would store the rule, but could not start with it in its ACL file.
func (n Notation) needsHigherLevel(word string) bool {
	if (word[0] != '+' && word[0] != '-') || word[1:] == all {
		return false
	}
	if category, ok := strings.CutPrefix(word[1:], "@"); ok {
		return !slices.Contains(n.Table.CategoryWords(n.Level), category)
	}
	spec := n.commandOf(word[1:])
	return spec != nil && spec.Level > max(n.Level, acceptedLevel) && command.Absent(spec.FullName()) == nil
}

// commandOf returns the command that a rule with the given name applies to, or nil.
func (n Notation) commandOf(ruleName string) *command.Spec {
	spec := publicCommand(n.Table, ruleName)
	if name, _, ok := strings.Cut(ruleName, "|"); spec == nil && ok {
		return publicCommand(n.Table, name) // the rule has a first argument
	}
	return spec
}

// movedToEnd inserts the opposite rule before each rule about a command. Otherwise a rule that a selector already has would keep its
// position instead of becoming the last rule.
func movedToEnd(words []string) (moved []string) {
	for _, w := range words {
		if (w[0] == '+' || w[0] == '-') && w[1] != '@' {
			moved = append(moved, sign(w[0] == '-')+w[1:])
		}
		moved = append(moved, w)
	}
	return moved
}

// Flags returns a user's flags as ACL GETUSER shows them.
func (n Notation) Flags(u *User) []string {
	if n.AsGiven && u.sanitize == sanitizeUnset {
		return append(u.Flags(), "sanitize-payload")
	}
	return u.Flags()
}

// commands returns a selector's rules about commands.
func (n Notation) commands(s *selector) (words []string) {
	if !n.AsGiven {
		return slices.Concat(n.summarize(s), n.beyondSummary(s))
	}
	for _, r := range s.commands {
		words = append(words, QuoteRule(sign(r.allow)+lowerASCII(r.name)))
	}
	return words
}

// beyondSummary returns rules for the commands that a selector names but that summarize leaves out: commands known only to command.Absent,
// and commands of a higher feature level.
func (n Notation) beyondSummary(s *selector) (words []string) {
	done := map[string]bool{}
	for _, r := range s.commands {
		spec := n.commandOf(r.name)
		if spec == nil || done[spec.FullName()] {
			continue
		}
		inSummary := spec.Level <= n.Level && n.Table.Named(spec.FullName()) != nil
		if inSummary {
			continue
		}
		done[spec.FullName()] = true
		words = append(words, sign(s.allows(spec, nil))+spec.FullName())
		for _, sub := range spec.Sub {
			done[sub.FullName()] = true
			if s.allows(sub, nil) != s.allows(spec, nil) {
				words = append(words, sign(s.allows(sub, nil))+sub.FullName())
			}
		}
		words = s.appendFirstArguments(words, spec)
	}
	return words
}

// lowerASCII is like strings.ToLower, but for a text that need not be UTF-8.
func lowerASCII(text string) string {
	b := []byte(text)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}
