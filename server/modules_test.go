package server

import (
	"strings"
	"testing"
)

// TestModulesAreNamed: clients look for the built-in modules in these replies. Debian's redis-server has none to compare with.
func TestModulesAreNamed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for line, want := range map[string]string{
			"module list":                            "[name ReJSON ver :80600 path  args []]",
			"info modules":                           "module:name=search,ver=80600,",
			"MODULE LIST":                            "[name timeseries ver :80600 path  args []] [name vectorset ver :1 path  args []]",
			"acl cat cuckoo":                         "cf.add",
			"command info ts.add":                    "@timeseries",
			"command list filterby module vectorset": "[vadd vcard ",
			"info search":                            "search_number_of_indexes:0",
			"acl cat": "[keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin fast slow blocking " +
				"dangerous connection transaction scripting bloom cuckoo cms search json tdigest topk timeseries vectorset]",
			"acl cat SEARCH":                  "ft.cursor|read",
			"command info json.set":           "@json",
			"command list filterby module bf": "[bf.add bf.card ",
		} {
			if got := c.do(line); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", line, got, want)
			}
		}
	})
}

// TestModuleCategories: a category allows the commands that Redis 8.6 lists in it. It also denies those that belong in it by what they do.
func TestModuleCategories(t *testing.T) {
	t.Parallel()
	const onlySearch = "ft.info i, ft.create i schema f tag, ft.alter i schema add f tag, ft.aliasadd a i, ft.aliasupdate a i, " +
		"ft.aliasdel a, ft.aliaslist i, ft.explain i q, ft.explaincli i q, ft.spellcheck i q, ft.synupdate i g w, ft.syndump i, " +
		"ft.dictadd d w, ft.dictdel d w, ft.dictdump d"
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for _, test := range []struct{ rules, allowed, denied string }{
			{"+@read +@write", "ft.search i q, ft.aggregate i q, ft.cursor read i 1, ft.dropindex i, ft.sugadd k s 1, json.get k, vcard k",
				"ft._list, " + onlySearch},
			{"+@search", "ft._list, " + onlySearch, "json.get k"},
			{"+@all -@admin", onlySearch, "ft._list, ft.config get x, ft.config set x y"},
			{"+@all -@write", "ft.info i", "ft.create i schema f tag, ft.dictadd d w, vrem k e"},
			{"+@all -@slow", "bf.exists k i", "ft.search i q, json.get k"},
			{"+@all -@fast", "bf.add k i", "bf.reserve k 0.1 9, cf.reserve k 9, cms.initbydim k 1 1, bf.exists k i"},
			{"+@slow", "ft._list, ft.tagvals i f, ft.dropindex i", "ft.search i q, json.set k $ 1, bf.add k i, ts.add k 1 1, vrem k e"},
			{"+@fast", "bf.card k, bf.reserve k 0.1 9, ts.get k", "bf.exists k i, cf.del k i, cf.count k i, vcard k, vsetattr k e {}"},
		} {
			c.expect("acl setuser u reset ~* "+test.rules, "+OK")
			_, summary, _ := strings.Cut(c.do("acl getuser u"), "commands ")
			summary, _, _ = strings.Cut(summary, " keys")
			c.expect("acl setuser copy reset ~* "+summary, "+OK")
			for _, user := range []string{"u", "copy"} {
				for line := range strings.SplitSeq(test.allowed, ", ") {
					c.expect("acl dryrun "+user+" "+line, "+OK")
				}
				for line := range strings.SplitSeq(test.denied, ", ") {
					if got := c.do("acl dryrun " + user + " " + line); !strings.Contains(got, "no permissions") {
						t.Errorf("%s (%s): %s gets %s", test.rules, user, line, got)
					}
				}
			}
		}
	})
}
