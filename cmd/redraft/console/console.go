// Package console serves web pages about a cluster and its keys, and a prompt for commands.
//
// The server renders all HTML, with charts as inline SVG. A live page receives new HTML every second as a server-sent event, and a short
// script swaps it in. Nothing is loaded from other sites.
//
// Each request opens its own connection to the node, and logs in with the viewer's user and password. The node therefore decides what a
// viewer may see, as it does for any client. The console has no background goroutines, so it costs nothing while nobody is looking.
//
// A request can change data or the server only if Options.AllowsWrites permits it, and only if it is a POST from the console's own origin
// that carries the viewer's confirmation.
package console

import (
	"cmp"
	"context"
	"embed"
	"html/template"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

//go:embed assets
var assets embed.FS

// Limits of the console.
const (
	maxStreams   = 16      // concurrent live pages
	maxRequests  = 16      // other concurrent requests
	maxCommands  = 4       // concurrent commands from the prompt
	maxFormBytes = 2 << 20 // enough for an edited value in which each byte is escaped
	pageTimeout  = 20 * time.Second
	writeTimeout = 10 * time.Second // for sending one event
)

// Files is the maximum number of files that the console keeps open, not counting HTTP connections and the connections that count as the
// node's clients.
const Files = maxStreams + maxRequests

const securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Options connect the console with its node. The functions are called for each request, from any goroutine.
type Options struct {
	// Dial connects to the node on behalf of a viewer at the address client, whose request has arrived at the address server.
	Dial func(ctx context.Context, client, server net.Addr) (net.Conn, error)
	// Mode returns the parameter http-console: auto, yes or no.
	Mode func() string
	// HasNoPassword reports whether an ACL user accepts every password.
	HasNoPassword func(user string) bool
	// HasPlainPort reports whether the node accepts clients over TCP without TLS.
	HasPlainPort func() bool
	// AllowsWrites returns the parameter http-console-writes. If it is nil, the console changes nothing.
	AllowsWrites func() bool

	// DialPrompt is like Dial, for the commands of the prompt. The node should limit their replies to MaxPromptReply.
	DialPrompt func(ctx context.Context, client, server net.Addr) (net.Conn, error)
	// Catalog lists the node's commands. The prompt is available only if both Catalog and DialPrompt are set.
	Catalog Catalog
}

type console struct {
	Options
	templates                             func() *template.Template
	origins                               http.CrossOriginProtection
	streams, requests, searches, commands limit
}

// New returns the handler of the console. All its links are relative, so a proxy may serve it below any path.
func New(o Options) http.Handler {
	c := &console{Options: o, templates: sync.OnceValue(parseTemplates),
		streams: make(limit, maxStreams), requests: make(limit, maxRequests), searches: make(limit, 1), commands: make(limit, maxCommands)}
	mux := c.routes()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", securityPolicy)
		h.Set("X-Frame-Options", "DENY")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		mux.ServeHTTP(w, r)
	})
}

func (c *console) routes() *http.ServeMux {
	mux := http.NewServeMux()
	route := func(pattern string, view observe.View, fill filler) {
		mux.Handle(pattern, c.handle(view, c.servePage(fill)))
	}
	for _, view := range observe.Views() {
		path := "/" + cmp.Or(view.Name, "{$}")
		route("GET "+path, view, c.showView)
		if view.OnRequest {
			route("POST "+path, view, c.showView)
		}
		if view.Live {
			mux.Handle("GET /live"+path, c.handle(view, c.serveStream))
		}
	}
	for _, method := range []string{"GET", "POST"} {
		route(method+" /edit", observe.View{Name: "keys", Title: "Edit"}, editValue)
		route(method+" /delete", observe.View{Name: "keys", Title: "Delete"}, deleteValue)
	}
	if view := (observe.View{Name: "prompt", Title: "Prompt"}); c.hasPrompt() {
		route("GET /prompt", view, c.showPrompt)
		route("POST /prompt", view, c.answerPrompt)
	}
	for _, name := range []string{"console.css", "console.js", "charts.js", "prompt.js", "icon.svg"} {
		mux.HandleFunc("GET /"+name, func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, assets, "assets/"+name) })
	}
	return mux
}

func (c *console) hasPrompt() bool { return c.Catalog != nil && c.DialPrompt != nil }

// A responder answers a request. If it returns an error, it must not have written anything.
type responder func(http.ResponseWriter, *http.Request, *page) error

// handle returns a handler that checks a request with admit, and then calls serve.
func (c *console) handle(view observe.View, serve responder) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p := &page{View: view, HasPrompt: c.hasPrompt(), Writes: c.AllowsWrites != nil && c.AllowsWrites()}
		err := c.admit(r)
		if err == nil {
			err = serve(w, r, p)
		}
		if err == nil {
			return
		}
		f := failureOf(err)
		if f.status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="redraft", charset="UTF-8"`)
		} else if f.status == http.StatusServiceUnavailable && r.Method == http.MethodGet {
			w.Header().Set("Refresh", "3")
		}
		c.write(w, &page{View: view, HasPrompt: p.HasPrompt, Failure: f.text, httpStatus: f.status})
	}
}

func (c *console) write(w http.ResponseWriter, p *page) {
	if p.redirect != "" {
		w.Header().Set("Location", p.redirect) // http.Redirect would make it absolute, which is wrong behind a proxy
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	if p.Table.Changing {
		w.Header().Set("Refresh", "2")
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(cmp.Or(p.httpStatus, http.StatusOK))
	_ = c.templates().ExecuteTemplate(w, cmp.Or(p.template, "page"), p) // ignore the error: writing fails if the viewer has left
}

// A filler fills a page, over a connection on which the viewer has logged in.
type filler func(*http.Request, *page, *observe.Conn) error

// servePage returns a responder that answers with one page. It reads a form only after the login.
func (c *console) servePage(fill filler) responder {
	return func(w http.ResponseWriter, r *http.Request, p *page) error {
		if err := c.requests.enter("The console is busy. Try again in a moment."); err != nil {
			return err
		}
		defer c.requests.leave()
		ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
		defer cancel()
		r = r.WithContext(ctx)
		conn, err := connect(r, c.Dial)
		if err != nil {
			return err
		}
		defer conn.Close()
		err = p.parse(w, r)
		if err == nil {
			err = fill(r, p, conn)
		}
		if err == nil {
			c.write(w, p)
		}
		return err
	}
}
