package routing

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOnceOfDeletedUser checks that a new user gets no reply of an earlier user with the same name, and that a user who is only changed or
// reloaded keeps its tokens.
func TestOnceOfDeletedUser(t *testing.T) { harness.Simulated(t, testOnceOfDeletedUser) }

func testOnceOfDeletedUser(t *harness.T) {
	const rules = "app on nopass +@all ~*"
	file := t.WriteFile("users.acl", "user "+rules)
	c := t.StartUnspread(4, "--aclfile", file)
	admin := c.Nodes[0]
	expect := func(token, want string) {
		t.Helper()
		harness.Agree(t, c.Nodes) // so that all nodes know the user
		for _, p := range c.Nodes {
			harness.NewPipeline(t, p, token).Run("AUTH app x", "OK", "RAFT ONCE @ INCR @", want, "GET @", "1")
		}
	}
	load := func(text string) {
		err := os.WriteFile(file, []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		admin.MustAll("ACL LOAD")
	}
	check := func(token string) {
		expect(token, "1")
		admin.MustAll("ACL SETUSER app -keys", "ACL LOAD")
		expect(token, "1")
		admin.MustAll("ACL DELUSER app", "ACL SETUSER "+rules)
		expect(token, "TOKENUSED")
		admin.MustAll("CONFIG SET maxmemory 1") // now the token is looked up without an entry
		expect(token, "TOKENUSED")
		admin.MustAll("CONFIG SET maxmemory 0")

		expect(token+"2", "1")
		load("")
		load("user " + rules)
		expect(token+"2", "TOKENUSED")
	}
	check("single")
	c.Spread()
	check("sharded")
	admin.MustAll("CONFIG SET redis-version 8.6")
	check("newer")
}

// TestOnceWithinMaxmemory sends short commands with long replies, which the leader admits together.
func TestOnceWithinMaxmemory(t *testing.T) { harness.Simulated(t, testOnceWithinMaxmemory) }

func testOnceWithinMaxmemory(t *harness.T) {
	const size, room = 500_000, 2 << 20
	p := t.NewNode("node").Start().Ready()
	page := strings.Repeat("x", size)
	p.Must("SET", "page", page)
	p.Must("CONFIG", "SET", "maxmemory", fmt.Sprint(p.Figure("memory", "used_memory")+room))
	var pipeline []string
	for i := range 30 {
		pipeline = append(pipeline, fmt.Sprint("RAFT ONCE t", i, " GETEX page EX 1000"))
	}
	c := harness.NewPipeline(t, p, "{a}")
	c.Send(pipeline...)
	for range pipeline {
		c.Reply()
	}
	if kept := p.Figure("everything", "once_tokens"); kept < 3 || kept*size > 4*room {
		t.Errorf("%d replies of %d bytes are kept, with room for %d bytes", kept, size, room)
	}
	c.Run(pipeline[29], "OOM", pipeline[0], page)
	c.Run("CONFIG SET maxmemory 0", "OK", pipeline[29], page)
}
