package server

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/stats"
)

// TestStoredTextsAreLimited: statistics and logs must keep only the beginning of texts that clients send. Otherwise a few large
// requests, such as scripts with long error messages, would use hundreds of MB until the statistics are reset.
func TestStoredTextsAreLimited(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "slowlog-log-slower-than", "0")
		c := n.dial()
		long := strings.Repeat("x", 100_000)
		c.expect("client setname "+long, "+OK")
		for _, line := range []string{
			"eval 'return redis.error_reply(ARGV[1] .. \" b\")' 0 " + long,
			"evalsha " + long + " 0",
			"fcall " + long + " 0",
			"auth " + long + " " + long,
			"acl setuser default resetkeys ~k",
			"get " + long,
		} {
			c.do(line)
		}
		check := func(where, text string, most int) {
			if len(text) > most {
				t.Errorf("%s keeps a text of %d bytes, want at most %d: %.20s…", where, len(text), most, text)
			}
		}
		for kind := range n.srv.Figures(MachineFigures{}).Errors {
			check("INFO errorstats", kind, stats.MaxText)
		}
		denials := regexp.MustCompile(`(?s) object (\S*) username (\S*) age-seconds \S+ client-info (.*?)(?: entry-id |\])`).
			FindAllStringSubmatch(c.do("acl log"), -1)
		if len(denials) < 2 {
			t.Errorf("ACL LOG has %d entries, want at least 2", len(denials))
		}
		for _, d := range denials {
			check("ACL LOG", d[1]+d[2], 2*stats.MaxText)
			check("ACL LOG", d[3], stats.MaxClientInfo)
		}
		names := regexp.MustCompile(`127\.0\.0\.1:\d+ (x[^\]]*)\]`).FindAllStringSubmatch(c.do("slowlog get 1000"), -1)
		if len(names) == 0 {
			t.Error("SLOWLOG has no entry with the name of the client")
		}
		for _, name := range names {
			check("SLOWLOG", name[1], stats.MaxText)
		}
	})
}
