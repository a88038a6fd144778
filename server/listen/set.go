package listen

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"sync"
	"syscall"
)

// Listener pairs a listener with its endpoint. Endpoint.Network is empty if the configuration does not manage the listener.
type Listener struct {
	net.Listener
	Endpoint
}

// Network opens listeners, as net.ListenConfig does.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
}

// Set is the set of a server's listeners. Its methods may be called from any goroutine; only one goroutine at a time may change the
// endpoints with Retain and Open.
type Set struct {
	network Network
	serve   func(Listener)

	mu      sync.Mutex
	list    []Listener
	started bool
	closed  bool
	wait    sync.WaitGroup
}

// NewSet returns an empty Set. The Set calls serve for each of its listeners, on a separate goroutine; serve must return when the listener
// is closed.
func NewSet(serve func(Listener)) *Set { return NewSetOn(nil, serve) }

// NewSetOn is like NewSet, but the Set opens its TCP endpoints on the given network. nil means the system's network.
func NewSetOn(network Network, serve func(Listener)) *Set {
	if network == nil {
		network = &net.ListenConfig{}
	}
	return &Set{network: network, serve: serve}
}

// Add starts serving l. After Close, Add closes l instead.
func (s *Set) Add(l Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = l.Close()
		return
	}
	s.list = append(s.list, l)
	s.wait.Go(func() { s.serve(l) })
}

// Start marks the set as started. The server changes endpoints only after that.
func (s *Set) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
}

// Started reports whether Start was called.
func (s *Set) Started() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.started
}

// Retain closes the listeners whose endpoint is not in endpoints, except those that the configuration does not manage. Connections that
// they have accepted stay open.
func (s *Set) Retain(endpoints []Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = slices.DeleteFunc(s.list, func(l Listener) bool {
		if l.Network == "" || slices.Contains(endpoints, l.Endpoint) {
			return false
		}
		_ = l.Close()
		return true
	})
}

// Open opens the endpoints that have no listener yet. It skips optional endpoints that fail, and endpoints whose address family the kernel
// lacks. After any other failure, it closes the listeners that it has just opened. mode applies to a Unix socket; 0 leaves its permissions
// to the umask.
func (s *Set) Open(endpoints []Endpoint, mode fs.FileMode) error {
	missing := slices.DeleteFunc(slices.Clone(endpoints), s.has)
	opened, err := s.openAll(missing, mode)
	if err != nil {
		return fmt.Errorf("Unable to listen on this port: %w", err)
	}
	if len(opened) == 0 && len(missing) > 0 && len(missing) == len(endpoints) {
		return errors.New("this machine has none of the addresses in bind")
	}
	for _, l := range opened {
		s.Add(l)
	}
	return nil
}

func (s *Set) has(e Endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.list, func(l Listener) bool { return l.Endpoint == e })
}

func (s *Set) openAll(endpoints []Endpoint, mode fs.FileMode) (opened []Listener, err error) {
	for _, e := range endpoints {
		l, err := e.open(s.network, mode)
		if err == nil {
			opened = append(opened, Listener{l, e})
			continue
		}
		if !e.Optional && !errors.Is(err, syscall.EAFNOSUPPORT) { // like Redis, skip a family that the kernel lacks
			for _, l := range opened {
				_ = l.Close()
			}
			return nil, err
		}
	}
	return opened, nil
}

// Addrs returns the addresses of the listeners, except those of plain-port.
func (s *Set) Addrs() []net.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	var addrs []net.Addr
	for _, l := range s.list {
		if !l.Plain {
			addrs = append(addrs, l.Addr())
		}
	}
	return addrs
}

// Close closes all listeners, including those that are added later. It does not wait for serve; see Wait.
func (s *Set) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for _, l := range s.list {
		_ = l.Close()
	}
}

// Wait waits until serve has returned for every listener. It must be called after Close.
func (s *Set) Wait() { s.wait.Wait() }
