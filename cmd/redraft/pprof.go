package main

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"os"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

// Timeouts of connections to the address of --pprof.
const (
	pprofHeaderTimeout = 10 * time.Second
	pprofIdleTimeout   = 2 * time.Minute
)

// newProfiles returns a handler for Go's profiles at /debug/pprof/. It leaves out the command line, which may contain passwords.
func newProfiles() *http.ServeMux {
	profiles := http.NewServeMux()
	profiles.HandleFunc("/debug/pprof/", pprof.Index)
	profiles.HandleFunc("/debug/pprof/profile", pprof.Profile)
	profiles.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	profiles.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return profiles
}

// servePprof serves the profiles at addr, the value of --pprof, without authentication until the process exits. It does nothing if addr is
// empty. announce logs the address; call it after the node has applied loglevel.
func servePprof(addr string, log *slog.Logger) (announce func(), err error) {
	if addr == "" {
		return func() {}, nil
	}
	l, err := net.Listen(networkOf(addr), addr)
	if err != nil {
		return nil, fmt.Errorf("pprof: %w%s", err, config.Advice(err, "--pprof"))
	}
	profiles := newProfiles()
	profiles.HandleFunc("/debug/pprof/cmdline", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, os.Args[0]) // tools want the name of the program; its flags may contain passwords
	})
	server := &http.Server{Handler: profiles, ReadHeaderTimeout: pprofHeaderTimeout, IdleTimeout: pprofIdleTimeout,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn)}
	go func() {
		log.Error("the address of --pprof accepts no more connections; restart the node to open it again", "error", server.Serve(l))
	}()
	return func() { log.Info("profiles are served", "url", "http://"+l.Addr().String()+"/debug/pprof/") }, nil
}

// networkOf returns the network to pass to net.Listen for addr. An IP address listens only on its own family, IPv4 or IPv6, as it does in
// the parameter bind.
func networkOf(addr string) string {
	parsed, err := netip.ParseAddrPort(addr)
	switch {
	case err != nil:
		return "tcp"
	case parsed.Addr().Unmap().Is4():
		return "tcp4"
	}
	return "tcp6"
}
