package monitoring

import (
	"bufio"
	"io"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/console"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
)

// expectStreamRefused opens a stream of the console, calls change after its first event, and expects that the stream then ends.
func expectStreamRefused(t *harness.T, url string, change func()) {
	t.Helper()
	response, err := t.HTTP().Get(url)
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

// TestConsole: the console must show what the viewer's user may see, and no more, even after a password change.
func TestConsole(t *testing.T) { harness.Simulated(t, testConsole) }

func testConsole(t *harness.T) {
	p := t.MonitoredNode("node", "--slowlog-log-slower-than", "0")
	addr := p.MonitoredAt()
	p.Start().Ready()
	p.Must("HSET", "shop:<\xff>", "field", "a\x00b")
	p.Must("SET", "private", "secret")
	p.Must("ACL", "SETUSER", "alice", "on", ">pw", "~shop:*", "+@read", "+@connection")
	open, alice := "http://"+addr, "http://alice:pw@"+addr
	harness.ExpectConsolePage(t, open+"/slowlog", 200, "SET private secret")
	harness.ExpectConsolePage(t, open, 200, "Healthy", p.Addr, ">leader<", ">election<", "<svg")
	harness.ExpectConsolePage(t, open+"/clients", 200, "redraft-console")
	harness.ExpectConsolePage(t, alice+"/keys?key="+url.QueryEscape("shop:<\xff>"), 200, `a\x00b`)
	for path, want := range map[string]string{"/": "NOPERM", "/slowlog": "NOPERM", "/keys": `shop:<\xff>`,
		"/keys?key=private": "have permission to read"} {
		page := harness.ExpectConsolePage(t, alice+path, 200, want)
		if strings.Contains(page, "secret") || strings.Contains(page, "<svg") || strings.Contains(page, "key=private") {
			t.Errorf("%s shows what the user must not see:\n%s", path, page)
		}
	}
	expectStreamRefused(t, alice+"/live/", func() { p.Must("ACL", "SETUSER", "alice", "resetpass", ">new") })
	expectStreamRefused(t, open+"/live/", func() { p.Must("CONFIG", "SET", "requirepass", "pw") })
	harness.ExpectConsolePage(t, open, 401)
	harness.ExpectConsolePage(t, alice, 401)
	harness.ExpectConsolePage(t, "http://:pw@"+addr, 200, "Healthy")
}

// TestConsoleWithoutPort: the console of a node that has only a Unix socket must work, but not without a password.
func TestConsoleWithoutPort(t *testing.T) { harness.Loopback(t, testConsoleWithoutPort) }

func testConsoleWithoutPort(t *harness.T) {
	t.NeedsRealTime("a Unix socket")
	p := t.MonitoredNode("node", "--port", "0", "--unixsocket", filepath.Join(t.TempDir(), "s"), "--user", "alice on >pw ~* +@all")
	addr := p.MonitoredAt()
	p.Start()
	harness.ExpectConsolePage(t, "http://alice:pw@"+addr, 200, "Healthy")
	harness.ExpectConsolePage(t, "http://"+addr, 403, "http-console yes")
}

// TestConsoleInClusterMode: a follower must show keys although it redirects other clients, and although it has lost its leader.
func TestConsoleInClusterMode(t *testing.T) { harness.Simulated(t, testConsoleInClusterMode) }

func testConsoleInClusterMode(t *harness.T) {
	flags := []string{"--cluster-enabled", "yes", "--heartbeat-timeout", "1500"} // a busy machine must not cause an election
	first := t.MonitoredNode("node1", flags...).Start().Ready()
	second := t.MonitoredNode("node2", append(flags, "--join", first.Addr)...)
	home := "http://" + second.MonitoredAt()
	second.Start().Ready()
	harness.AwaitVoters(t, first, 2)
	redistest.Eventually(t, "a write", func() error { _, err := first.Ask("SET", "greeting", "hello"); return err })
	harness.ExpectConsolePage(t, home+"/keys?key=greeting", 200, "hello")
	first.Kill()
	harness.ExpectConsolePage(t, home, 200, "No leader", ">down<")
	harness.ExpectConsolePage(t, home+"/keys?key=greeting", 200, "hello")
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
