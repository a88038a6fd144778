package router

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// A crossWait runs a blocking command whose keys are in several groups. Each attempt is a crossing in which the command does not block.
// Between attempts the client waits in a line (lines.go).
type crossWait struct {
	fanOut
	member *member // nil until the first attempt has found nothing
}

func (f fanOut) block(out *output.Buffer) {
	c, call := f.client, f.call
	w := crossWait{fanOut: f}
	call.startTimeout()
	if !call.has(writes) && !w.resolveLatestIDs(out) {
		return
	}
	foundNothing := false
	defer func() {
		if w.member != nil {
			c.router.lines.leave(w.member, foundNothing)
		}
	}()
	for {
		if call.has(writes) && c.mayNotBlock() {
			c.conn.HangUp()
			return
		}
		x := c.newCrossing(call)
		since := w.committedIndexes(x)
		x.run(out)
		if output.ErrorText(out.Buf) == fsm.PopCancelled { // a leader was not sure that this node is running
			out.Reset()
			continue
		}
		foundNothing = call.state != answered && output.IsNull(out.Buf)
		if call.has(writes) && call.Failure.IsUncertain() {
			c.conn.HangUp() // as in blockingWrite
		}
		if !foundNothing || call.timeoutIndex() == 0 {
			return
		}
		out.Reset()
		w.joinLine(x, since)
		if !w.awaitSignal(out) {
			return
		}
	}
}

// committedIndexes returns an index for each group of the command's keys. The next attempt sees at least the changes up to these.
func (w *crossWait) committedIndexes(x *crossing) map[int]uint64 {
	if w.member != nil {
		return nil
	}
	indexes := map[int]uint64{}
	w.call.everySlot(func(slot int) bool {
		group := x.clusterMap.Owner(slot).Number
		if _, noted := indexes[group]; !noted {
			indexes[group] = w.client.router.groups.Committed(group)
		}
		return true
	})
	return indexes
}

func (w *crossWait) joinLine(x *crossing, since map[int]uint64) {
	if w.member != nil {
		return
	}
	r, call := w.client.router, w.call
	name := "" // readers of streams want different entries, so each has a line of its own
	if !readsStreams(call) {
		name = fmt.Sprintf("%q %s %q", w.client.Rights.User, call.Spec.Group, fsm.SourceKeys(call.Spec, call.Args))
	}
	w.member = r.lines.join(r.node.Ctx, name, func(ctx context.Context, ring func()) {
		args := make([][]byte, len(call.Args)) // the line may outlive the call
		for i := range args {
			args[i] = bytes.Clone(call.Args[i])
		}
		o := &lookout{router: r, call: Call{Info: call.Info, Args: args}, rights: w.client.Rights, ring: ring}
		r.node.Go(func() { o.run(ctx, x.clusterMap, since) })
	})
}

// claimPoll is how often an XREADGROUP with CLAIM is tried again. Entries become claimable without any change of their stream.
const claimPoll = 100 * time.Millisecond

// awaitSignal reports whether the command should be tried again. If not, it writes the reply.
func (w *crossWait) awaitSignal(out *output.Buffer) (retries bool) {
	c, call := w.client, w.call
	left := call.timeLeft()
	polls := left > claimPoll && readsStreams(call) && streamOption(call.Args, "CLAIM") > 0
	if polls {
		left = claimPoll
	}
	c.pushes.held = false
	c.AppendPushes()
	began := time.Now()
	why := c.Wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, left, w.member.signal, nil)
	c.pushes.held = true
	switch {
	case why == groups.EndDone, why == groups.EndTimeout && polls && time.Since(began) >= claimPoll:
		c.router.lines.beginAttempt(w.member)
		return true
	case why == groups.EndError:
		out.Error(errs.Unblocked)
	default:
		out.NullArray()
	}
	return false
}

// resolveLatestIDs replaces each "$" of an XREAD with the ID of its stream's last entry, so that no entry is missed between two attempts.
// It returns false if it has written the command's reply instead, or has let it fail.
func (w *crossWait) resolveLatestIDs(out *output.Buffer) (ok bool) {
	c, call := w.client, w.call
	keys := fsm.SourceKeys(call.Spec, call.Args)
	firstID := len(call.Args) - len(keys)
	var latest [][]byte
	for i, id := range call.Args[firstID:] {
		if string(id) == "$" {
			latest = append(latest, keys[i])
		}
	}
	if len(latest) == 0 || call.Spec.SlotOf(call.Args) == command.NoSlot {
		return true
	}
	args := slices.Concat([][]byte{call.Args[0], []byte("STREAMS")}, latest, slices.Repeat([][]byte{[]byte("+")}, len(latest)))
	read := c.do(rules{}, Call{Info: call.Info, Args: args, slot: unknownSlot})
	if read.Failure != "" {
		call.fail(read.Failure)
		return false
	}
	if output.ErrorText(read.Reply) != "" {
		read.writeTo(out)
		return false
	}
	lastIDs := coordinator.FirstIDs(read.Reply)
	call.Args = slices.Clone(call.Args)
	for i, id := range call.Args[firstID:] {
		if string(id) == "$" {
			call.Args[firstID+i] = []byte(cmp.Or(lastIDs[string(keys[i])], "0"))
		}
	}
	return true
}

// pops reports whether the crossing is an attempt of a blocking command that takes something from a key.
func (x *crossing) pops() bool {
	return x.call.kind == taskKind && x.call.has(writes) && x.call.timeoutIndex() != 0
}

// recoverPops asks the groups for the replies that have not arrived, and puts them into results. It waits as long as the parts are pending
// and the client is there. If it gives up, it cancels the transaction.
func (x *crossing) recoverPops(head *fsm.PartHead, results []*Call) {
	c := x.client
	isUncertain := func(r *Call) bool { return r.Failure.IsUncertain() && !r.Overflowed() }
	hasNoEffect := func(r *Call) bool { return r.Refused || (r.Failure != "" && !r.Failure.IsUncertain()) }
	giveUpAt := time.Now().Add(c.node.Settings.RequestTimeout())
	for slices.ContainsFunc(results, isUncertain) && !slices.ContainsFunc(results, hasNoEffect) {
		if !c.awaitsOutcome(giveUpAt) || c.conn.HasLeft() {
			c.router.groups.CancelPop(head.ID, head.Groups)
			return
		}
		c.pauseInquiries()
		for _, r := range results {
			if !isUncertain(r) {
				continue
			}
			r.state = lost
			if c.inquire([]*Call{r}) == outcomesPending {
				giveUpAt = time.Now().Add(c.node.Settings.RequestTimeout())
			}
			c.concludeLost(r)
		}
	}
}
