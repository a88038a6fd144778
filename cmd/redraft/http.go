package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/console"
	"github.com/redraftdb/redraft/cmd/redraft/metrics"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/listen"
)

// Limits of the HTTP port. A handler that streams has to extend its write deadline, with http.ResponseController.
const (
	httpConnections  = 64
	httpHeaderBytes  = 32 << 10
	httpReadTimeout  = 10 * time.Second // for a whole request
	httpWriteTimeout = 30 * time.Second // for a whole response
	httpIdleTimeout  = 2 * time.Minute  // longer than the usual intervals of scrapes
)

// httpServer serves http-port, from before the node loads its data until it has closed its stores.
type httpServer struct {
	config    *config.Config
	log       *slog.Logger
	mux       *http.ServeMux
	server    *http.Server
	listeners *listen.Set
	metrics   *metrics.Metrics // nil without http-port
	stopPprof func()           // closes the address of pprof; nil until listen has succeeded
}

// newHTTPServer returns a server that does not listen yet. running ends when the node begins to shut down.
func newHTTPServer(running context.Context, c *config.Config, srv *server.Server, log *slog.Logger) *httpServer {
	h := &httpServer{config: c, log: log, mux: http.NewServeMux()}
	h.listeners = listen.NewSet(h.serve)
	h.server = &http.Server{
		Handler:        h.mux,
		MaxHeaderBytes: httpHeaderBytes,
		ReadTimeout:    httpReadTimeout,
		WriteTimeout:   httpWriteTimeout,
		IdleTimeout:    httpIdleTimeout,
		ConnState:      (&connectionLimit{limit: httpConnections}).track,
		ErrorLog:       slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	h.mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	h.mux.Handle("GET /readyz", readyHandler(running, srv))
	h.mux.Handle("GET /safe-to-stop", safeToStopHandler(srv))
	if c.Int("http-port") != 0 {
		h.metrics = metrics.New(srv, version, log)
		h.mux.Handle("GET /metrics", h.metrics.Handler())
	}
	h.mux.Handle("GET /debug/pprof/", pprofHandler(c))
	h.mux.Handle("/", newConsole(c, srv))
	return h
}

// httpFiles returns how many open files the connections to the HTTP port may use.
func httpFiles(c *config.Config) int {
	if c.Int("http-port") == 0 {
		return 0
	}
	return httpConnections + console.Files
}

// listen opens http-port on the addresses of bind, and the address of pprof, if these are set.
func (h *httpServer) listen() (err error) {
	if err := h.listeners.Open(listen.OnPort(h.config, "http-port"), 0); err != nil {
		return fmt.Errorf("HTTP port: %w%s", err, advice(err, "--http-port"))
	}
	if addrs := h.listeners.Addrs(); len(addrs) > 0 {
		h.log.Info("the HTTP port is open", "url", "http://"+addrs[0].String()+"/")
	}
	h.stopPprof, err = servePprof(h.config.Get("pprof"), h.log)
	return err
}

// serve serves a listener until close.
func (h *httpServer) serve(l listen.Listener) {
	if err := h.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		h.log.Error("the HTTP port accepts no more connections; restart the node to open it again", "address", l.Address, "error", err)
	}
}

// close closes the listeners and the connections, which ends the contexts of the requests.
func (h *httpServer) close() {
	_ = h.server.Close()
	h.listeners.Close()
	h.listeners.Wait()
	if h.stopPprof != nil {
		h.stopPprof()
	}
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
			writeText(w, http.StatusServiceUnavailable, "not safe to stop: "+oneLine(err.Error()))
		} else {
			writeText(w, http.StatusOK, "safe to stop")
		}
	}
}

// pprofHandler serves Go's profiles to the clients that http-pprof allows.
func pprofHandler(c *config.Config) http.HandlerFunc {
	profiles := newProfiles()
	return func(w http.ResponseWriter, r *http.Request) {
		client, _ := netip.ParseAddrPort(r.RemoteAddr)
		if who := c.Get("http-pprof"); who == "yes" || who == "local" && client.Addr().IsLoopback() {
			profiles.ServeHTTP(w, r)
			return
		}
		writeText(w, http.StatusForbidden, "profiles are off for this client; CONFIG SET http-pprof local allows them on the node's machine")
	}
}

// connectionLimit limits the number of connections. To make room for a new one, it closes the one whose last request began or ended
// longest ago. If new connections had to wait instead, idle ones could keep probes out, and a supervisor would end the node.
type connectionLimit struct {
	limit int

	mu   sync.Mutex
	open []net.Conn // in the order of their last change of state
}

// track is the hook http.Server.ConnState.
func (l *connectionLimit) track(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.open, conn); i >= 0 {
		l.open = slices.Delete(l.open, i, i+1)
	} else if state != http.StateNew {
		return // it was closed to make room
	}
	if state == http.StateClosed || state == http.StateHijacked {
		return
	}
	if l.open = append(l.open, conn); len(l.open) > l.limit {
		_ = l.open[0].Close()
		l.open = slices.Delete(l.open, 0, 1)
	}
}
