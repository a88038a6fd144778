package acl

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// Set applies the arguments of ACL SETUSER, and returns the resulting user and the same changes as words. If an argument is invalid, it
// returns the error message of ACL SETUSER. table is used to look up commands. allChannels is the parameter acl-pubsub-default, as for
// NewUser.
func (u *User) Set(args []string, table *command.Table, allChannels bool) (next *User, words []string, err error) {
	modifiers, err := mergeSelectors(args, true)
	if err != nil {
		return nil, nil, err
	}
	next = u.clone()
	for _, m := range modifiers {
		more, err := next.setOne(m, table, allChannels)
		if err != nil {
			return nil, nil, &ModifierError{m, err}
		}
		words = append(words, more...)
	}
	next.finishChanges()
	return next, words, nil
}

// setOne applies one modifier to a user that is being changed, and returns it as words.
func (u *User) setOne(modifier string, table *command.Table, allChannels bool) ([]string, error) {
	words, err := translate(modifier, table)
	if err == nil && len(words) > 0 {
		_, err = u.applyNext(words, allChannels)
	}
	return words, err
}

// mergeSelectors joins the arguments of each selector in parentheses into one modifier. If reopens is set, a second opening
// parenthesis discards the selector that is open, as in Redis 7.0.
func mergeSelectors(args []string, reopens bool) ([]string, error) {
	var merged []string
	open := false
	var selector []string
	for _, a := range args {
		ends := strings.HasSuffix(a, ")")
		opens := strings.HasPrefix(a, "(") && !ends
		switch {
		case opens && (reopens || !open):
			open = true
			selector = []string{a}
		case !open:
			merged = append(merged, a)
		default:
			selector = append(selector, a)
			if ends {
				merged = append(merged, strings.Join(selector, " "))
				open = false
			}
		}
	}
	if open {
		return nil, &UnmatchedError{selector[0]}
	}
	return merged, nil
}

// translate converts a modifier to words. An empty modifier has no words.
func translate(modifier string, table *command.Table) ([]string, error) {
	switch {
	case modifier == "":
		return nil, nil
	case modifier[0] == '>':
		return []string{"#" + Hash([]byte(modifier[1:]))}, nil
	case modifier[0] == '<':
		return []string{"!" + Hash([]byte(modifier[1:]))}, nil
	case strings.HasPrefix(modifier, quotedRule):
		rule, ok := command.SplitLine([]byte(modifier))
		if !ok || len(rule) != 1 {
			return nil, errSyntax
		}
		word, err := translateWord(string(rule[0]), table)
		return []string{word}, err
	case modifier[0] != '(' || !strings.HasSuffix(modifier, ")"):
		word, err := translateWord(modifier, table)
		return []string{word}, err
	}
	words := []string{"("}
	inner, _ := command.SplitLine([]byte(modifier[1 : len(modifier)-1])) // a quote that is not closed leaves the selector empty
	for _, w := range inner {
		word := string(w)
		if word == "" || strings.ContainsRune("#!()", rune(word[0])) || isUserFlag(word) {
			return nil, errSyntax
		}
		word, err := translateWord(word, table)
		if err != nil {
			return nil, err
		}
		words = append(words, word)
	}
	return append(words, ")"), nil
}

// isUserFlag reports whether a word applies to the user and is therefore not allowed in a selector.
func isUserFlag(word string) bool {
	switch strings.ToLower(word) {
	case "on", "off", "skip-sanitize-payload", "sanitize-payload", "nopass", "resetpass", "clearselectors", "reset":
		return true
	}
	return false
}

// translateWord converts a single word.
func translateWord(word string, table *command.Table) (string, error) {
	switch word[0] {
	case '+', '-':
		if len(word) > 1 && word[1] == '@' {
			return translateCategory(word, table)
		}
		return translateCommand(word, table)
	case '#', '!', '~', '%', '&', '(', ')':
		return word, nil
	}
	return strings.ToLower(word), nil
}

func translateCategory(word string, table *command.Table) (string, error) {
	low := strings.ToLower(word)
	if _, ok := command.Category(low[2:]); !ok && low[1:] != all && !slices.Contains(table.CategoryWords(math.MaxUint64), low[2:]) {
		return "", errUnknown
	}
	return low, nil
}

// translateCommand looks up a command, a subcommand, or a command with a first argument.
func translateCommand(word string, table *command.Table) (string, error) {
	sign, name := word[:1], word[1:]
	at := strings.LastIndexByte(name, '|')
	if sign == "-" || at < 0 {
		if spec := publicCommand(table, name); spec != nil {
			return sign + spec.FullName(), nil
		}
		return "", errUnknown
	}
	spec := publicCommand(table, name[:at])
	arg := name[at+1:]
	switch {
	case spec == nil:
		return "", errUnknown
	case strings.Contains(spec.FullName(), "|"):
		return "", errNested
	case arg == "":
		return "", errSyntax
	case !spec.Container():
		return sign + spec.Name + "|" + arg, nil
	}
	spec = publicCommand(table, name)
	if spec == nil {
		return "", errUnknown
	}
	return sign + spec.FullName(), nil
}

// publicCommand returns the named command, or nil if it is unknown or internal. It also finds commands that only Redis or Valkey has.
func publicCommand(table *command.Table, name string) *command.Spec {
	spec := table.Named(name)
	if spec == nil {
		return command.Absent(name)
	}
	if spec.Is(command.Internal) || strings.Count(name, "|") > 1 {
		return nil
	}
	return spec
}
