package server

import (
	"bufio"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
)

// aclFiles contains valid and invalid ACL files, by name.
var aclFiles = map[string]string{
	"empty":          "",
	"good":           "user lena on >a ~k* &c* +@all -get\n\n  user  default  on nopass ~* &* +@all  \r\nuser kim off\n",
	"selectors":      "user a (+get ~a) ( +set ~b ) (%R~c  +@read)\nuser b on nopass ~* +@all (+get)\n",
	"no user":        "hello\nuser\nuser a on\n; comment\nUSER b on\n",
	"twice":          "user a on\nuser b on\nuser a off\nuser default on\nuser default off\n",
	"unknown names":  "user a +nothing -@neither on +@all\nuser b +config|nothing\n",
	"several errors": "user a fly #12 %x\nuser b ~* ~a &* &b <nothing\nuser c on nopass\n",
	"mixed":          "user a fly +nothing fly +nor\nhello\nuser a\n",
	"bad name":       "user a\tb on\nuser c on\n",
	"tabs":           "user a on\t +@all\t\n",
}

// TestACLFiles loads the same ACL files with redraft and redis-server, and compares the replies, the resulting users, and the
// files that ACL SAVE writes.
func TestACLFiles(t *testing.T) {
	t.Parallel()
	ours, theirs := filepath.Join(t.TempDir(), "users.acl"), filepath.Join(t.TempDir(), "users.acl")
	for _, path := range []string{ours, theirs} {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	redis := redistest.StartTCP(t, "--aclfile", theirs)
	n := start(t, "aclfile", ours)
	ask := func(addr, line string) string {
		conn := dialTCP(t, addr)
		defer conn.Close()
		return strings.NewReplacer(ours, "FILE", theirs, "FILE").Replace(comparableReply(&client{t: t, conn: conn, in: bufio.NewReader(conn)}, line))
	}
	for name, text := range aclFiles {
		for _, path := range []string{ours, theirs} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, line := range []string{"acl setuser former on", "acl load", "acl list", "acl save"} {
			if a, b := ask(n.addr, line), ask(redis, line); a != b {
				t.Errorf("%s: %s\nredraft replied %s\n  Redis replied %s", name, line, a, b)
			}
		}
		a, _ := os.ReadFile(ours)
		b, _ := os.ReadFile(theirs)
		if string(a) != string(b) {
			t.Errorf("%s: ACL SAVE wrote\n%s\nbut in Redis\n%s", name, a, b)
		}
	}
	_, _ = os.Remove(ours), os.Remove(theirs)
	if a, b := ask(n.addr, "acl load"), ask(redis, "acl load"); a != b {
		t.Errorf("missing file: redraft replied %s\n  Redis replied %s", a, b)
	}
}

// TestACLFileUnmatched loads a file with an unmatched parenthesis. It is not compared with redis-server, because version 7.0.15
// crashes.
func TestACLFileUnmatched(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		path := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c := start(t, "aclfile", path).dial()
		if err := os.WriteFile(path, []byte("user a on (+get"), 0o600); err != nil {
			t.Fatal(err)
		}
		c.expect("acl load", "-ERR "+path+":1: Unmatched parenthesis in selector definition."+
			"WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	})
}

// TestACLSaveQuotes: ACL SAVE must write rules with quotes and backslashes, in selectors too, so that ACL LOAD restores the same
// users.
func TestACLSaveQuotes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		path := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c := start(t, "aclfile", path).dial()
		c.expect(`acl setuser a '(~"a\\\"b" ~"c\'d" +get)'`, "+OK")
		before := c.do("acl list")
		c.expect("acl save", "+OK")
		c.expect("acl load", "+OK")
		c.expect("acl list", before)
		if !strings.Contains(before, `~a\"b ~c'd`) {
			t.Errorf("ACL LIST returned %s, want the unescaped patterns", before)
		}
	})
}

// TestACLLoadDisconnects: ACL LOAD must disconnect the clients of all users in the file, even if their rules have not changed.
func TestACLLoadDisconnects(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		path := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(path, []byte("user a on nopass +@all\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		n := start(t, "aclfile", path)
		admin, other, itself := n.dial(), n.dial(), n.dial()
		admin.expect("acl load", "+OK")
		other.expect("auth a x", "+OK")
		itself.expect("auth a x", "+OK")
		itself.expect("acl load", "+OK")
		itself.expectClosed()
		other.expectClosed()
		admin.expect("ping", "+PONG")
	})
}

func TestConfiguredUsers(t *testing.T) {
	t.Parallel()
	config := func(lines string) *config.Config {
		path := filepath.Join(t.TempDir(), "redraft.conf")
		if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
		c := config.New()
		if err := c.Load(path); err != nil {
			t.Fatal(err)
		}
		return c
	}
	c := config("requirepass secret\nuser lena on \">two words\" +get ~a\nuser kim on nopass (+get ~x) +@all\n")
	srv, err := New(Options{Machine: fsm.New(), Config: c})
	if err != nil {
		t.Fatal(err)
	}
	defer srv.Close(t.Context())
	users, err := srv.ConfiguredUsers()
	if err != nil {
		t.Fatal(err)
	}
	if !users.Named("lena").CheckPassword([]byte("two words")) || !users.Named("default").CheckPassword([]byte("secret")) || users.Named("default").NeedsNoAuth() {
		t.Errorf("the configured users have wrong passwords:\n%s", users.Text(commandTable(srv)))
	}
	if got := users.Named("kim").Describe(commandTable(srv)); got != "on nopass resetchannels +@all (~x resetchannels -@all +get)" {
		t.Errorf("user kim has the rules %s", got)
	}
	for lines, want := range map[string]string{
		"user a on\nuser a off\n":                      "Duplicate user found",
		"user a fly\n":                                 "Syntax error",
		"user a (on\n":                                 "Unmatched parenthesis",
		"user a on\naclfile /nowhere\n":                "both an aclfile and user lines",
		"aclfile /nowhere/at/all\n":                    "Error loading ACLs, opening file '/nowhere/at/all': No such file or directory",
		"user default on +@all\nuser default nopass\n": "Duplicate user found",
	} {
		if _, err := New(Options{Machine: fsm.New(), Config: config(lines)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New with the configuration %q returned %v, want an error with %q", lines, err, want)
		}
	}
}

// TestACLCat compares the categories of those commands that both redraft and Redis have.
func TestACLCat(t *testing.T) {
	t.Parallel()
	theirs := redistest.StartTCP(t)
	n := start(t)
	conn := dialTCP(t, theirs)
	defer conn.Close()
	ours, redis := n.dial(), &client{t: t, conn: conn, in: bufio.NewReader(conn)}
	list := func(c *client, line string) []string {
		names := strings.Fields(strings.Trim(c.do(line), "[]"))
		slices.Sort(names)
		return names
	}
	known := map[string]bool{}
	for _, category := range list(redis, "acl cat") {
		for _, name := range list(redis, "acl cat "+category) {
			known[name] = true
		}
	}
	for _, category := range list(ours, "acl cat") {
		a := slices.DeleteFunc(list(ours, "acl cat "+category), func(name string) bool { return !known[name] })
		b := slices.DeleteFunc(list(redis, "acl cat "+category), func(name string) bool { return commandTable(n.srv).Named(name) == nil })
		if !slices.Equal(a, b) {
			t.Errorf("@%s:\nredraft has %v\n  Redis has %v", category, a, b)
		}
	}
}

// TestACLRulesNeedLevel: a node of an earlier version cannot start with an ACL file that names a later command or category.
func TestACLRulesNeedLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for rule, level := range map[string]uint64{
			"+json.get": fsm.LevelModules, "(-bf.add)": fsm.LevelModules, "+ft.search|i": fsm.LevelModules, "+ft.cursor|read": fsm.LevelModules,
			"+@json": fsm.LevelModules, "-delex": fsm.LevelRedis8,
		} {
			path, settings := filepath.Join(t.TempDir(), "users.acl"), config.New()
			if err := errors.Join(os.WriteFile(path, []byte("user a "+rule), 0o600), settings.Set("aclfile", path)); err != nil {
				t.Fatal(err)
			}
			n := startAtLevel(t, settings, level-1)
			n.srv.Attach(n.cluster)
			n.srv.Ready()
			c := n.dial()
			for _, line := range []string{"acl setuser a " + rule, "acl load"} {
				if got := c.do(line); !strings.HasPrefix(got, "-ERR") || !strings.Contains(got, strings.Trim(rule, "()")) {
					t.Errorf("%s, with %s at level %d: got %s", line, rule, level-1, got)
				}
			}
			c.expect("acl setuser b +@read -get +client -client|kill +vadd", "+OK")
			c.expect("acl save", "+OK")
			c.expect("acl load", "+OK")
			n.raiseLevel()
			c.expect("acl setuser a "+rule, "+OK")
			c.expect("acl save", "+OK")
			c.expect("acl load", "+OK")
		}
	})
}

// TestACLRulesOfEarlierVersions: released versions accept rules about these commands at any feature level.
func TestACLRulesOfEarlierVersions(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startAtLevel(t, config.New(), fsm.LevelFailover)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		c := n.dial()
		for _, rule := range []string{"+psync", "+raft|backup", "-raft|salvage"} {
			c.expect("acl setuser a "+rule, "+OK")
		}
	})
}

// TestACLSaveCoversAllNodes: behind a load balancer, ACL LOAD may reach another node than ACL SAVE.
func TestACLSaveCoversAllNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		file := func() string {
			path := filepath.Join(t.TempDir(), "users.acl")
			if err := os.WriteFile(path, []byte("user bob on nopass +@all\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			return path
		}
		leader, path := start(t, "aclfile", file()), file()
		n := leader.follower("aclfile", path)
		c := leader.dial()
		c.expect("acl load", "+OK")
		n.lagBehind()
		c.expect("acl deluser bob", ":1")
		c.expect("acl save", "+OK")
		n.cluster.applier.release()
		n.dial().expect("acl load", "+OK")
		c.expect("acl users", "[default]")

		expectFailure := func(why string) {
			if got := c.do("acl save"); !strings.HasPrefix(got, "-ERR the ACL file of ") {
				t.Errorf("although the other node %s, ACL SAVE returns %s", why, got)
			}
		}
		if err := os.RemoveAll(filepath.Dir(path)); err != nil {
			t.Fatal(err)
		}
		expectFailure("cannot write its file")
		n.cluster.abort()
		expectFailure("is down")
	})
}
