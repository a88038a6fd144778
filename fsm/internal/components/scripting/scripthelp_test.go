package scripting_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestHelpInScripts: the replies of HELP to scripts never change, because a script can store them. Nodes of an earlier version would
// store something else.
func TestHelpInScripts(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for container, want := range map[string]string{
		"function": "5401ac4401ba169c1642197232a8ac0b22bba319",
		"memory":   "3ba2b7801c30b779df3f1dbaf60f38ed1aed4c67",
		"object":   "66f6cc4697930e19b654593cba2768378b902e61",
		"script":   "dee20b44552a11332a931b13528cdef8fbc54b3b",
		"xgroup":   "2a136906ae5bb90efe1e6e5a2b0961574f0ea375",
		"xinfo":    "dfbf7494d1ad70726baa9b33ab8fd1d630a38ff5",
	} {
		const script = `local text = ''
			for _, line in ipairs(redis.call(ARGV[1], 'help')) do text = text .. line.ok .. '\n' end
			return redis.sha1hex(text)`
		if got := strings.TrimSpace(l.Ask("EVAL", script, "0", container)); got != `"`+want+`"` {
			t.Errorf("%s HELP in a script: the digest of the lines is %s, want %q", container, got, want)
		}
	}
}
