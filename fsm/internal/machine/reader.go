package machine

import (
	"github.com/redraftdb/redraft/fsm/internal/turns"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// A reader runs read-only commands against one state. It starts under the read lock, and moves to a view of that state if the commands take
// too long. reading.go has the rules.
type reader struct {
	ctx      *Context    // ctx.State is either the machine's state or the view's
	view     *readView   // nil while the read lock is held
	pending  []Call      // the running command, and those that must see the same state
	together bool        // all commands must see the same state
	place    turns.Place // the reader's place among the large reads that may run; see package turns
	failure  string      // the error reply for all pending commands, if the reader got no place or has lost it
	unloaded bool        // Unload has stopped the running command
	memory   Reservation // close releases it
	replies  int64       // bytes; see call.Context.KeepReply
}

// newReader takes the read lock. If large is set, it first waits for a turn among the large reads. The caller must defer reader.close, so
// that a panic leaves nothing locked and the node can still be closed.
func (m *Machine) newReader(large bool) *reader {
	ctx := m.reads.contexts.Get().(*Context)
	ctx.reader = reader{ctx: ctx, memory: m.NewReservation()}
	if large {
		ctx.reader.awaitTurn(m.reads.large)
	}
	m.mu.RLock()
	ctx.setState(m.state)
	ctx.Budget = shortReadWork
	ctx.Retries = true
	return &ctx.reader
}

// close releases the locks, the view and the reserved memory.
func (r *reader) close() {
	m := r.ctx.Machine
	place := r.place // r may be reused before the function returns
	defer place.Release()
	r.memory.Release()
	if r.view == nil {
		m.mu.RUnlock()
		r.pending = nil
		m.reads.contexts.Put(r.ctx) // a context that refers to a view is not used again
		return
	}
	defer m.reads.viewing.RUnlock()
	for _, db := range r.view.databases {
		m.ReleaseDatabase(db)
	}
	// Drop the references now, because the garbage collection that follows Unload may run before this goroutine returns.
	r.view.databases = nil
	r.view.state.Databases = nil
}

// read runs commands, which share one budget, and returns how many were answered. It stops at a command that is refused. Unless
// r.together is set, it also stops at a command that exceeds the remaining budget, and after a command that has run on a view.
func (r *reader) read(elapsed int64, seed uint64, calls []Call) (answered int, refused bool) {
	ctx, m := r.ctx, r.ctx.Machine
	stamp := ctx.Parameters.AccessedAt(ctx.State.Clock + elapsed)
	for i := 0; i < len(calls) && r.mayContinue(); i++ {
		c := &calls[i]
		if i%keyspace.PrefetchBatch == 0 && len(calls)-i >= minPrefetchItems {
			prefetchCalls(&ctx.prefetcher, ctx.State.Databases[c.DB], calls[i:min(len(calls), i+keyspace.PrefetchBatch)])
		}
		c.Refused = ctx.State.MayRefuse() && refusesCall(ctx.State, c, false)
		if c.Refused {
			refused = true
			break
		}
		r.pending = calls[i : i+1]
		if r.together {
			r.pending = calls[i:]
		} else if r.place.Held() {
			r.becomeLarge()
		}
		completed := r.run(c, elapsed, stamp, ItemSeed(seed, i))
		if !completed && r.together && !r.unloaded {
			r.becomeLarge()
			completed = r.run(c, elapsed, stamp, ItemSeed(seed, i))
		}
		if !completed {
			refused = r.unloaded
			c.Refused = refused
			break
		}
		answered++
		if c.enough() {
			break
		}
	}
	m.counters.addLookups(ctx)
	ctx.End()
	return answered, refused
}

// mayContinue reports whether read may begin another command.
func (r *reader) mayContinue() bool { return r.together || (r.ctx.Budget > 0 && r.view == nil) }

// run runs one command. It returns false if the command has exceeded its budget and must start again, or if Unload has stopped it.
func (r *reader) run(c *Call, elapsed int64, stamp keyspace.Access, seed uint64) bool {
	if r.failure != "" {
		c.Out.Error(r.failure)
		return true
	}
	ctx, timing := r.ctx, &r.ctx.Machine.timing
	ctx.begin(ctx.State, c, seed)
	ctx.Writing = false
	ctx.Elapsed = elapsed
	ctx.Access.Nested = r.together
	ctx.Access.Time = stamp
	ctx.Access.NoTouch = c.NoTouch
	hits := ctx.Result.Hits
	misses := ctx.Result.Misses
	if !timing.measures(c.Spec) {
		ctx.handle(handlerOf(ctx.State, c.Spec), 0)
	} else {
		from := timing.now()
		ctx.handle(handlerOf(ctx.State, c.Spec), 0)
		c.Took = timing.now() - from
	}
	if ctx.Again || r.unloaded {
		ctx.Again = false
		ctx.Result.Hits = hits
		ctx.Result.Misses = misses
		return false
	}
	c.Unfinished = ctx.Result.Unfinished
	c.Abandoned = ctx.Abandoned
	if r.view == nil {
		ctx.then(c)
	}
	return true
}

// becomeLarge moves the pending commands to a view, waits for a turn, and raises their budget to the limit for large reads.
func (r *reader) becomeLarge() {
	ctx := r.ctx
	ctx.Budget = ctx.State.ReadWork()
	ctx.Retries = false
	r.unlock()
	if r.view == nil {
		return
	}
	if !r.place.Held() {
		r.awaitTurn(ctx.Machine.reads.large)
	}
	ctx.Budget = r.view.work
	ctx.Supervise(r)
}

// awaitTurn waits for a place among the large reads, and sets r.failure if it gets none. The caller does not hold the lock. The error
// is not TRYAGAIN, which would promise that the later writes of a pipeline are not applied.
func (r *reader) awaitTurn(q *turns.Queue) {
	r.place = q.Wait()
	if !r.place.Held() {
		r.failure = errReadWaited
	}
}

// passTurn lets the next large read begin, if package turns allows it. If it sets r.failure, the caller must stop the running command.
func (r *reader) passTurn() {
	displaced := r.place.Yield()
	if displaced {
		r.failure = errReadDisplaced
	}
}

// Unwanted implements call.Supervisor.
func (r *reader) Unwanted(spent, next int64) bool {
	if spent+next > turnWork {
		r.passTurn()
	}
	if r.failure != "" {
		return true
	}
	c := &r.pending[0]
	if c.Interrupted != nil && c.Interrupted() {
		return true
	}
	if c.Gone != nil && c.Gone(spent > r.view.state.ReadWork()) {
		return true
	}
	return r.endsForUnload()
}

// Renews implements call.Supervisor. A read without Call.Gone cannot be stopped by its client, so its budget is not renewed.
func (r *reader) Renews() bool { return r.pending[0].Gone != nil }

// endsForUnload reports whether Unload is waiting for this reader to release its view. If so, the running command is refused, and the
// caller must stop it.
func (r *reader) endsForUnload() bool {
	r.unloaded = r.view != nil && r.ctx.Machine.Unloaded()
	return r.unloaded
}

// unlock takes a view and releases the read lock. It does nothing if the reader already has a view, or cannot get one. It must not be
// called while a data command's handler is running.
func (r *reader) unlock() {
	if r.view != nil {
		return
	}
	ctx := r.ctx
	r.view = ctx.Machine.newReadView(r.pending)
	if r.view == nil {
		return
	}
	defer ctx.Machine.mu.RUnlock()
	ctx.setState(r.view.state)
	ctx.DB = ctx.State.Databases[r.pending[0].DB]
	for i := range r.pending {
		c := &r.pending[i]
		c.Reads = c.Spec.IsRead() || c.Spec.Script != 0
		if c.Then != nil {
			c.Then(c)
		}
	}
}
