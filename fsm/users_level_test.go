package fsm

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/acl"
)

// TestDatabaseRulesNeedLevel: below their level, a rule about databases is a syntax error, as it is for earlier versions. Rules about later
// commands are stored at any level. Both must survive a snapshot.
func TestDatabaseRulesNeedLevel(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	limited, err := acl.NewUser("a", 0, false).Change([]string{"db=1"}, false)
	if err != nil {
		t.Fatal(err)
	}
	l.apply(nil, SetLevel(LevelSizes), ReplaceUsers(acl.New().With(limited)))
	for _, rule := range []string{"db=1", "alldbs", "resetdbs"} {
		if got := l.setUser("a", rule); got != "-ERR Syntax error\n" || l.m.Access().Users.Named("a") != nil {
			t.Errorf("%s: got %s", rule, got)
		}
	}
	l.setUser("a", "+@string", "-delex")
	l.restart()
	l.apply(nil, SetLevel(LevelRedis8))
	l.setUser("a", "db=2,1", "(", "resetdbs", ")")
	l.restart()
	const want = "off resetchannels db=1,2 -@all +@string -delex ( resetchannels resetdbs -@all )"
	if got := strings.Join(l.m.Access().Users.Named("a").Words(), " "); got != want {
		t.Errorf("got %s", got)
	}
}

// TestRenamesNeedLevel: scripts see rename-command from its level on, also after a snapshot. Items have the real names.
func TestRenamesNeedLevel(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	for _, c := range []struct {
		level          uint64
		known, unknown string
	}{{LevelSizes, "incr", "up"}, {LevelRedis8, "up", "incr"}} {
		l.apply(nil, SetLevel(c.level), SetParameters(Setting{ParamRenames, "incr up"}))
		l.restart()
		l.ask("DEL", "n")
		const script = "return redis.call(ARGV[1], 'n')"
		l.ask("EVAL", script, "0", c.known)
		if got := l.ask("EVAL", script, "0", c.unknown); !strings.Contains(got, "Unknown Redis command") {
			t.Errorf("level %d: %s: got %s", c.level, c.unknown, got)
		}
		if got := strings.TrimSpace(l.ask("INCR", "n")); got != ":2" {
			t.Errorf("level %d: got %s", c.level, got)
		}
	}
}
