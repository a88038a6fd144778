package main

import (
	"bufio"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/console"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
)

// expectConsolePage waits until a URL has a status, and its page contains all of want. It returns the page.
func expectConsolePage(t *testing.T, url string, status int, want ...string) (page string) {
	t.Helper()
	eventually(t, url, func() error {
		response, err := (&http.Client{Timeout: testTimeout}).Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if page = html.UnescapeString(string(body)); err != nil || response.StatusCode != status {
			return fmt.Errorf("got status %d, %v, want %d:\n%s", response.StatusCode, err, status, page)
		}
		return containsEach(page, want...)
	})
	return page
}

// containsEach returns an error unless a text contains all of want.
func containsEach(text string, want ...string) error {
	for _, w := range want {
		if !strings.Contains(text, w) {
			return fmt.Errorf("%q is missing in:\n%s", w, text)
		}
	}
	return nil
}

// expectStreamRefused opens a stream of the console, calls change after its first event, and expects that the stream then ends.
func expectStreamRefused(t *testing.T, url string, change func()) {
	t.Helper()
	response, err := (&http.Client{Timeout: testTimeout}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	in := bufio.NewReader(response.Body)
	if line, _ := in.ReadString('\n'); line != "event: message\n" {
		t.Fatalf("%s begins with %q", url, line)
	}
	change()
	if rest, err := io.ReadAll(in); err != nil || !strings.Contains(string(rest), "event: refused\n") {
		t.Fatalf("%s goes on: %v", url, err)
	}
}

// TestConsole: the console must show what the viewer's user may see, and no more, also after a change of the password.
func TestConsole(t *testing.T) {
	t.Parallel()
	p := monitoredNode(t, "node", "--slowlog-log-slower-than", "0")
	addr := p.monitoredAt()
	p.start().ready()
	p.must("HSET", "shop:<\xff>", "field", "a\x00b")
	p.must("SET", "private", "secret")
	p.must("ACL", "SETUSER", "alice", "on", ">pw", "~shop:*", "+@read", "+@connection")
	open, alice := "http://"+addr, "http://alice:pw@"+addr
	expectConsolePage(t, open+"/slowlog", 200, "SET private secret")
	expectConsolePage(t, open, 200, "Healthy", p.addr, ">leader<", ">election<", "<svg")
	expectConsolePage(t, open+"/clients", 200, "redraft-console")
	expectConsolePage(t, alice+"/keys?key="+url.QueryEscape("shop:<\xff>"), 200, `a\x00b`)
	for path, want := range map[string]string{"/": "NOPERM", "/slowlog": "NOPERM", "/keys": `shop:<\xff>`, "/keys?key=private": "may not read"} {
		page := expectConsolePage(t, alice+path, 200, want)
		if strings.Contains(page, "secret") || strings.Contains(page, "<svg") || strings.Contains(page, "key=private") {
			t.Errorf("%s shows what the user must not see:\n%s", path, page)
		}
	}
	expectStreamRefused(t, alice+"/live/", func() { p.must("ACL", "SETUSER", "alice", "resetpass", ">new") })
	expectStreamRefused(t, open+"/live/", func() { p.must("CONFIG", "SET", "requirepass", "pw") })
	expectConsolePage(t, open, 401)
	expectConsolePage(t, alice, 401)
	expectConsolePage(t, "http://:pw@"+addr, 200, "Healthy")
}

// TestConsoleWithoutPort: the console of a node that has only a Unix socket must work, but not without a password.
func TestConsoleWithoutPort(t *testing.T) {
	t.Parallel()
	p := monitoredNode(t, "node", "--port", "0", "--unixsocket", filepath.Join(t.TempDir(), "s"), "--user", "alice on >pw ~* +@all")
	addr := p.monitoredAt()
	p.start()
	expectConsolePage(t, "http://alice:pw@"+addr, 200, "Healthy")
	expectConsolePage(t, "http://"+addr, 403, "http-console yes")
}

// TestConsoleInClusterMode: a follower must show keys although it redirects other clients, and although it has lost its leader.
func TestConsoleInClusterMode(t *testing.T) {
	t.Parallel()
	flags := []string{"--cluster-enabled", "yes", "--heartbeat-timeout", "1500"} // a busy machine must not cause an election
	first := monitoredNode(t, "node1", flags...).start().ready()
	second := monitoredNode(t, "node2", append(flags, "--join", first.addr)...)
	home := "http://" + second.monitoredAt()
	second.start().ready()
	awaitVoters(t, first, 2)
	eventually(t, "a write", func() error { _, err := first.ask("SET", "greeting", "hello"); return err })
	expectConsolePage(t, home+"/keys?key=greeting", 200, "hello")
	first.kill()
	expectConsolePage(t, home, 200, "No leader", ">down<")
	expectConsolePage(t, home+"/keys?key=greeting", 200, "hello")
}

// TestConsoleViewersAddress: protected mode must judge a viewer by the address of the browser. The node is still loading.
func TestConsoleViewersAddress(t *testing.T) {
	t.Parallel()
	srv, err := server.New(server.Options{Machine: fsm.New(), Config: config.New()})
	if err != nil {
		t.Fatal(err)
	}
	defer srv.Close(t.Context())
	pairs := console.NewPairListener()
	srv.Serve(pairs)
	open := func(ip string) (*observe.Conn, error) {
		conn, err := pairs.Dial(t.Context(), &net.TCPAddr{IP: net.ParseIP(ip)}, &net.TCPAddr{})
		if err != nil {
			t.Fatal(err)
		}
		return observe.Open(t.Context(), conn, "test", observe.Login{})
	}
	if _, err := open("10.0.0.9"); !observe.Refused(err, "LOADING") {
		t.Errorf("a viewer on another machine got %v, want a refusal", err)
	}
	conn, err := open("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	if s, err := conn.Sample(); err != nil || !strings.HasPrefix(s.Status().Text, "Starting") {
		t.Errorf("a local viewer got %+v, %v", s, err)
	}
	if err := conn.CheckLogin(); err != nil {
		t.Errorf("the stream of a local viewer would end: %v", err)
	}
}

// TestConsoleViewer: the user that docs/console.md proposes must see every view without one refused command.
func TestConsoleViewer(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile(filepath.Join(repository, "docs/console.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(strings.NewReplacer("\\\n", "", "'", "").Replace(string(doc)), "    redis-cli ")
	line, _, _ = strings.Cut(line, "\n")
	p := monitoredNode(t, "node").start().ready()
	p.must(strings.Fields(line)...)
	home := "http://viewer:PASSWORD@" + p.monitoredAt() + "/"
	for _, view := range observe.Views() {
		expectConsolePage(t, home+view.Name+"?db=1", 200, "Healthy")
	}
	for _, write := range []string{"SET a v", "RPUSH b v", "SADD c v", "HSET d f v", "ZADD e 1 v", "XADD f 1 v v"} {
		words := strings.Fields(write)
		p.must(words...)
		expectConsolePage(t, home+"keys?key="+words[1], 200, ">v")
	}
	if refused := p.must("ACL", "LOG"); fmt.Sprint(refused) != "[]" {
		t.Errorf("the node has refused commands: %v", refused)
	}
}
