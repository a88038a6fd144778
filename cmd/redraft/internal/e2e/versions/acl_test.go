package versions

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

const deniedDatabase = "No permissions to access database"

// TestDatabaseRules checks rules about databases at each node of a sharded cluster, so also in data groups and through relays.
func TestDatabaseRules(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		for _, p := range t.StartSpread(4).Running() {
			admin, talk := p.Talk(), p.Talk()
			admin("ACL SETUSER u reset on nopass ~* +@all db=1,2 (db=0 ~k +get +eval)", "OK")
			admin("ACL GETUSER u", "databases db=1,2 selectors")
			talk("AUTH u x", "OK")
			talk("GET k", "<nil> <nil>")
			talk("SET k v", "NOPERM")
			talk("EVAL redis.call('set','k','v') 1 k", "can't run this command")
			talk("SELECT 0000000000000000000000003", deniedDatabase)
			talk("SELECT 1", "OK")
			talk("EVAL redis.call('set','k','v');redis.call('select',3) 1 k", deniedDatabase)
			talk("EVAL redis.call('move','k',3) 1 k", deniedDatabase)
			talk("MOVE k 3", deniedDatabase)
			admin("ACL LOG 1", "reason database context toplevel object 3")
			talk("GET k", "v<nil>")
			talk("MULTI", "OK")
			talk("SELECT 2", "QUEUED")
			talk("SET k v", "QUEUED")
			admin("ACL SETUSER u db=1", "OK")
			talk("EXEC", "reason: no permission")
			admin("SELECT 2", "OK")
			admin("DBSIZE", "0 <nil>")
		}
	})
}

// TestLoadKeepsClients: with redis-version 8.6, ACL LOAD ends only the connections of users that are gone. ACL LOG numbers its entries.
func TestLoadKeepsClients(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		file := t.WriteFile("users.acl", "user kept on nopass +ping\n")
		p := t.NewNode("node", "--redis-version", "8.6", "--aclfile", file).Start().Ready()
		admin := p.Talk()
		kept := p.Talk()
		gone := harness.NewPipeline(t, p, "tag")
		p.MustAll("ACL SETUSER kept +echo", "ACL SETUSER gone on nopass +ping")
		kept("AUTH kept x", "OK")
		gone.Run("AUTH gone x", "OK")
		admin("ACL LOAD", "OK")
		gone.Expect("closed")
		kept("PING", "PONG")
		for _, step := range [][2]string{{"ECHO a", "0"}, {"TIME", "1"}, {"ECHO b", "0"}} {
			kept(step[0], "NOPERM User kept has no")
			admin("ACL LOG 1", "entry-id "+step[1]+" timestamp-created")
		}
	})
}

// TestSubscriberRevokesItself: a subscriber that revokes its own user's access to its channel gets the reply, and is disconnected.
func TestSubscriberRevokesItself(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		p := t.NewNode("node").Start().Ready()
		c := harness.NewPipeline(t, p, "tag")
		c.Run("MULTI", "OK", "SUBSCRIBE c", "QUEUED", "ACL SETUSER default resetchannels", "QUEUED", "EXEC", "[[subscribe c 1] OK]")
		c.Expect("closed")
	})
}
