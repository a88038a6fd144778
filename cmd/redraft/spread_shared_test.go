package main

import (
	"fmt"
	"testing"
)

// TestSpreadSharedState changes users, parameters, functions and scripts at one node, and uses them at once at the next one, in all groups.
// Each node has no copy of one of the four data groups.
func TestSpreadSharedState(t *testing.T) {
	t.Parallel()
	c := startSpread(t, 4)
	var keys []string
	for _, p := range c.nodes {
		keys = append(keys, c.keyAt(p, "key"))
	}
	for i, p := range c.nodes[:2] {
		next, name := c.nodes[i+1], fmt.Sprint("name", i)
		inAllGroups := func(want string, command func(key string) []string) {
			t.Helper()
			for _, key := range keys {
				if got := fmt.Sprint(next.must(command(key)...)); got != want {
					t.Errorf("%s: %q: got %s, want %s", next.name, command(key), got, want)
				}
			}
		}
		body := fmt.Sprintf("redis.call('DEL', k[1]); redis.call('HSET', k[1], 'f', 'v'); return '%s'", name)
		p.must("CONFIG", "SET", "hash-max-listpack-entries", fmt.Sprint(i))
		p.must("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function(k) %s end)", name, body))
		inAllGroups(name, func(key string) []string { return []string{"FCALL", name, "1", key} })
		inAllGroups([]string{"hashtable", "listpack"}[i], func(key string) []string { return []string{"OBJECT", "ENCODING", key} })

		digest := fmt.Sprint(p.must("SCRIPT", "LOAD", "local k = KEYS; "+body))
		inAllGroups(name, func(key string) []string { return []string{"EVALSHA", digest, "1", key} })
		p.must("SCRIPT", "FLUSH")
		for _, key := range keys {
			next.expectError("NOSCRIPT", "EVALSHA", digest, "1", key)
		}
		p.must("EVAL", "local k = KEYS; "+body, "1", keys[i])
		inAllGroups(name, func(key string) []string { return []string{"EVALSHA", digest, "1", key} })

		revokeRights(t, p, next, name, keys)
	}
}

// revokeRights gives a user rights at one node and revokes them. A connection to another node must notice both with its next command.
func revokeRights(t *testing.T, admin, other *process, user string, keys []string) {
	t.Helper()
	admin.must("ACL", "SETUSER", user, "on", "nopass", "+@all")
	conn, err := other.connect()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.close()
	if _, err := conn.do("AUTH", user, "any"); err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		for _, words := range [][]string{{"SET", key, "v"}, {"GET", key}, {"EVAL", "return redis.call('DEL', KEYS[1])", "1", key}} {
			for _, rule := range []string{"allkeys", "resetkeys"} {
				admin.must("ACL", "SETUSER", user, rule)
				if _, err := conn.do(words...); (err == nil) != (rule == "allkeys") {
					t.Errorf("%q after %s: got error %v", words, rule, err)
				}
			}
		}
	}
}
