package config

import "testing"

// TestRewriteKeepsConfiguredBind: an address family that the node has added by itself is not saved.
func TestRewriteKeepsConfiguredBind(t *testing.T) {
	const file, widened = "bind 0.0.0.0\n", "0.0.0.0 -::*"
	r, err := readText([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	r.config.Adjust("bind", widened)
	c := r.config.Clone()
	expect := func(old, want string) {
		t.Helper()
		got, err := c.rewritten([]byte(old))
		if string(got) != want || err != nil {
			t.Errorf("%q becomes %q (%v), want %q", old, got, err, want)
		}
	}
	expect(file, file)
	expect("", rewriteMark+"\n"+file)
	expect("bind 127.0.0.1\n", file)
	c.store(c.byName["bind"], "0.0.0.0 ::")
	expect(file, "bind 0.0.0.0 ::\n")
	c.store(c.byName["bind"], widened) // as when a failed CONFIG SET is reverted
	expect(file, file)
}
