package migrator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
)

const (
	batchBytes        = 256 << 10              // a batch ends when it reaches this size; reads wait while it is applied
	watchEvery        = 100 * time.Millisecond // how often an attempt checks whether it is superseded
	keepAliveEvery    = time.Second            // how often this node tells the source that it is alive
	proposeRetryPause = 50 * time.Millisecond  // the pause after a proposal has failed
)

// errSuperseded ends an attempt because this node no longer leads, or the migration has ended or changed.
var errSuperseded = errors.New("the migration has changed")

// A permanentError is an error that would recur at the next attempt, so it stops the migration.
type permanentError struct{ error }

func permanent(format string, args ...any) error { return permanentError{fmt.Errorf(format, args...)} }

// An attempt follows the source over one connection. The Migrator.Run goroutine owns it, and shares the fields below mu with the goroutine
// that runs the watch method.
type attempt struct {
	*Migrator
	addr     string
	settings Settings
	link     *link
	helpers  sync.WaitGroup // the goroutines that run watch and readStream

	mu        sync.Mutex
	at        fsm.SourcePosition // the machine's position after the last step
	next      uint64             // the generation that the step in flight leads to
	keepAlive func() error       // tells the source that this node is alive; nil during the handshake
}

func newAttempt(m *Migrator) *attempt { return &attempt{Migrator: m, settings: m.c.Settings()} }

// run returns when the attempt has ended, always with an error.
func (a *attempt) run(ctx context.Context) error {
	if err := a.c.CatchUp(ctx); err != nil {
		return err
	}
	from := a.c.Machine.Source()
	if !from.Following() {
		return errSuperseded
	}
	a.addr = from.Addr
	a.at = from.SourcePosition
	a.next = from.Generation
	ctx, cancel := context.WithCancelCause(ctx)
	defer a.helpers.Wait()
	defer cancel(nil)
	a.helpers.Go(panics.Guard(a.c.Fatal, func() { cancel(a.watch(ctx)) }))

	err := a.follow(ctx, from)
	if stop, ok := errors.AsType[permanentError](err); ok {
		_ = a.step(ctx, a.at.Stop(stop.Error()), a.at) // if this step fails, the next attempt gets the same error and proposes Stop again
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// follow connects, loads a snapshot if the source sends one, and applies the stream.
func (a *attempt) follow(ctx context.Context, current *fsm.Source) (err error) {
	a.link, err = openLink(ctx, a.addr, a.settings)
	if err != nil {
		return err
	}
	a.link.received = &a.received
	psync, err := a.link.handshake(a.settings, current.ID, current.Offset)
	if err != nil {
		return err
	}
	if psync.id == a.c.OwnID() { // each side would replicate the other, and would begin by deleting all its data
		return permanent("the server at %s is a replica of this cluster; send REPLICAOF NO ONE to the side that is to accept writes",
			a.addr)
	}
	if psync.clusterUnknown && psync.full {
		a.c.Log.Warn("migration: the source refuses INFO, HELLO and CLUSTER; if it is a node of a Redis Cluster, only its own shard is copied, "+
			"and redraft import copies all", "source", a.addr)
	}
	a.setLink(true, "")
	next := fsm.Source{ID: psync.id, DB: current.DB, Skipped: current.Skipped}
	if psync.full {
		a.setKeepAlive(a.link.sendNewline)
		next.DB, next.Skipped, err = a.load(ctx, psync.id == current.ID)
		if err != nil {
			return err
		}
	}
	next.SourcePosition = fsm.SourcePosition{Generation: newGeneration(), Offset: psync.offset}
	if err := a.step(ctx, a.at.Stream(next), next.SourcePosition); err != nil {
		return err
	}
	a.c.Log.Info("migration: applying the stream of the source", "source", a.addr, "id", next.ID, "offset", next.Offset,
		"resumed", !psync.full)
	a.setKeepAlive(a.acknowledge)
	return a.stream(ctx, next.DB)
}

// newGeneration returns a random value for fsm.SourcePosition.Generation that no other attempt uses. REPLICAOF uses the index of its log
// entry as the generation, so the top bit is set to keep the value larger than any index.
func newGeneration() uint64 { return rand.Uint64() | 1<<63 }

func (a *attempt) setKeepAlive(keepAlive func() error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.keepAlive = keepAlive
}

// acknowledge tells the source how far its stream has been applied.
func (a *attempt) acknowledge() error {
	a.mu.Lock()
	offset := a.at.Offset
	a.mu.Unlock()
	return a.link.send("REPLCONF", "ACK", fmt.Sprint(offset))
}

// watch keeps the source from closing the connection while the attempt is busy or idle. It returns when the attempt must end.
func (a *attempt) watch(ctx context.Context) error {
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for sent := time.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		a.mu.Lock()
		s, keepAlive := a.c.Machine.Source(), a.keepAlive
		wanted := s.Generation == a.at.Generation || s.Generation == a.next
		a.mu.Unlock()
		if !wanted || !a.isDue() {
			return errSuperseded
		}
		if keepAlive != nil && time.Since(sent) >= keepAliveEvery {
			sent = time.Now()
			_ = keepAlive() // the reader notices a broken connection, after it has read everything that has arrived
		}
	}
}

// apply proposes the source's commands up to the offset end. db is the database that is selected at that offset.
func (a *attempt) apply(ctx context.Context, end int64, db int, items [][]byte) error {
	return a.step(ctx, a.at.Apply(end, db, items), fsm.SourcePosition{Generation: a.at.Generation, Offset: end})
}

// step proposes an item, in parts if it is too large. target is the position after the item. step returns an error unless the machine has
// reached that position.
func (a *attempt) step(ctx context.Context, item []byte, target fsm.SourcePosition) error {
	a.mu.Lock()
	a.next = target.Generation
	a.mu.Unlock()
	id := fmt.Sprintf("migration-%x", rand.Uint64())
	err := a.c.Machine.ProposeInParts(id, item, a.c.MaxItem, func(part []byte) error { return a.propose(ctx, part) })
	// Check the position rather than err: if the item that completes an upload is applied and then retried, the retry fails, because the
	// first try has consumed the parts.
	if s := a.c.Machine.Source(); s.SourcePosition != target || !s.Following() || s.Stopped != "" {
		if err == nil {
			err = errSuperseded
		}
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.at = target
	return nil
}

// propose proposes an item until it has been applied, or ctx ends. If the item answers with an error, propose returns that error.
func (a *attempt) propose(ctx context.Context, item []byte) error {
	defer a.setLink(true, "")
	for began := time.Now(); ctx.Err() == nil; {
		out := new(reply.ErrorCatcher)
		err := a.c.Propose(ctx, item, out)
		switch {
		case err != nil:
			if time.Since(began) >= a.retryAfter {
				isNew := a.setLink(true, "the cluster does not take the writes of the source: "+err.Error())
				if isNew {
					a.c.Log.Warn("migration: the cluster does not take the writes of the source; trying again", "error", err)
				}
			}
			pause(ctx, proposeRetryPause)
		case out.Caught == "":
			return nil
		case strings.HasPrefix(out.Caught, "TRYAGAIN"):
			return errors.New(out.Caught)
		default:
			return permanent("a large value or transaction was refused: %s", out.Caught)
		}
	}
	return context.Cause(ctx)
}
