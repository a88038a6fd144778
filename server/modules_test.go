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
