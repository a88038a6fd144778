package users_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestDatabaseRulesNeedLevel: below their level, a rule about databases is a syntax error, as it is for earlier versions. Rules about later
// commands are stored at any level. Both must survive a snapshot.
func TestDatabaseRulesNeedLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	limited, err := acl.NewUser("a", 0, false).Change([]string{"db=1"}, false)
	if err != nil {
		t.Fatal(err)
	}
	l.Apply(nil, fsm.SetLevel(fsm.LevelSizes), fsm.ReplaceUsers(acl.New().With(limited)))
	for _, rule := range []string{"db=1", "alldbs", "resetdbs"} {
		if got := l.SetUser("a", rule); got != "-ERR Syntax error\n" || l.M.Access().Users.Named("a") != nil {
			t.Errorf("%s: got %s", rule, got)
		}
	}
	l.SetUser("a", "+@string", "-delex")
	l.Restart()
	l.Apply(nil, fsm.SetLevel(fsm.LevelRedis8))
	l.SetUser("a", "db=2,1", "(", "resetdbs", ")")
	l.Restart()
	const want = "off resetchannels db=1,2 -@all +@string -delex ( resetchannels resetdbs -@all )"
	if got := strings.Join(l.M.Access().Users.Named("a").Words(), " "); got != want {
		t.Errorf("got %s", got)
	}
}

// TestRenamesNeedLevel: scripts see rename-command from its level on, also after a snapshot. Items have the real names.
func TestRenamesNeedLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for _, c := range []struct {
		level          uint64
		known, unknown string
	}{{fsm.LevelSizes, "incr", "up"}, {fsm.LevelRedis8, "up", "incr"}} {
		l.Apply(nil, fsm.SetLevel(c.level), fsm.SetParameters(fsm.Setting{Name: fsm.ParamRenames, Value: "incr up"}))
		l.Restart()
		l.Ask("DEL", "n")
		const script = "return redis.call(ARGV[1], 'n')"
		l.Ask("EVAL", script, "0", c.known)
		if got := l.Ask("EVAL", script, "0", c.unknown); !strings.Contains(got, "Unknown Redis command") {
			t.Errorf("level %d: %s: got %s", c.level, c.unknown, got)
		}
		if got := strings.TrimSpace(l.Ask("INCR", "n")); got != ":2" {
			t.Errorf("level %d: got %s", c.level, got)
		}
	}
}
