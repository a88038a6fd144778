package usage

import (
	"fmt"
	"strings"
)

// Type is the type of an argument, as COMMAND DOCS names it.
type Type string

// The types of arguments. A PureToken is a word that is written as it is. A OneOf has alternatives and a Block has
// parts.
const (
	String    Type = "string"
	Integer   Type = "integer"
	Double    Type = "double"
	Key       Type = "key"
	Pattern   Type = "pattern"
	UnixTime  Type = "unix-time"
	PureToken Type = "pure-token"
	OneOf     Type = "oneof"
	Block     Type = "block"
)

// Argument is a node of the argument tree that COMMAND DOCS shows.
type Argument struct {
	// Name is the name in COMMAND DOCS. The name of a group (a OneOf or a Block) is derived from its parts, and does not always match the
	// name in Redis.
	Name string
	Type Type
	// Token is the word before the argument, or the argument itself if Type is PureToken; see HasToken.
	Token string
	// Display is the argument's word in the usage line. It is empty for groups and pure tokens.
	Display string
	// KeySpec is the index of the command's key specification that finds this argument, or -1. Parse sets it to
	// -1.
	KeySpec int
	// Optional says that the argument may be omitted.
	Optional bool
	// Multiple says that the argument may be repeated, and MultipleToken that its token is repeated with it.
	Multiple, MultipleToken bool
	// Args are the alternatives of a oneof or the parts of a block.
	Args []*Argument
}

// HasToken reports whether the argument has a token. The token may be empty: MIGRATE takes "" in place of a key.
func (a *Argument) HasToken() bool { return a.Type == PureToken || a.Token != "" }

// FlagWords returns the argument's flags as COMMAND DOCS shows them.
func (a *Argument) FlagWords() []string {
	var words []string
	if a.Optional {
		words = append(words, "optional")
	}
	if a.Multiple {
		words = append(words, "multiple")
	}
	if a.MultipleToken {
		words = append(words, "multiple_token")
	}
	return words
}

// Unbounded is the maximum that WordCount returns if an argument may be repeated.
const Unbounded = -1

// words returns the minimum and maximum number of words that the argument takes if it is present.
func (a *Argument) words() (minWords, maxWords int) {
	switch a.Type {
	case OneOf:
		for i, alt := range a.Args {
			altMin, altMax := alt.words()
			if i == 0 {
				minWords, maxWords = altMin, altMax
				continue
			}
			minWords = min(minWords, altMin)
			if altMax == Unbounded || maxWords == Unbounded {
				maxWords = Unbounded
			} else {
				maxWords = max(maxWords, altMax)
			}
		}
	case Block:
		minWords, maxWords = WordCount(a.Args)
	default:
		minWords, maxWords = 1, 1
	}
	if a.Token != "" && a.Type != PureToken {
		minWords++
		if maxWords != Unbounded {
			maxWords++
		}
	}
	if a.Multiple {
		maxWords = Unbounded
	}
	return minWords, maxWords
}

// WordCount returns the minimum and maximum number of words that a sequence of arguments takes. The maximum may be
// Unbounded.
func WordCount(args []*Argument) (minWords, maxWords int) {
	for _, a := range args {
		argMin, argMax := a.words()
		if !a.Optional {
			minWords += argMin
		}
		if argMax == Unbounded || maxWords == Unbounded {
			maxWords = Unbounded
		} else {
			maxWords += argMax
		}
	}
	return minWords, maxWords
}

// Walk calls visit for all arguments of a tree in the order of the usage line. It also passes the argument's token or, if the argument has
// none, the token of the nearest enclosing group that has one. outerToken is the token that encloses args, and is normally empty.
func Walk(args []*Argument, outerToken string, visit func(a *Argument, token string)) {
	for _, a := range args {
		t := outerToken
		if a.Token != "" {
			t = a.Token
		}
		visit(a, t)
		Walk(a.Args, t, visit)
	}
}

// HasToken reports whether a token occurs anywhere in a tree of arguments.
func HasToken(args []*Argument, token string) bool {
	found := false
	Walk(args, "", func(a *Argument, _ string) {
		found = found || (a.HasToken() && a.Token == token)
	})
	return found
}

// Format returns an argument tree as one line of text, for tests and their messages.
func Format(args []*Argument) string {
	var texts []string
	for _, a := range args {
		s := a.Name + ":" + string(a.Type)
		if a.HasToken() {
			s += fmt.Sprintf(" token=%q", a.Token)
		}
		if a.KeySpec >= 0 {
			s += fmt.Sprint(" spec=", a.KeySpec)
		}
		for _, f := range a.FlagWords() {
			s += " " + f
		}
		if len(a.Args) > 0 {
			s += " (" + Format(a.Args) + ")"
		}
		texts = append(texts, s)
	}
	return strings.Join(texts, ", ")
}
