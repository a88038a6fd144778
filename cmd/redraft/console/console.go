// Package console serves a read-only web page about a node and its cluster.
//
// The server makes all HTML, and charts as inline SVG. A live page gets new HTML every second as a server-sent event, which one short
// script puts in place. Nothing is loaded from elsewhere.
//
// Each request has its own connection to the node, on which it logs in with the viewer's user and password. So the node decides what a
// viewer may see, as for any client. The console has no goroutine of its own: it does nothing while nobody looks.
package console

import (
	"context"
	"embed"
	"html/template"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

//go:embed assets
var assets embed.FS

// Limits of the console.
const (
	maxStreams   = 16 // pages that are live at a time
	maxRequests  = 16 // other requests at a time
	maxFormBytes = 32 << 10
	pageTimeout  = 20 * time.Second
	writeTimeout = 10 * time.Second // for sending one event
)

// Files is how many open files the console uses at most, besides the connections of HTTP and those that count as the node's clients.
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
}

type console struct {
	Options
	templates                   func() *template.Template
	history                     observe.History // of the samples of all viewers
	streams, requests, searches limit
}

// New returns the handler of the console. All its links are relative, so a proxy may serve it below any path.
func New(o Options) http.Handler {
	c := &console{Options: o, templates: sync.OnceValue(parseTemplates),
		streams: make(limit, maxStreams), requests: make(limit, maxRequests), searches: make(limit, 1)}
	mux := http.NewServeMux()
	for _, view := range observe.Views() {
		path := "/" + view.Name
		if view.Name == "" {
			path += "{$}"
		}
		mux.Handle("GET "+path, c.handle(view, c.servePage))
		if view.OnRequest {
			mux.Handle("POST "+path, c.handle(view, c.servePage))
		}
		if view.Live {
			mux.Handle("GET /live"+path, c.handle(view, c.serveStream))
		}
	}
	for _, name := range []string{"console.css", "console.js", "icon.svg"} {
		mux.HandleFunc("GET /"+name, func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, assets, "assets/"+name) })
	}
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

// handle returns a handler that admits a request and calls serve. If serve returns an error, it must not have written anything.
func (c *console) handle(view observe.View, serve func(http.ResponseWriter, *http.Request, *page) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
		_ = r.ParseForm() // what cannot be parsed counts as missing
		p := &page{View: view, Query: parseQuery(r.Form)}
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
		c.write(w, f.status, &page{View: view, Failure: f.text})
	}
}

func (c *console) write(w http.ResponseWriter, status int, p *page) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_ = c.templates().ExecuteTemplate(w, "page", p) // it fails if the viewer has left
}

// servePage answers with a whole page.
func (c *console) servePage(w http.ResponseWriter, r *http.Request, p *page) error {
	if err := c.requests.enter("The console is busy. This page tries again by itself."); err != nil {
		return err
	}
	defer c.requests.leave()
	ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
	defer cancel()
	conn, err := c.connect(ctx, r)
	if err != nil {
		return err
	}
	defer conn.Close()
	if p.View.OnRequest && r.Method == http.MethodPost {
		if err := c.searches.enter("Another search for big keys is running. Try again in ten seconds."); err != nil {
			return err
		}
		defer c.searches.leave()
	}
	if err := c.fill(p, conn, !p.View.OnRequest || r.Method == http.MethodPost); err != nil {
		return err
	}
	c.write(w, http.StatusOK, p)
	return nil
}

// fill reads the sample and the charts of a page, and the view's table if withTable is set. An error reply becomes a note on the page.
func (c *console) fill(p *page, conn *observe.Conn, withTable bool) error {
	p.Sample, p.Charts = nil, nil
	sample, err := conn.Sample()
	if endsPage(err) {
		return err
	} else if err != nil {
		p.Status = observe.Cell{Text: err.Error(), Tone: observe.Warning}
	} else {
		c.history.Add(sample)
		p.Sample, p.Status = sample, sample.Status()
	}
	if p.Sample != nil && p.View.Name == "" { // the history is only for viewers who may take samples themselves
		p.Charts = c.history.Charts()
	}
	if !withTable {
		return nil
	}
	if p.Table, err = p.View.Load(conn, p.Query); err != nil {
		p.Table.Note = err.Error()
	}
	if p.View.Live && endsPage(err) {
		return err
	}
	return nil
}

// endsPage reports whether an error concerns the connection or the login, and not just one command.
func endsPage(err error) bool {
	return err != nil && (!observe.Refused(err) || observe.NeedsLogin(err))
}

// serveStream sends the content of a live page every second, for as long as the viewer may see it.
func (c *console) serveStream(w http.ResponseWriter, r *http.Request, p *page) error {
	if err := c.requests.enter("The console is busy."); err != nil {
		return err
	}
	conn, err := c.connect(r.Context(), r)
	c.requests.leave()
	if err != nil {
		return err
	}
	defer conn.Close()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	if err = c.streams.enter("Too many pages of this console are open. This one goes on when another is closed."); err == nil {
		defer c.streams.leave()
	}
	tick := time.NewTicker(observe.Interval)
	defer tick.Stop()
	for err == nil && r.Method == http.MethodGet {
		if err = c.fill(p, conn, true); err != nil {
			break
		}
		if c.send(w, p) != nil {
			return nil
		}
		select {
		case <-r.Context().Done():
			return nil
		case <-tick.C:
		}
		if err = c.admit(r); err == nil {
			err = conn.CheckLogin()
		}
	}
	if err != nil {
		sendEnd(w, failureOf(err))
	}
	return nil
}

// send sends the content of a page as one event.
func (c *console) send(w http.ResponseWriter, p *page) error {
	var html strings.Builder
	if err := c.templates().ExecuteTemplate(&html, "content", p); err != nil {
		return err
	}
	return sendEvent(w, "message", html.String())
}

// sendEnd tells the page why its stream ends. If the viewer is no longer admitted, the page loads itself again, and so shows the refusal.
func sendEnd(w http.ResponseWriter, f failure) {
	event := "paused"
	if f.status != http.StatusServiceUnavailable {
		event = "refused"
	}
	_ = sendEvent(w, event, f.text)
}

// sendEvent writes a server-sent event, in the format of the HTML standard.
func sendEvent(w http.ResponseWriter, name, data string) error {
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout))
	data = strings.NewReplacer("\n", "\ndata: ", "\r", "").Replace(data)
	if _, err := w.Write([]byte("event: " + name + "\ndata: " + data + "\n\n")); err != nil {
		return err
	}
	return control.Flush()
}
