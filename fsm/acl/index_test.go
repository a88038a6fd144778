package acl

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// addWithoutIndex adds a rule as addCommand does, but without an index.
func addWithoutIndex(rules []rule, r rule) []rule {
	overrides := func(other rule) bool {
		return other.name != all && (strings.EqualFold(other.name, r.name) || strings.HasPrefix(other.name, r.name+"|"))
	}
	same := func(other rule) bool { return r.allow == other.allow && strings.EqualFold(r.name, other.name) }
	meets := func(later rule) bool { return later.isCategory() || overrides(later) }
	if r.name == all {
		return []rule{r}
	}
	if i := slices.IndexFunc(rules, same); i >= 0 && !r.isCategory() && !slices.ContainsFunc(rules[i+1:], meets) {
		return rules
	}
	return append(slices.DeleteFunc(rules, overrides), r)
}

// TestIndex makes random changes to a user, and compares its rules with those of addWithoutIndex.
func TestIndex(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	names := []string{"get", "config", "config|get", "config|GET", "config|set", "config|set|x", "config|set|y", "CONFIG", "@read", "@write", "@read|x",
		"k", "\u212a", "k|\xff", "k|\xfe", "select|a", "select|A", "select|b", "@ALL"}
	var want []rule
	u := NewUser("u", 0, false)
	want = slices.Clone(u.selectors[0].commands)
	var passwords, keys []string
	for range 5_000 {
		var words []string
		for range 1 + rnd.IntN(6) {
			r := rule{allow: rnd.IntN(2) == 0, name: names[rnd.IntN(len(names))]}
			if rnd.IntN(50) == 0 {
				r.name = all
			}
			words = append(words, sign(r.allow)+r.name)
			want = addWithoutIndex(want, r)
			hash := strings.Repeat(string(rune('a'+rnd.IntN(6))), 64)
			at := slices.Index(passwords, hash)
			switch {
			case at < 0:
				words, passwords = append(words, "#"+hash), append(passwords, hash)
			case rnd.IntN(2) == 0:
				words, passwords = append(words, "!"+hash), slices.Delete(passwords, at, at+1)
			}
			key := string(rune('a' + rnd.IntN(20)))
			if rnd.IntN(20) == 0 {
				words, keys = append(words, "resetkeys"), nil
			}
			words = append(words, "~"+key)
			if !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
		var err error
		u, err = u.Change(words, false)
		if err != nil {
			t.Fatal(err)
		}
		s := &u.selectors[0]
		if !slices.EqualFunc(s.commands, want, func(a, b rule) bool { return a.allow == b.allow && a.name == b.name }) {
			t.Fatalf("after %q the rules are %v, want %v", words, s.commands, want)
		}
		if !slices.Equal(u.passwords, passwords) || !slices.EqualFunc(s.keys, keys, func(p pattern, key string) bool { return p.text == key }) {
			t.Fatalf("after %q the passwords are %q, want %q; the patterns are %v, want %q", words, u.passwords, passwords, s.keys, keys)
		}
		checkWords(t, u)
	}
}

// TestManyRules checks that the time for changing a user grows linearly with the number of its rules.
func TestManyRules(t *testing.T) {
	const n = 100_000
	for _, format := range []string{"~%d", "&%d", "+select|%d", "#%064d"} {
		words := []string{"resetchannels"}
		for i := range n {
			words = append(words, fmt.Sprintf(format, i))
		}
		from := time.Now()
		u, err := NewUser("u", 0, false).Change(words, false)
		if err != nil {
			t.Fatal(err)
		}
		u, err = u.Change(words, false)
		if err != nil {
			t.Fatal(err)
		}
		if rules, bytes := u.Size(); rules < n || bytes < n {
			t.Errorf("Size: got %d rules and %d bytes, want at least %d of each", rules, bytes, n)
		}
		if !u.KeepsChannels(u) {
			t.Error("KeepsChannels is false for the same user")
		}
		if took := time.Since(from); redistest.TooSlow(took, 10*time.Second) { // comparing all pairs would take minutes
			t.Errorf("%d rules such as %s take %v, want at most 10s", n, words[1], took)
		} else {
			t.Logf("%s: %v", format, took)
		}
	}
}
