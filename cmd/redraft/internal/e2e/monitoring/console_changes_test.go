package monitoring

import (
	"cmp"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// A viewer uses the forms of a console.
type viewer struct {
	t      *harness.T
	client *http.Client
	home   string // ends with a slash
	site   string // the header Sec-Fetch-Site; empty for same-origin
}

func viewerOf(p *harness.Node, login string) viewer {
	return viewer{t: p.T, client: p.T.HTTP(), home: "http://" + login + p.MonitoredAt() + "/"}
}

// expect requests a path, with POST if there is a form. The page must have a status, and contain all of want.
func (v viewer) expect(path string, form url.Values, status int, want ...string) string {
	v.t.Helper()
	r, err := http.NewRequest(http.MethodGet, v.home+path, strings.NewReader(form.Encode()))
	if err != nil {
		v.t.Fatal(err)
	}
	if form != nil {
		r.Method = http.MethodPost
	}
	r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Sec-Fetch-Site": {cmp.Or(v.site, "same-origin")}}
	response, err := v.client.Do(r)
	if err != nil {
		v.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	page := html.UnescapeString(string(body))
	if err != nil || response.StatusCode != status || harness.ContainsEach(page, want...) != nil {
		v.t.Errorf("%s %.80q: got status %d, %v, want %d with %q:\n%.3000s", path, form, response.StatusCode, err, status, want, page)
	}
	return page
}

// confirmed opens the form of a change, and returns its fields with a text and the confirmation.
func (v viewer) confirmed(path, text string) url.Values {
	v.t.Helper()
	version := regexp.MustCompile(`name="version" value="(\w+)"|$`).FindStringSubmatch(v.expect(path, nil, 200))[1]
	return url.Values{"version": {version}, "text": {text}, "confirm": {"yes"}}
}

// enter sends a confirmed line to the prompt.
func (v viewer) enter(line string, want ...string) {
	v.t.Helper()
	v.expect("prompt", url.Values{"line": {line}, "confirm": {"yes"}, "fragment": {"yes"}}, 200, want...)
}

func expectReply(p *harness.Node, line, want string) {
	p.T.Helper()
	if got := fmt.Sprint(p.Must(strings.Fields(line)...)); got != want {
		p.T.Errorf("%s: got %.200q, want %q", line, got, want)
	}
}

// TestConsoleEdits: each type can be changed at a follower, and keeps its deadlines.
func TestConsoleEdits(t *testing.T) { harness.Simulated(t, testConsoleEdits) }

func testConsoleEdits(t *harness.T) {
	p := t.MonitoredCluster(harness.AvoidElections("--http-console-writes", "yes")...)[2]
	v := viewerOf(p, "")
	const deadline = "9000000000000"
	for _, c := range []struct{ create, path, read, want string }{
		{"SET k 1", "edit?key=k", "GET k", "77"},
		{"HSET k f 1 g 2", "edit?key=k&element=f", "HMGET k f g", "[77 2]"},
		{"HSETEX k PXAT " + deadline + " FIELDS 1 f 1", "edit?key=k&element=f", "HPEXPIRETIME k FIELDS 1 f", "[" + deadline + "]"},
		{"RPUSH k a b a", "edit?key=k&element=2", "LRANGE k 0 -1", "[a b 77]"},
		{"SADD k a", "edit?key=k&element=a", "SMEMBERS k", "[77]"},
		{"ZADD k 1 a", "edit?key=k&element=a", "ZSCORE k a", "77"},
		{"HSET k f 1 g 2", "delete?key=k&element=f", "HKEYS k", "[g]"},
		{"RPUSH k a b a a", "delete?key=k&element=2", "LRANGE k 0 -1", "[a b a]"},
		{"SADD k a b", "delete?key=k&element=a", "SMEMBERS k", "[b]"},
		{"ZADD k 1 a 2 b", "delete?key=k&element=a", "ZRANGE k 0 -1", "[b]"},
		{"XADD k 1-1 a b", "delete?key=k&element=1-1", "XLEN k", "0"},
	} {
		p.MustAll(c.create, "PEXPIREAT k "+deadline)
		v.expect("keys?key=k", nil, 200, strings.Replace(c.path, "?", "?db=0&", 1)+`"`)
		form := v.confirmed(c.path, "77")
		v.expect(c.path, form, 200, "The value was")
		v.expect(c.path, form, 409) // sent twice
		expectReply(p, c.read, c.want)
		expectReply(p, "PEXPIRETIME k", deadline)
		v.expect("delete?key=k", v.confirmed("delete?key=k", ""), 200, "No keys found")
	}
}

// TestConsoleRefusesEdits: none of these requests may change a key.
func TestConsoleRefusesEdits(t *testing.T) { harness.Simulated(t, testConsoleRefusesEdits) }

func testConsoleRefusesEdits(t *harness.T) {
	p := t.MonitoredNode("node").Start().Ready()
	v, foreign := viewerOf(p, ""), viewerOf(p, "")
	foreign.site = "same-site"
	p.MustAll("SET k old", "SETRANGE long 262144 x", "SADD set a", "ZADD zset 1 a", "ACL SETUSER alice on >pw ~* +@all -@write")
	v.expect("edit?key=k", nil, 403, "http-console-writes")
	for _, path := range []string{"edit?key=k", "delete?key=k"} {
		p.MustAll("SET k old", "CONFIG SET http-console-writes yes")
		form := v.confirmed(path, "new")
		v.expect(path+"&"+form.Encode(), nil, 200)
		v.expect(path+"&confirm=yes", url.Values{"version": form["version"], "text": {"new"}}, 200, `name="confirm"`)
		v.expect(path+"&db=x", form, 400)
		v.expect(path+"&db=99", form, 400)
		v.expect(path+"&element=%zz", form, 400)
		foreign.expect(path, form, 403)
		viewerOf(p, "alice:pw@").expect(path, form, 409, "NOPERM")
		p.MustAll("CONFIG SET http-console-writes no")
		v.expect(path, form, 403)
		p.MustAll("CONFIG SET http-console-writes yes", "APPEND k er")
		v.expect(path, form, 409, "Someone else", "older")
		expectReply(p, "GET k", "older")
	}
	foreign.expect("prompt", url.Values{"line": {"DEL k"}, "confirm": {"yes"}}, 403)
	form := v.confirmed("edit?key=k", `\xz`)
	form.Set("escaped", "")
	v.expect("edit?key=k", form, 409, "invalid escape", `\xz</textarea>`)
	v.expect("edit?key=long", v.confirmed("delete?key=long", "cut"), 409, "256 KiB")
	v.expect("edit?key=zset&element=a", v.confirmed("edit?key=zset&element=a", "x"), 409, "not a valid float")
	v.expect("edit?key=set&element=a", v.confirmed("edit?key=set&element=a", "a"), 200)
	for line, want := range map[string]string{"GET k": "older", "STRLEN long": "262145", "SMEMBERS set": "[a]"} {
		expectReply(p, line, want)
	}
}

func TestConsolePrompt(t *testing.T) { harness.Simulated(t, testConsolePrompt) }

func testConsolePrompt(t *harness.T) {
	p := t.MonitoredNode("node", "--rename-command", `ECHO ""`, "--rename-command", "FLUSHALL ECHO").Start().Ready()
	p.MustAll("SET k v", "SADD set "+strings.Repeat("x", 1<<17), "XADD stream 1-1 f v", "ACL SETUSER alice on >pw ~a* +@all")
	v := viewerOf(p, "")
	for _, line := range []string{"del k", "GETEX k EX 1", "ECHO SYNC", "EVAL x 0", "EVAL_RO x 0", "FCALL f 0", "CONFIG SET hz 5", "PUBLISH a b",
		"CLIENT KILL ID 1", "CLIENT PAUSE 9", "SHUTDOWN", "DEBUG SLEEP 1", "ACL LOG RESET", "SLOWLOG RESET", "SCRIPT FLUSH", "SCRIPT KILL",
		"RAFT SPREAD", "REPLICAOF NO ONE", "BGSAVE", "BLPOP k 0", "TOUCH k", "MEMORY PURGE", "SORT k STORE k"} {
		v.enter(line, "This console is read-only")
	}
	for line, want := range map[string]string{
		`MGET "\x6b" none`: "1) \"v\"\n2) (nil)", "XRANGE stream - +": "1) 1) \"1-1\"\n   2) 1) \"f\"\n      2) \"v\"", "DBSIZE": "(integer) 3",
		"PING": ">PONG<", "INFO keyspace": "# Keyspace\ndb0:", "CONFIG GET port": p.Port(), "LLEN k": "(error) WRONGTYPE", "COMMAND DOCS": " more)",
		"help config get": "CONFIG GET parameter", "HELP @hash": "HSET key", "GET": "GET key", "CONFIG x": "CONFIG SET", "": "@string",
		"FLUSHALL": "no such command", `GET "k`: "quote", "GET k\r\nDEL k": "are not valid", "SMEMBERS set": "65536 more bytes",
		"SUBSCRIBE a": "persistent connection", "MONITOR": "persistent connection", "SYNC": "persistent connection", "MULTI": "persistent connection",
		"XREAD BLOCK 0 STREAMS stream $": "within five seconds", "SRANDMEMBER set -4000": "closed the connection",
		"CLUSTER INFO": "cluster mode",
	} {
		v.enter(line, want)
	}
	p.AwaitInfo("blocked_clients", "0")
	viewerOf(p, "alice:pw@").enter("GET k", "NOPERM")
	v.expect("prompt", url.Values{"line": {"GET k"}, "db": {"1"}}, 200, "(nil)", `data-name="HSET"`)

	p.MustAll("CONFIG SET http-console-writes yes")
	v.expect("prompt?line=DEL+k&confirm=yes", nil, 200)
	v.expect("prompt", url.Values{"line": {"DEL k"}}, 200, "Run it")
	v.enter("DEL k", "(integer) 1")
}

// TestConsoleOverTLS changes a key over HTTPS, and through a proxy that has another host and path. Then it renews the certificate.
func TestConsoleOverTLS(t *testing.T) { harness.Simulated(t, testConsoleOverTLS) }

func testConsoleOverTLS(t *harness.T) {
	trusting := func(ca *authority.Authority) *http.Transport {
		config, _, _ := harness.SecureClient(t, ca)
		config.Certificates = nil
		return &http.Transport{DialContext: t.DialContext, TLSClientConfig: config, DisableKeepAlives: true}
	}
	ca, next := authority.New(t), authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	p := t.MonitoredNode("node", "--http-tls", "yes", "--tls-cert-file", cert, "--tls-key-file", key, "--http-console-writes", "yes")
	p.Start().Ready().MustAll("SET k old")
	direct := viewer{t: t, client: &http.Client{Transport: trusting(ca), Timeout: time.Minute}, home: "https://" + p.MonitoredAt() + "/"}
	forward := http.StripPrefix("/db", &httputil.ReverseProxy{Transport: trusting(ca),
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "https", Host: p.MonitoredAt()}) }})
	proxy := &httptest.Server{Listener: t.Listen(), Config: &http.Server{Handler: forward}}
	proxy.StartTLS()
	defer proxy.Close()
	proxy.Client().Transport.(*http.Transport).DialContext = t.DialContext
	for _, v := range []viewer{direct, {t: t, client: proxy.Client(), home: proxy.URL + "/db/"}} {
		v.expect("edit?key=k", v.confirmed("edit?key=k", v.home), 200, "saved")
		expectReply(p, "GET k", v.home)
	}
	cert, key = next.Issue(authority.Leaf{Name: "node"})
	p.Must("CONFIG", "SET", "tls-cert-file", cert, "tls-key-file", key)
	direct.client.Transport = trusting(next)
	direct.expect("readyz", nil, 200)
}

// TestConsoleSearchKeepsBytes: a browser would change a prefix or a pattern that is not plain text, so the field has escapes.
func TestConsoleSearchKeepsBytes(t *testing.T) { harness.Simulated(t, testConsoleSearchKeepsBytes) }

func testConsoleSearchKeepsBytes(t *harness.T) {
	p := t.MonitoredCluster()[0]
	p.Must("MSET", "\xff\n:a", "1", "\xff\n:b", "1", `\xff\n:c`, "1")
	p.Must("DBSIZE")
	v := viewerOf(p, "")
	v.expect("tree?prefix=%FF%0A:", nil, 200, `value="\xff\n:"`, `name="escaped" checked`)
	v.expect("keys?match=%0A*", nil, 200, `value="\n*"`, `name="escaped" checked`)
	v.expect("tree?escaped=&prefix=%5Cxff%5Cn:", nil, 200, "Keys measured: 2,")
	v.expect("tree?prefix=%5Cxff%5Cn:", nil, 200, "Keys measured: 1,")
	v.expect("tree?escaped=&prefix=%5Cq", nil, 400, "invalid escape")
}
