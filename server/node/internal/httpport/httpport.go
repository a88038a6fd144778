// Package httpport serves the HTTP port of a node: probes, metrics, profiles and the console.
package httpport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/console"
	"github.com/redraftdb/redraft/cmd/redraft/metrics"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/listen"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/server/resp"
)

// Limits of the HTTP port. A handler that streams has to extend its write deadline, with http.ResponseController.
const (
	httpConnections  = 64
	httpHeaderBytes  = 32 << 10
	httpReadTimeout  = 10 * time.Second // for a whole request
	httpWriteTimeout = 30 * time.Second // for a whole response
	httpIdleTimeout  = 2 * time.Minute  // longer than the usual scrape intervals
)

// Port serves http-port, from before the node loads its data until it has closed its stores.
type Port struct {
	config    *config.Config
	log       *slog.Logger
	mux       *http.ServeMux
	server    *http.Server
	listeners *listen.Set
	tls       func() *tls.Config
	Metrics   *metrics.Metrics // nil without http-port
}

// Options are the components of a node that the HTTP port shows.
type Options struct {
	Setup    *setup.Options
	Server   *server.Server
	Profiles http.Handler // serves /debug/pprof/; nil disables it
	Fatal    func(error)  // receives panics from the metrics; net/http itself logs the panics of handlers
	Log      *slog.Logger
}

// New returns a Port that is not listening yet. The context running ends when the node begins to shut down.
func New(running context.Context, o Options) *Port {
	c, srv, log := o.Setup.Config, o.Server, o.Log
	h := &Port{config: c, log: log, mux: http.NewServeMux(), tls: server.ConsoleOf(srv).TLS}
	h.listeners = listen.NewSetOn(o.Setup.Network, h.serve)
	h.server = &http.Server{
		Handler:        h.mux,
		MaxHeaderBytes: httpHeaderBytes,
		ReadTimeout:    httpReadTimeout,
		WriteTimeout:   httpWriteTimeout,
		IdleTimeout:    httpIdleTimeout,
		ConnState:      (&connectionLimit{limit: httpConnections}).track,
		ErrorLog:       stdlog.New(errorLog{log}, "", 0),
	}
	h.mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	h.mux.Handle("GET /readyz", readyHandler(running, srv))
	h.mux.Handle("GET /safe-to-stop", safeToStopHandler(srv))
	if c.Int("http-port") != 0 {
		h.Metrics = metrics.New(srv, o.Setup.Version, log)
		h.Metrics.Fatal = o.Fatal
		h.mux.Handle("GET /metrics", h.Metrics.Handler())
		h.mux.Handle("/", newConsole(c, srv))
	}
	if o.Profiles != nil {
		h.mux.Handle("GET /debug/pprof/", pprofHandler(c, o.Profiles))
	}
	return h
}

// newConsole returns the handler of the console, which reaches srv through two in-process listeners. srv closes them when it stops.
func newConsole(c *config.Config, srv *server.Server) http.Handler {
	backend := server.ConsoleOf(srv)
	views := console.NewPairListener()
	prompt := console.NewPairListener()
	backend.Serve(views, 0)
	backend.Serve(prompt, console.MaxPromptReply)
	return console.New(console.Options{
		Dial:          views.Dial,
		Mode:          func() string { return c.Get("http-console") },
		HasNoPassword: srv.HasNoPassword,
		HasPlainPort:  func() bool { return c.Int("port") != 0 },
		AllowsWrites:  func() bool { return c.Bool("http-console-writes") },
		DialPrompt:    prompt.Dial,
		Catalog:       backend,
	})
}

// Files returns how many open files the connections to the HTTP port may use.
func Files(c *config.Config) int {
	if c.Int("http-port") == 0 {
		return 0
	}
	return httpConnections + console.Files
}

// Listen opens http-port on the addresses of bind. It does nothing if http-port is not set.
func (h *Port) Listen() error {
	if err := h.listeners.Open(listen.OnPort(h.config, "http-port"), 0); err != nil {
		return fmt.Errorf("HTTP port: %w%s", err, config.Advice(err, "--http-port"))
	}
	scheme := "http://"
	if h.config.Bool("http-tls") {
		scheme = "https://"
	}
	if addrs := h.listeners.Addrs(); len(addrs) > 0 {
		h.log.Info("the HTTP port is open", "url", scheme+addrs[0].String()+"/")
	}
	return nil
}

// serve serves a listener until Close.
func (h *Port) serve(l listen.Listener) {
	if h.config.Bool("http-tls") {
		l.Listener = withTLS(l.Listener, h.tls)
	}
	if err := h.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		h.log.Error("the HTTP port accepts no more connections; restart the node to open it again", "address", l.Address, "error", err)
	}
}

// Close closes the listeners and the connections, which ends the contexts of the requests.
func (h *Port) Close() {
	_ = h.server.Close()
	h.listeners.Close()
	h.listeners.Wait()
}

// writeText answers with one line of text.
func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text)
}

// readyHandler answers 200 if clients should use this node, and otherwise 503 with the reason.
func readyHandler(running context.Context, srv *server.Server) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if running.Err() != nil {
			writeText(w, http.StatusServiceUnavailable, "not ready: the node is shutting down")
		} else if err := srv.CheckReady(r.Context()); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
		} else {
			writeText(w, http.StatusOK, "ready")
		}
	}
}

// safeToStopHandler answers 200 if no group needs this node for its majority, and otherwise 503 with the reason.
func safeToStopHandler(srv *server.Server) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := srv.CheckSafeToStop(); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not safe to stop: "+resp.OneLine(err.Error()))
		} else {
			writeText(w, http.StatusOK, "safe to stop")
		}
	}
}

// pprofHandler serves Go's profiles to the clients that http-pprof allows.
func pprofHandler(c *config.Config, profiles http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		client, _ := netip.ParseAddrPort(r.RemoteAddr)
		if who := c.Get("http-pprof"); who == "yes" || (who == "local" && client.Addr().IsLoopback()) {
			profiles.ServeHTTP(w, r)
			return
		}
		writeText(w, http.StatusForbidden, "profiles are off for this client; CONFIG SET http-pprof local allows them on the node's machine")
	}
}
