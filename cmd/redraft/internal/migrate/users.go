package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

const defaultUser = "default"

// A user is a line of ACL LIST.
type user struct {
	name   string
	hashes []string // its passwords, as rules that begin with #; they must not be printed
	rules  []string // all other rules
}

func readUsers(ctx context.Context, s server) (users []user, err error) {
	reply, err := s.do(ctx, "ACL", "LIST")
	for _, line := range texts(reply) {
		users = append(users, parseUser(line))
	}
	return users, err
}

func parseUser(line string) (u user) {
	name, rules, _ := strings.Cut(strings.TrimPrefix(line, "user "), " ")
	u.name = name
	for word := range strings.SplitSeq(rules, " ") {
		if strings.HasPrefix(word, "#") {
			u.hashes = append(u.hashes, word)
		} else if word != "" {
			u.rules = append(u.rules, word)
		}
	}
	return u
}

func findUser(users []user, name string) (user, bool) {
	i := slices.IndexFunc(users, func(u user) bool { return u.name == name })
	if i < 0 {
		return user{}, false
	}
	return users[i], true
}

func (u user) has(rule string) bool { return slices.Contains(u.rules, rule) }

// permissions returns what the user may do, without the words that only some versions print.
func (u user) permissions() string {
	implied := []string{"nopass", "sanitize-payload", "skip-sanitize-payload", "resetchannels", "alldbs"}
	return strings.Join(slices.DeleteFunc(slices.Clone(u.rules), func(rule string) bool { return slices.Contains(implied, rule) }), " ")
}

// arguments returns u.rules as arguments of ACL SETUSER. ACL LIST does not escape the patterns in a selector, where SETUSER gives quotes and
// parentheses a meaning. So each selector becomes one argument, and such patterns are quoted. A selector always ends with a command rule.
func (u user) arguments() (args []string) {
	var selector []string // the words of the selector that is open
	for _, rule := range u.rules {
		word := rule
		if selector == nil {
			var opens bool
			word, opens = strings.CutPrefix(rule, "(")
			if !opens {
				args = append(args, rule)
				continue
			}
		}
		closes := false
		if strings.HasPrefix(word, "+") || strings.HasPrefix(word, "-") {
			word, closes = strings.CutSuffix(word, ")")
		}
		if strings.ContainsAny(word, `"'()`) {
			word = string(command.AppendQuoted(nil, []byte(word)))
		}
		selector = append(selector, word)
		if closes {
			args = append(args, "("+strings.Join(selector, " ")+")")
			selector = nil
		}
	}
	if selector != nil { // the cluster rejects it, and so the user is told
		args = append(args, "("+strings.Join(selector, " "))
	}
	return args
}

// hashesMissingIn returns the passwords of u that other does not have.
func (u user) hashesMissingIn(other user) []string {
	return slices.DeleteFunc(slices.Clone(u.hashes), func(hash string) bool { return slices.Contains(other.hashes, hash) })
}

// A userChange says what happens to one user of the old server.
type userChange struct {
	name  string
	label string   // for the list, such as "add"
	text  string   // likewise
	rules []string // the arguments of ACL SETUSER; nil if the user is not copied
}

// changeFor compares a user of the old server with the cluster's users. login is the user as which this command is connected to the
// cluster. differs is false if there is nothing to do or to say.
func changeFor(old user, users []user, login string) (c userChange, differs bool) {
	current, exists := findUser(users, old.name)
	if exists && (old.name == defaultUser || old.name == login) {
		return changeForProtected(old, current)
	}
	samePasswords := len(old.hashes) == len(current.hashes) && len(old.hashesMissingIn(current)) == 0 &&
		old.has("nopass") == current.has("nopass")
	if exists && samePasswords && old.permissions() == current.permissions() {
		return c, false
	}
	passwords := plural(len(old.hashes), "password")
	if old.has("nopass") {
		passwords = "needs no password"
	}
	c = userChange{name: old.name, label: "add", text: old.permissions() + " (" + passwords + ")",
		rules: slices.Concat([]string{"reset", "resetchannels"}, old.hashes, old.arguments())}
	if exists {
		c.label = "replace"
	}
	return c, true
}

// changeForProtected is changeFor for a user that the operator, the probes or the nodes log in as. Such a user must keep its rules and its
// passwords, so it can only gain passwords, and only if that gives nobody more permissions than they had.
func changeForProtected(old, current user) (c userChange, differs bool) {
	c = userChange{name: old.name, label: "keep"}
	missing := old.hashesMissingIn(current)
	switch {
	case old.permissions() != current.permissions():
		c.text = fmt.Sprintf("it has %q on the old server, and %q in the cluster. Copying could lock you out, so change its rules and "+
			"passwords yourself", old.permissions(), current.permissions())
	case old.has("nopass") && !current.has("nopass"):
		c.text = "it needs a password only in the cluster, so give that password to your applications"
	case len(missing) == 0:
		return c, false
	case current.has("nopass"):
		c.text = "it has a password only on the old server. Copying could lock you out, so set one yourself, for example with requirepass"
	default:
		c.label = "extend"
		c.text = "also accept the old server's password; the cluster's password stays valid"
		c.rules = missing
	}
	return c, true
}

// showUsers prints the users that differ, and returns the changes that can be made.
func (m *migration) showUsers(ctx context.Context, s *survey) (changes []userChange, err error) {
	m.heading("Users")
	if s.oldUsers == nil {
		m.item("warning", "the old server refuses ACL LIST, so create its users in the cluster yourself")
		return nil, nil
	}
	anyDiffers := false
	for _, old := range s.oldUsers {
		c, differs := changeFor(old, s.users, cmp.Or(m.Sides.Target.User, defaultUser))
		if !differs || old.name == replicaUser {
			continue
		}
		anyDiffers = true
		problem, err := m.tryRules(ctx, c)
		switch {
		case err != nil:
			return nil, err
		case problem != "":
			c.label = "warning"
			c.text = "cannot be copied, so create it yourself: " + problem
		case c.rules != nil:
			changes = append(changes, c)
		}
		m.item(c.label, "%s: %s", c.name, c.text)
	}
	if !anyDiffers {
		m.item("ok", "no user differs")
	}
	return changes, nil
}

// tryRules returns why the cluster would reject a change, or an empty string. ACL SETUSER reports the first invalid rule and then changes
// nothing, so tryRules appends an invalid rule, and looks at which rule the error names.
func (m *migration) tryRules(ctx context.Context, c userChange) (problem string, err error) {
	if c.rules == nil {
		return "", nil
	}
	_, err = m.cluster.do(ctx, slices.Concat([]string{"ACL", "SETUSER", c.name}, c.rules, []string{invalidWord})...)
	switch text := replyText(err); {
	case text == "":
		return "", err
	case strings.Contains(text, invalidWord):
		return "", nil
	default:
		return strings.TrimPrefix(text, "ERR "), nil
	}
}

func (m *migration) copyUsers(ctx context.Context, changes []userChange) error {
	for _, c := range changes {
		if _, err := m.cluster.do(ctx, append([]string{"ACL", "SETUSER", c.name}, c.rules...)...); err != nil {
			return fmt.Errorf("copying the user %s: %w", c.name, err)
		}
	}
	if len(changes) > 0 {
		m.say("  copied %s", plural(len(changes), "user"))
	}
	return nil
}
