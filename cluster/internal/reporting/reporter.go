package reporting

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
)

// Reporter logs one line for each election and each change of the membership, on every node. It runs on a goroutine of its own, because
// it may have to wait for the name of a node.
type Reporter struct {
	ReporterConfig

	queue chan func() // each function logs one line; Run calls them

	leaders atomic.Uint64 // how many leaders were logged

	// Only Run uses these.
	term   uint64 // of the last leader that was logged
	leader string // its name

	// Once Raft runs, only the applier uses these.
	members    []raft.Server // as of the last entry that was applied
	startIndex uint64        // changes up to this index were made before this node started, and are not logged again
}

// ReporterConfig has what a Reporter needs. All fields are required.
type ReporterConfig struct {
	Self  protocol.Self
	Tasks *tasks.Set
	Names *roster.Names
	Log   *slog.Logger
}

// reporterQueue is how many lines may wait for the reporter. Further ones are dropped, so that Raft never waits.
const reporterQueue = 256

// NewReporter returns a Reporter. It logs nothing until Run is called.
func NewReporter(c ReporterConfig) *Reporter {
	return &Reporter{ReporterConfig: c, queue: make(chan func(), reporterQueue)}
}

// Run logs the queued lines. It returns when the group has stopped and the queue is empty.
func (r *Reporter) Run() {
	for !r.Tasks.Stopping() || len(r.queue) > 0 {
		select {
		case log := <-r.queue:
			log()
		case <-r.Tasks.Done():
		}
	}
}

func (r *Reporter) enqueue(log func()) {
	select {
	case r.queue <- log:
	default:
	}
}

// LeaderSeen is called when this node learns that a node leads in a term. It may be called again for the same term. It does not wait.
func (r *Reporter) LeaderSeen(leader raft.Server, term uint64) {
	if leader.ID == "" {
		return
	}
	r.enqueue(func() {
		if term <= r.term {
			return
		}
		name := r.Names.Await(leader)
		text := fmt.Sprintf("%s is the leader%s in term %d", r.Names.Subject(leader, name), event.Of(r.Self.Group), term)
		if r.leader != "" && r.leader != name {
			text += ", after " + r.leader
		}
		r.term, r.leader = term, name
		r.leaders.Add(1)
		r.Log.Info(text, event.Election.Attr())
	})
}

// MembersApplied logs how the membership at index differs from the previous membership. The applier calls it for each change of the
// membership, and for each snapshot that it restores.
//
// It leaves out what happened before this node joined. Package join logs that this node has joined, and roster.Members.MarkRemoved logs
// that it was removed.
func (r *Reporter) MembersApplied(index uint64, current []raft.Server) {
	before := r.members
	r.members = current
	if _, wasMember := roster.FindServer(before, r.Self.RaftID()); !wasMember || r.IsReplayed(index) {
		return
	}
	for _, s := range before {
		r.Names.ClientAddr(string(s.ID)) // cache the address, because the next entry deletes it for a removed member
		if _, stays := roster.FindServer(current, s.ID); !stays && s.ID != r.Self.RaftID() {
			r.enqueue(func() {
				r.logChange(s, r.formerName(s, current), "was removed from "+event.Subject(r.Self.Group), current)
				r.Names.Forget(string(s.ID))
			})
		}
	}
	for _, s := range current {
		if what := describeChange(r.Self.Group, before, s); what != "" {
			r.enqueue(func() { r.logChange(s, r.Names.Await(s), what, current) })
		}
	}
}

// formerName returns the name of a removed member. If a current member has the same client address, the name includes the ID to tell the
// two apart.
func (r *Reporter) formerName(removed raft.Server, members []raft.Server) string {
	name := r.Names.Of(removed)
	if slices.ContainsFunc(members, func(s raft.Server) bool { return r.Names.Of(s) == name }) {
		return fmt.Sprintf("the earlier node at %s (id %s)", name, removed.ID)
	}
	return name
}

// logChange logs a change to member s. members is the membership after the change.
func (r *Reporter) logChange(s raft.Server, name, change string, members []raft.Server) {
	voters := 0
	for _, m := range members {
		if m.Suffrage == raft.Voter {
			voters++
		}
	}
	r.Log.Info(r.Names.Subject(s, name)+" "+change, event.Membership.Attr(), "members", len(members), "voters", voters)
}

// describeChange says how member s has changed since oldMembers. It returns "" if there is nothing to report.
func describeChange(group int, oldMembers []raft.Server, s raft.Server) string {
	where := ""
	if group != 0 {
		where = " in " + event.Subject(group)
	}
	old, wasMember := roster.FindServer(oldMembers, s.ID)
	isVoter := s.Suffrage == raft.Voter
	switch {
	case !wasMember && isVoter:
		return "has joined " + event.Subject(group) + ", and has been given a vote"
	case !wasMember:
		return "has joined " + event.Subject(group)
	case isVoter && old.Suffrage != raft.Voter:
		return "has been given a vote" + where
	case !isVoter && old.Suffrage == raft.Voter:
		return "has no vote" + where + " any more"
	case s.Address != old.Address && !roster.IsPlaceholder(s):
		return "has the new cluster address " + string(s.Address) + where
	}
	return ""
}

// LeaderChanges returns how many leaders were logged.
func (r *Reporter) LeaderChanges() uint64 { return r.leaders.Load() }

// SetFirstMembers sets the initial membership. It is for a group that does not restore its first snapshot, because the Machine already has
// that state. It must be called before Raft starts.
func (r *Reporter) SetFirstMembers(members []raft.Server) { r.members = members }

// SetStartIndex records the index of the last entry that this node had when it started. It must be called before Raft starts.
func (r *Reporter) SetStartIndex(index uint64) { r.startIndex = index }

// IsReplayed reports whether the entry at index dates from before this node started, and so must not be logged again.
func (r *Reporter) IsReplayed(index uint64) bool { return index <= r.startIndex }
