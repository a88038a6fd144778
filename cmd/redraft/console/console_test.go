package console

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// options returns the options of a console in front of a redis-server. TestConsole in cmd/redraft uses real nodes.
func options(t *testing.T) Options {
	addr := redistest.StartTCP(t)
	return Options{
		Dial:          func(context.Context, net.Addr, net.Addr) (net.Conn, error) { return net.Dial("tcp", addr) },
		Mode:          func() string { return "auto" },
		HasNoPassword: func(user string) bool { return user == "default" },
		HasPlainPort:  func() bool { return true },
	}
}

func TestAdmission(t *testing.T) {
	t.Parallel()
	o := options(t)
	const local, public = "127.0.0.1", "10.0.0.1"
	for name, c := range map[string]struct {
		mode, arrival, request, user, headers string
		onlyTLS                               bool
		want                                  int
	}{
		"loopback":                {"auto", local, "GET http://localhost:8080/", "", "", false, 200},
		"IPv6":                    {"auto", "::1", "GET http://[::1]:8080/", "", "", false, 200},
		"off":                     {"no", local, "GET http://localhost/", "", "", false, 403},
		"stream while off":        {"no", local, "GET http://localhost/live/", "", "", false, 403},
		"other address":           {"auto", public, "GET http://localhost/", "", "", false, 403},
		"other address, on":       {"yes", public, "GET http://10.0.0.1/", "", "", false, 200},
		"rebinding":               {"yes", local, "GET http://localhost.example:8080/", "", "", false, 403},
		"rebinding, any password": {"auto", local, "GET http://a.example/", "default", "", false, 403},
		"name, with password":     {"auto", local, "GET http://a.example/", "alice", "", false, 401},
		"only TLS":                {"auto", local, "GET http://localhost/", "", "", true, 403},
		"only TLS, on":            {"yes", local, "GET http://localhost/", "", "", true, 200},
		"link from another site":  {"auto", local, "GET http://localhost/", "", "Sec-Fetch-Site:cross-site Sec-Fetch-Dest:document", false, 200},
		"image of another site":   {"auto", local, "GET http://localhost/keys", "", "Sec-Fetch-Site:same-site Sec-Fetch-Dest:image", false, 403},
		"form of another site":    {"auto", local, "POST http://localhost/bigkeys", "", "Sec-Fetch-Site:cross-site Sec-Fetch-Dest:document", false, 403},
		"the same, by origin":     {"auto", local, "POST http://localhost/bigkeys", "", "Origin:null", false, 403},
		"own form":                {"auto", local, "POST http://localhost/bigkeys", "", "Origin:http://localhost", false, 200},
		"other method":            {"auto", local, "DELETE http://localhost/keys", "", "", false, 405},
		"template":                {"auto", local, "GET http://localhost/page.html", "", "", false, 404},
	} {
		o.Mode, o.HasPlainPort = func() string { return c.mode }, func() bool { return !c.onlyTLS }
		method, url, _ := strings.Cut(c.request, " ")
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(c.arrival)})
		r := httptest.NewRequestWithContext(ctx, method, url, nil)
		w := httptest.NewRecorder()
		for header := range strings.FieldsSeq(c.headers) {
			name, value, _ := strings.Cut(header, ":")
			r.Header.Set(name, value)
		}
		if c.user != "" {
			r.SetBasicAuth(c.user, "guess")
		}
		New(o).ServeHTTP(w, r)
		if w.Code != c.want || !strings.Contains(w.Header().Get("Content-Security-Policy"), "frame-ancestors 'none'") {
			t.Errorf("%s: got status %d, want %d; headers: %v", name, w.Code, c.want, w.Header())
		}
	}
}

// TestStreamLimit: a viewer above the limit is told to wait, and gets the place of one who leaves.
func TestStreamLimit(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(New(options(t)))
	t.Cleanup(server.Close)
	open := func() (firstLine string, body io.Closer) {
		response, err := http.Get(server.URL + "/live/clients")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = response.Body.Close() })
		line, _ := bufio.NewReader(response.Body).ReadString('\n')
		return strings.TrimSpace(line), response.Body
	}
	var line string
	var last io.Closer
	for i := range maxStreams {
		line, last = open()
		if line != "event: message" {
			t.Fatalf("viewer %d got %q", i, line)
		}
	}
	line, _ = open()
	if line != "event: paused" {
		t.Fatalf("a viewer above the limit got %q", line)
	}
	_ = last.Close()
	for end := time.Now().Add(30 * time.Second); line != "event: message"; line, _ = open() {
		if time.Now().After(end) {
			t.Fatal("the place of a viewer who has left is not free")
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestEscaping(t *testing.T) {
	t.Parallel()
	const attack = `"><script>alert(1)</script>`
	q := observe.Query{Pattern: attack, HasKey: true, Key: attack + "\xff&db=1", Cursor: attack}
	p := &page{View: observe.View{Name: "keys"}, Query: q, Status: observe.Cell{Text: attack}, Table: observe.Table{
		Title: attack, Note: attack, Next: &q, Columns: []observe.Column{{}, {Kind: observe.Label}, {}},
		Rows: []observe.Row{{Cells: []observe.Cell{{Text: attack}, {Text: attack}, {Text: attack}}, Opens: &q}}}}
	var html strings.Builder
	if err := parseTemplates().ExecuteTemplate(&html, "page", p); err != nil || strings.Contains(html.String(), "<script") {
		t.Errorf("got %v and the page:\n%s", err, html.String())
	}
	if got := parseQuery(httptest.NewRequest("GET", "/"+link("keys", &q), nil).URL.Query()); got != q {
		t.Errorf("a link to %+v leads to %+v", q, got)
	}
}

func TestChartPaths(t *testing.T) {
	t.Parallel()
	s := observe.Series{Lines: [][]observe.Point{{{X: 0.1, Y: 0}, {X: 0.2, Y: 1}}, {{X: 1, Y: 0.5}}}}
	if got := linePath(s); got != "M100,200 200,0 h0M1000,100 h0" {
		t.Errorf("got the line %q", got)
	}
	if got := areaPath(s); got != "M100,200 200,0 V200H100ZM1000,100 V200H1000Z" {
		t.Errorf("got the area %q", got)
	}
}
