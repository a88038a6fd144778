package spread

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestSpreadSharedState changes users, parameters, functions and scripts at one node, and uses them at once at the next one, in all groups.
// Each node has no copy of one of the four data groups.
func TestSpreadSharedState(t *testing.T) { harness.Simulated(t, testSpreadSharedState) }

func testSpreadSharedState(t *harness.T) {
	c := t.StartSpread(4)
	var keys []string
	for _, p := range c.Nodes {
		keys = append(keys, c.KeyAt(p, "key"))
	}
	for i, p := range c.Nodes[:2] {
		next := c.Nodes[i+1]
		name := fmt.Sprint("name", i)
		inAllGroups := func(want string, command func(key string) []string) {
			t.Helper()
			for _, key := range keys {
				if got := fmt.Sprint(next.Must(command(key)...)); got != want {
					t.Errorf("%s: %q: got %s, want %s", next.Name, command(key), got, want)
				}
			}
		}
		body := fmt.Sprintf("redis.call('DEL', k[1]); redis.call('HSET', k[1], 'f', 'v'); return '%s'", name)
		p.Must("CONFIG", "SET", "hash-max-listpack-entries", fmt.Sprint(i))
		p.Must("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function(k) %s end)", name, body))
		inAllGroups(name, func(key string) []string { return []string{"FCALL", name, "1", key} })
		inAllGroups([]string{"hashtable", "listpack"}[i], func(key string) []string { return []string{"OBJECT", "ENCODING", key} })

		digest := fmt.Sprint(p.Must("SCRIPT", "LOAD", "local k = KEYS; "+body))
		inAllGroups(name, func(key string) []string { return []string{"EVALSHA", digest, "1", key} })
		p.Must("SCRIPT", "FLUSH")
		for _, key := range keys {
			next.ExpectError("NOSCRIPT", "EVALSHA", digest, "1", key)
		}
		p.Must("EVAL", "local k = KEYS; "+body, "1", keys[i])
		inAllGroups(name, func(key string) []string { return []string{"EVALSHA", digest, "1", key} })

		revokeRights(t, p, next, name, keys)
	}
}

// revokeRights gives a user permissions at one node and revokes them. A connection to another node must notice both with its next command.
func revokeRights(t *harness.T, admin, other *harness.Node, user string, keys []string) {
	t.Helper()
	admin.Must("ACL", "SETUSER", user, "on", "nopass", "+@all")
	conn, err := other.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Do("AUTH", user, "any"); err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		for _, words := range [][]string{{"SET", key, "v"}, {"GET", key}, {"EVAL", "return redis.call('DEL', KEYS[1])", "1", key}} {
			for _, rule := range []string{"allkeys", "resetkeys"} {
				admin.Must("ACL", "SETUSER", user, rule)
				if _, err := conn.Do(words...); (err == nil) != (rule == "allkeys") {
					t.Errorf("%q after %s: got error %v", words, rule, err)
				}
			}
		}
	}
}
