package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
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

// servePprof serves the profiles at addr, the value of --pprof, to everybody until stop is called. It does nothing if addr is empty.
func servePprof(addr string, log *slog.Logger) (stop func(), err error) {
	if addr == "" {
		return func() {}, nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("pprof: %w%s", err, advice(err, "--pprof"))
	}
	profiles := newProfiles()
	profiles.HandleFunc("/debug/pprof/cmdline", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, os.Args[0]) // tools want the name of the program; its flags may contain passwords
	})
	server := &http.Server{Handler: profiles, ReadHeaderTimeout: httpReadTimeout, IdleTimeout: httpIdleTimeout,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn)}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error("the address of --pprof accepts no more connections; restart the node to open it again", "error", err)
		}
	}()
	log.Info("profiles are served", "url", "http://"+l.Addr().String()+"/debug/pprof/")
	return func() {
		_ = server.Close()
		<-ended // Serve closes the listener, which the next start in this process opens again
	}, nil
}
