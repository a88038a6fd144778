// Package migrator makes the cluster a replica of a Redis or Valkey server, its source. The state of the migration is in the machine
// (fsm.Source). Whichever node leads connects to the source and continues from that state:
//
//  1. It performs the replica handshake, and sends PSYNC with the id and the offset that the machine has (link.go). Before that it checks
//     that the source is not one of several shards (shard.go).
//  2. If the source answers with a snapshot, it reads each key into a scratch database, and proposes the keys in batches. The data counts
//     as complete only after the snapshot's checksum has been verified (load.go).
//  3. It proposes the commands of the stream in batches, each with the offset at its end. A transaction is never split. It acknowledges an
//     offset only after the batch has been applied, so a majority has it on disk (stream.go).
//
// Every proposed item names the position (fsm.SourcePosition) that it expects the machine to be at, and does nothing at any other position.
// So an item whose outcome is unknown is simply proposed again, and a node that no longer leads does no harm.
//
// After a connection failure the leader tries again. A permanent failure, such as an unknown command, stops the migration until an operator
// acts.
package migrator

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// retryAfter is the time between two attempts to connect, as in Redis.
const retryAfter = time.Second

// Dialer opens connections, as net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Settings are the parameters for a connection to a source.
type Settings struct {
	User, Password  string        // an empty Password means no AUTH; an empty User means the default user
	Dialer          Dialer        // nil for the system's TCP stack
	TLS             *tls.Config   // nil for plain TCP
	Timeout         time.Duration // for connecting, and for each read and write
	Host, Port      string        // where clients reach this node; the source lists this address, and connects to it for FAILOVER
	SkipUnsupported bool          // skip keys of unsupported data types, instead of stopping
	OneShard        bool          // follow a node of a Redis Cluster even if it does not have all slots
}

// Config connects a Migrator to its server. Any goroutine may call the functions.
type Config struct {
	Machine  *fsm.Machine
	Log      *slog.Logger
	MaxItem  int             // maximum size of an item in bytes, at least 1024
	Settings func() Settings // is called for each connection
	Leads    func() bool     // reports whether this node leads
	OwnID    func() string   // returns the replication id that the cluster's own replicas have
	// ShowLoad is called when the load of a snapshot begins. The function that it returns is called when the load has ended. ShowLoad may
	// be nil.
	ShowLoad func(*meter.Meter) (hide func())
	// CatchUp returns when this node has applied all entries that earlier leaders have committed.
	CatchUp func(ctx context.Context) error
	// Propose proposes an item, and waits until this node has applied it and written its reply to out. After an error, the item may or may
	// not be applied.
	Propose func(ctx context.Context, item []byte, out reply.Sink) error
	// Fatal receives the panics of goroutines that the Migrator has started. If it is nil, the panic propagates.
	Fatal func(error)
}

// A Migrator does the leader's work in a migration. Its methods may be called from any goroutine.
type Migrator struct {
	c          Config
	wake       chan struct{} // has a capacity of 1
	retryAfter time.Duration // the constant of that name, except in tests
	received   atomic.Int64  // see ReceivedBytes

	behind atomic.Pointer[time.Time] // when the lag began; nil if Lag is 0

	mu      sync.Mutex
	up      bool
	problem string
}

// New returns a Migrator. It does nothing before Run is called.
func New(c Config) *Migrator {
	if c.ShowLoad == nil {
		c.ShowLoad = func(*meter.Meter) func() { return func() {} }
	}
	return &Migrator{c: c, wake: make(chan struct{}, 1), retryAfter: retryAfter}
}

// Check makes Run connect to the source if this node should now be following it. It must be called periodically, and is cheap.
func (m *Migrator) Check() {
	if m.isDue() {
		signal(m.wake)
	}
}

func (m *Migrator) isDue() bool {
	s := m.c.Machine.Source()
	return s.Following() && s.Stopped == "" && m.c.Leads()
}

// Link reports whether this node's link to the source is up. While the link is down, problem is the error of the last attempt. While it is
// up, problem says why the cluster does not accept the source's writes. problem is empty if nothing is wrong.
func (m *Migrator) Link() (up bool, problem string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.up, m.problem
}

// setLink sets what Link returns, and reports whether the problem is a new one.
func (m *Migrator) setLink(up bool, problem string) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changed = problem != m.problem
	m.up = up
	m.problem = problem
	return changed
}

// Run follows the source whenever there is one and this node leads, until ctx ends.
func (m *Migrator) Run(ctx context.Context) {
	for await(ctx, m.wake) == nil {
		for ctx.Err() == nil && m.isDue() {
			m.fallBehind()
			m.tryConnection(ctx)
		}
		m.resetLag()
		m.setLink(false, "")
	}
}

// tryConnection follows the source over one connection, and logs why the connection ended. It pauses if another attempt may follow.
func (m *Migrator) tryConnection(ctx context.Context) {
	a := newAttempt(m)
	err := a.run(ctx)
	log := m.c.Log.With("source", a.addr)
	s := m.c.Machine.Source()
	switch {
	case ctx.Err() != nil:
	case s.Stopped != "":
		log.Error("the migration has stopped; remove the cause and send REPLICAOF again, or end it with REPLICAOF NO ONE", "reason", s.Stopped)
	case errors.Is(err, errSuperseded) || !m.isDue():
		m.setLink(false, "")
		log.Info("migration: this node has closed its link to the source")
		pause(ctx, watchEvery)
	default:
		isNew := m.setLink(false, err.Error())
		if isNew {
			log.Warn("migration: the link to the source is down; trying again", "error", err)
		}
		pause(ctx, m.retryAfter)
	}
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// ReceivedBytes returns the bytes that this node has read from sources since it started.
func (m *Migrator) ReceivedBytes() int64 { return m.received.Load() }
