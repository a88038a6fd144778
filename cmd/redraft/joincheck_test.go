package main

import (
	"testing"
)

// TestWrongPasswordLeavesNoMember: a node that ends because of its requirepass must not stay a member. With the right one it can join.
func TestWrongPasswordLeavesNoMember(t *testing.T) {
	t.Parallel()
	first := withUsualClusterPort(t, newNode(t, "first")).start().ready()
	first.must("SET", "k", "v")
	second := newNode(t, "second", "--join", first.addr)
	second.refusedWith([]string{"--requirepass", "PASSWORD"}, "has no such password")
	if members := first.must("RAFT", "MEMBERS").([]any); len(members) != 1 {
		t.Fatalf("the members are %v", members)
	}
	first.must("CONFIG", "SET", "requirepass", "PASSWORD")
	for _, wrong := range []string{"OTHER", ""} {
		second.refusedWith([]string{"--requirepass", wrong}, "differs from the password of the cluster")
		if members, err := first.authorized("RAFT", "MEMBERS"); err != nil || len(members.([]any)) != 1 {
			t.Fatalf("after requirepass %q the members are %v, %v", wrong, members, err)
		}
	}
	second.args = append(second.args, "--requirepass", "PASSWORD")
	eventually(t, "the second node to be ready", second.start().logs("ready for clients"))
}
