package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/config"
)

func inQuotes(text string) string { return string(command.AppendQuoted(nil, []byte(text))) }

// TestFirstArgumentStaysOneWord: a rule with white space in its first argument survives an ACL file, and a configuration file that was
// made from ACL LIST.
func TestFirstArgumentStaysOneWord(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		path := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		n := start(t, "aclfile", path)
		c := n.dial()
		rules := func(n *node) string { return fmt.Sprintf("%q", n.cluster.m.Access().Users.Named("u").Words()) }
		for _, arg := range []string{"1 on", "a\nb", "a\nuser v on nopass", "a\t", "a\r", "\x00", `a" b\`, "a) (+@all", "é \xff"} {
			for _, rule := range []string{"(" + inQuotes("+select|"+arg) + ")", "+select|" + arg} {
				c.expect("acl setuser u reset "+inQuotes(rule), "+OK")
				before := rules(n)
				c.expect("acl save", "+OK")
				c.expect("acl load", "+OK")
				c.expect("acl users", "[default u]")
				if after := rules(n); after != before {
					t.Errorf("%q: the rules %s were loaded as %s", rule, before, after)
				}
				if got := c.do("acl list") + c.do("acl getuser u"); strings.ContainsAny(got, "\r\n\t\x00") || strings.Contains(got, "1 on") {
					t.Errorf("%q is shown as %q", rule, got)
				}
			}
			c.expect("acl setuser u reset "+inQuotes("+select|"+arg), "+OK")
			_, line, _ := strings.Cut(strings.TrimSuffix(c.do("acl list"), "]"), "user u ")
			configured, _ := withFile(t, "user u "+line+"\n")
			users, err := configured.srv.ConfiguredUsers()
			if err != nil || len(users.All()) != 2 || fmt.Sprintf("%q", users.Named("u").Words()) != rules(n) {
				t.Errorf("the configuration has other users for %q: %v", line, err)
			}
		}
	})
}

// TestOldACLFile loads what earlier versions have written: quotes have a meaning only in selectors.
func TestOldACLFile(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const text = `user default on nopass ~* &* +@all
user u off ~"a ~b" ~c\x20 resetchannels &'d -@all +select|"0" (~x "~\"y)" resetchannels -@all +get)
`
		path := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c := start(t, "aclfile", path).dial()
		c.expect("acl load", "+OK")
		c.expect("acl save", "+OK")
		if got, err := os.ReadFile(path); err != nil || string(got) != text {
			t.Errorf("got\n%s\n%v", got, err)
		}
	})
}

// TestInfoKeepsItsLines lets scripts choose the codes of errors.
func TestInfoKeepsItsLines(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		for _, code := range []string{"role:slave", "role#slave", "A\r\nrole:slave", "B\vrole:slave", "C\u2028role", "D\xff"} {
			c.do("eval 'return {err=ARGV[1]}' 0 " + inQuotes(code+" text"))
		}
		const want = "# Errorstats\r\nerrorstat_A:count=1\r\nerrorstat_B_role_slave:count=1\r\nerrorstat_C_role:count=1\r\n" +
			"errorstat_D_:count=1\r\nerrorstat_role_slave:count=2\r\n"
		c.expect("info errorstats", want)
	})
}

// TestInfoCanBeSplit: clients split a value with a comma and an equals sign into name=value items. That must work for every line, and yield
// no item that a user has made up.
func TestInfoCanBeSplit(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const text = "a,forged=1,b"
		n := start(t, "announce-host", "a=b")
		n.dial().expect("config set redis-version 8.6", "+OK")
		n.srv.families.info.Events = func(visit func(uint64, time.Time, string, string)) { visit(0, time.Now(), "flush", text+" 100%") }
		n.srv.node.Config.Adjust("unixsocket", text)
		n.srv.node.Config.Adjust("availability-zone", "a=1,forged=1")
		info := n.dial().do("info everything history overview")
		for line := range strings.Lines(info) {
			_, value, _ := strings.Cut(line, ":")
			if !strings.Contains(value, ",") || !strings.Contains(value, "=") {
				continue
			}
			for item := range strings.SplitSeq(value, ",") {
				if strings.Count(item, "=") != 1 || strings.HasPrefix(item, "forged=") {
					t.Errorf("the item %q is in the line %q", item, line)
				}
			}
		}
		for _, want := range []string{",kind=flush,text=a%2Cforged%3D1%2Cb 100%25\r\n", "name=unix,bind=a%2Cforged%3D1%2Cb\r\n"} {
			if !strings.Contains(info, want) {
				t.Errorf("INFO lacks %q", want)
			}
		}
	})
}

// TestScriptsCannotCrowdOutErrors: the number of codes has a limit, but those of the server always count. Alerts depend on them.
func TestScriptsCannotCrowdOutErrors(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for i := range 200 {
			c.do(fmt.Sprintf("eval 'return {err=ARGV[1]}' 0 E%d", i))
		}
		c.do("auth nobody wrong")
		if got := c.info("errorstats"); got["errorstat_WRONGPASS"] != "count=1" || len(got) > 130 {
			t.Errorf("got %d codes, and %q for WRONGPASS", len(got), got["errorstat_WRONGPASS"])
		}
	})
}

// TestAddressesStayText checks the addresses that the configuration puts into CLUSTER NODES and the events of Sentinel.
func TestAddressesStayText(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"a\r\nb", "a b", "a,b"} {
		p, _ := config.New().Lookup("announce-host")
		if _, err := p.Normalize(host); err == nil {
			t.Errorf("announce-host accepts %q", host)
		}
	}
}
