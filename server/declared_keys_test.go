package server

import (
	"strings"
	"testing"
)

// TestKeywordsHideNoKey sends commands in which an ACL rule's key is easy to miss. Redis 7.0 runs them.
func TestKeywordsHideNoKey(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		admin, user := n.dial(), n.dial()
		admin.expect("acl setuser u on >p ~stream* ~STREAMS +@all", "+OK")
		admin.expect("xgroup create secret g 0 mkstream", "+OK")
		admin.expect("xgroup create secret streams 0", "+OK")
		user.expect("auth u p", "+OK")
		for _, line := range []string{
			"xreadgroup count 1 group g streams STREAMS secret >",
			"xreadgroup count 1 group streams stream1 STREAMS secret >",
			"pfmerge secret",
		} {
			if got := user.do(line); !strings.HasPrefix(got, "-NOPERM") {
				t.Errorf("%s: got %s", line, got)
			}
			admin.expect("command getkeys "+line, "[secret]")
			if got := admin.do("acl dryrun u " + line); !strings.Contains(got, "'secret' key") {
				t.Errorf("ACL DRYRUN %s: got %s", line, got)
			}
		}
	})
}
