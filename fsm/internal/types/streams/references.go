package streams

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// A refPolicy says what happens when an entry that consumer groups still refer to is removed. A group refers to an entry if the entry is
// pending in the group, or if the group has not read it yet.
type refPolicy uint8

const (
	noPolicy   refPolicy = iota // none was given, which has the effect of keepRefs
	keepRefs                    // KEEPREF: the entry stays pending
	deleteRefs                  // DELREF: the entry is also removed from the pending entries of all groups
	onlyAcked                   // ACKED: the entry is removed only if no group refers to it
)

// parse sets the policy that arg names, and reports whether it did. It does nothing if a policy has already been given.
func (p *refPolicy) parse(arg []byte) bool {
	switch {
	case *p != noPolicy:
		return false
	case command.IsWord(arg, "KEEPREF"):
		*p = keepRefs
	case command.IsWord(arg, "DELREF"):
		*p = deleteRefs
	case command.IsWord(arg, "ACKED"):
		*p = onlyAcked
	}
	return *p != noPolicy
}

func (p refPolicy) looksAtGroups() bool { return p == deleteRefs || p == onlyAcked }

// references applies a refPolicy to the entries of one stream, during one command.
type references struct {
	policy refPolicy
	groups []*stream.Group // the groups that have pending entries, if the policy looks at them
	last   stream.ID       // the policy keeps all entries after this ID
}

// referencesOf returns the references of a stream. A group that the command changes itself must already be writable.
func referencesOf(ctx *call.Context, s *stream.Stream, policy refPolicy) references {
	r := references{policy: policy, last: stream.MaxID()}
	if policy.looksAtGroups() {
		r.collect(ctx, s)
	}
	return r
}

func (r *references) collect(ctx *call.Context, s *stream.Stream) {
	ctx.Spend(int64(s.Groups()) * call.WorkVisit)
	s.EachGroup(func(g *stream.Group) {
		if g.PendingCount() > 0 {
			r.groups = append(r.groups, g)
		}
		if r.policy == onlyAcked && g.LastID.Compare(r.last) < 0 {
			r.last = g.LastID
		}
	})
}

// spend counts the work of calling release for an entry. It reports whether the policy keeps the entry because it is pending in some group.
func (r *references) spend(ctx *call.Context, id stream.ID) (kept bool) {
	ctx.Spend(2 * call.WorkFind * int64(len(r.groups)))
	for _, g := range r.groups {
		if p, pending := g.PendingEntry(id); pending {
			ctx.Spend(call.WorkStore + ctx.WorkToFind(len(g.Name())+len(p.Consumer())))
			kept = r.policy == onlyAcked
		}
	}
	return kept
}

// release reports whether an entry of the writable stream s may be removed, and acknowledges it in all groups if the policy says so.
func (r *references) release(ctx *call.Context, s *stream.Stream, id stream.ID) bool {
	if id.Compare(r.last) > 0 {
		return false
	}
	for i, g := range r.groups {
		if _, pending := g.PendingEntry(id); !pending {
			continue
		}
		if r.policy == onlyAcked {
			return false
		}
		name := []byte(g.Name())
		r.groups[i] = s.WritableGroup(ctx.DB.Memory(), name)
		acknowledge(ctx, r.groups[i], name, id)
	}
	return true
}

// acknowledge removes a pending entry from a writable group of the command's key, and tells the replicas. It reports whether the entry
// was pending.
func acknowledge(ctx *call.Context, g *stream.Group, name []byte, id stream.ID) bool {
	found := g.Ack(ctx.DB.Memory(), id)
	if found && ctx.State.Sends() {
		ctx.Send("XACK", ctx.Args[1], name, stream.AppendID(nil, id))
	}
	return found
}
