package router

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// retries is the state of a request whose next call is refused.
type retries struct {
	call    *Call
	group   int // the group that refused the call
	count   int
	until   time.Time
	expired []int // groups for which a call has failed after request-timeout. Later calls do not wait for them again
}

// pauseIfRefused waits until a refused call is worth retrying. If the call must not be retried, pauseIfRefused sets its result.
func (r *Request) pauseIfRefused(call *Call) {
	if call.state != retrying || call.Failure == "" {
		return
	}
	c, onlyCopy := r.client, r.rules.in
	cannotFollowSlot := onlyCopy != nil && (call.Failure == errs.SlotMoving || onlyCopy.IsGone())
	if r.rules.noRetry || cannotFollowSlot || call.part != nil { // a part is proposed at most once
		r.refuseRest()
		return
	}
	input := c.inputWatcher(call.has(writes) && !call.isBlocking())
	input.Watch()
	mayRetry := r.awaitChange(call)
	input.Unwatch()
	if !mayRetry {
		r.giveUp(call.group)
		return
	}
	c.since = c.router.groups.Now() // the copy may have to catch up before it serves the slot
	if !call.is(command.Blocking) || call.kind == readKind {
		return
	}
	if call.has(writes) && c.conn.HasLeft() { // the command would pop an element that nobody receives
		c.conn.HangUp()
	} else if onlyCopy == nil {
		if problem := c.conn.Redirection(call.Info, call.Args); problem != "" {
			call.fail(errs.Failure(problem))
		}
	}
}

// awaitChange waits for a new leader or a new map, or just pauses briefly. It returns false if the call has been refused for longer than
// request-timeout, or if the connection is closed.
func (r *Request) awaitChange(call *Call) bool {
	c := r.client
	t := &r.retries
	now := time.Now()
	if slices.Contains(t.expired, call.group) {
		return false
	}
	if t.call != call || t.group != call.group { // each move of a slot has its own time limit
		*t = retries{call: call, group: call.group, until: now.Add(c.node.Settings.RequestTimeout()), expired: t.expired}
	}
	changed := c.router.groups.MapChanged()
	t.count++
	if !now.Before(t.until) || c.node.ClusterMap() != r.clusterMap {
		return now.Before(t.until)
	}
	ctx := c.Deadline.Begin(t.until.Sub(now))
	defer c.Deadline.End()
	defer c.Delays.Add(now)
	if call.Failure != errs.SlotMoving && !r.clusterMap.IsSpread() {
		return c.node.Cluster().AwaitRetry(ctx, core.RootGroup, t.count-1) == nil
	}
	return groups.AwaitRoute(ctx, changed, t.count-1)
}

// restart gives the next call a new time limit, because it has made progress or has waited for data.
func (t *retries) restart() { t.call = nil }

// giveUp fails the calls that a group keeps refusing, or, in a request nested in a command, all refused calls. Reads that were merely part
// of the same proposal are retried separately, if they need no leader.
func (r *Request) giveUp(group int) {
	if !slices.Contains(r.retries.expired, group) {
		r.retries.expired = append(r.retries.expired, group)
	}
	needsLeader := r.client.ReadLevel(false).Kind >= consistency.Linearizable
	// In cluster mode a call does not depend on those of other slots, although the group has refused it along with them.
	first := &r.calls[r.next]
	onlySlot := r.client.Options.Clustered && r.receiver != nil && (first.Failure == errs.SlotMoving || first.Failure == errs.KeysHeld)
	for i := r.next; i < len(r.calls); i++ {
		call := &r.calls[i]
		refused := call.state == retrying && call.Failure != ""
		affected := (call.group == group && (!onlySlot || call.slot == first.slot)) || r.receiver == nil
		if !refused || !affected {
			continue
		}
		if call.mayTravel() && !needsLeader {
			call.traits |= stays
		} else {
			call.fail(call.Failure)
		}
	}
}

// refuseRest marks all calls that have no result as Refused.
func (r *Request) refuseRest() {
	for i := r.next; i < len(r.calls); i++ {
		if call := &r.calls[i]; call.state != answered {
			call.endAsRefused()
		}
	}
}

// restartAfterWait restarts the time limit of a blocking command that was refused after a long wait.
func (r *Request) restartAfterWait(call *Call, waited time.Duration) {
	if call.isBlocking() && waited > r.client.node.Settings.RequestTimeout()/2 {
		r.retries.restart()
	}
}
