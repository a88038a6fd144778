// Package certs holds the TLS configuration of a running node. It reloads the files when they change, and warns about certificates that are
// about to expire or that peers would reject.
//
// TLS checks a certificate only during the handshake, and connections between nodes stay open for months. So an expired or invalid
// certificate goes unnoticed until a node restarts, unless each node checks its own certificates.
package certs

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

// A Store holds the TLS configuration for new connections. Open connections keep the one that they were made with. Any goroutine may call
// the methods, unless a method's comment says otherwise.
type Store struct {
	config   *config.Config
	changing sync.Locker // held while parameters change, and for each write of state
	log      *slog.Logger
	state    atomic.Pointer[state]

	malformed []string // the CA files that warnOfMalformed has logged; guarded by changing

	// Only Check uses these fields.
	lastReload time.Time
	warned     map[string]warning // the last warning for each parameter
	lastDefect string             // the last result of Defect
}

// state is the result of reading the files. It is replaced, never changed.
type state struct {
	tls         *config.TLS // nil without TLS
	expiries    []Expiry
	reloadError string
}

// warning identifies a log line, so that it is not repeated.
type warning struct {
	stage  Stage
	expiry int64 // Unix time
}

// NewStore returns a Store that has read nothing yet. changing is the lock that CONFIG SET holds.
func NewStore(c *config.Config, changing sync.Locker, log *slog.Logger) *Store {
	s := &Store{config: c, changing: changing, log: log, warned: map[string]warning{}}
	s.state.Store(new(state))
	return s
}

// Current returns the configuration for new connections, or nil without TLS.
func (s *Store) Current() *config.TLS { return s.state.Load().tls }

// Expiries returns when the certificates in use expire, the earliest first. The caller must not change the result.
func (s *Store) Expiries() []Expiry { return s.state.Load().expiries }

// Defect returns why peers would reject the certificates in use, or an empty string. The result is also empty if a certificate has expired,
// because Expiries reports that case.
func (s *Store) Defect(now time.Time) string {
	current := s.state.Load()
	if current.tls == nil || current.expiries[0].Stage(now) == Expired {
		return ""
	}
	err := Verify(current.tls, now)
	if err != nil {
		return err.Error()
	}
	return ""
}

// ReloadError returns why automatic reloads are failing, or an empty string.
func (s *Store) ReloadError() string {
	if s.interval() == 0 {
		return ""
	}
	return s.state.Load().reloadError
}

func (s *Store) interval() time.Duration {
	return time.Duration(s.config.Int("tls-auto-reload-interval")) * time.Second
}

// Load reads the files that the parameters name. If it fails, nothing changes. It is called at startup, and by CONFIG SET. Like Redis, it
// accepts certificates that peers would reject. Check logs such certificates.
func (s *Store) Load() error {
	next, err := s.config.TLS()
	if err != nil {
		return fmt.Errorf("Unable to update TLS configuration: %w", err)
	}
	s.warnOfMalformed(next)
	s.use(next)
	return nil
}

// warnOfMalformed logs the CA files that have a malformed certificate, unless they also had one when they were last read. t may be nil.
func (s *Store) warnOfMalformed(t *config.TLS) {
	if t == nil {
		return
	}
	files := t.Identity.MalformedCAFiles()
	for _, file := range files {
		if !slices.Contains(s.malformed, file) {
			s.log.Warn("a CA certificate is malformed, so it is not trusted: fix or remove it", "file", file)
		}
	}
	s.malformed = files
}

func (s *Store) use(t *config.TLS) {
	next := &state{tls: t}
	if t != nil {
		next.expiries = expiries(t.Identity.Certificates())
	}
	s.state.Store(next)
}

// Check reloads the files if that is due, and logs certificates that are about to expire or are invalid. It may wait for the disk. Calls
// must not overlap.
func (s *Store) Check(now time.Time) {
	if interval := s.interval(); interval > 0 && now.Sub(s.lastReload) >= interval {
		s.lastReload = now
		s.reload(now)
	}
	defect := s.Defect(now)
	if defect != "" && defect != s.lastDefect {
		s.log.Error("a TLS certificate is invalid, so new connections fail: replace it before you restart any node", "error", defect)
	}
	s.lastDefect = defect
	for _, e := range s.Expiries() {
		w := warning{e.Stage(now), e.At.Unix()}
		if s.warned[e.Parameter] == w {
			continue
		}
		s.warned[e.Parameter] = w
		log := s.log.With("parameter", e.Parameter, "expiry", e.Date())
		switch w.stage {
		case Expiring:
			log.Warn("a TLS certificate expires soon: renew it")
		case Expired:
			log.Error("a TLS certificate has expired, so new connections fail: renew it before you restart any node")
		}
	}
}

// reload reads the files again, and starts using their certificates if these have changed and pass Verify. It compares contents, because
// tools that swap links or copy files may preserve modification times. Keeping an unchanged configuration keeps its session tickets valid.
func (s *Store) reload(now time.Time) {
	s.changing.Lock()
	defer s.changing.Unlock()
	current := s.state.Load()
	if current.tls == nil {
		return
	}
	next, err := s.config.TLS()
	s.warnOfMalformed(next)
	changed := err == nil && !slices.EqualFunc(certificates(current.tls), certificates(next), bytes.Equal)
	if changed {
		err = Verify(next, now)
	}
	switch {
	case err != nil:
		if err.Error() != current.reloadError {
			s.log.Warn("the TLS files cannot be reloaded, so the previous certificates stay in use", "error", err)
		}
		s.state.Store(&state{current.tls, current.expiries, err.Error()})
	case changed || current.reloadError != "":
		s.use(next)
		s.log.Info("the TLS files were reloaded", "expiry", s.Expiries()[0].Date())
	}
}

// certificates returns all certificates of a configuration, in DER.
func certificates(t *config.TLS) [][]byte {
	list := slices.Concat(presented(t))
	_, _, trusted := t.Identity.Certificates()
	for _, c := range trusted {
		list = append(list, c.Raw)
	}
	return list
}
