package skipping

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// skipRetryInterval is how long a node waits before it compares the lists again.
const skipRetryInterval = 100 * time.Millisecond

// Machine is the subset of the state machine that a Skipper reads; see cluster.Machine.
type Machine interface {
	Applied() (index, term uint64)
	Skipped() []string
}

// Skipper decides which entries are skipped. The applier asks it before each entry.
type Skipper struct {
	Self            protocol.Self
	Tasks           *tasks.Set
	State           *raftstate.State
	Members         *roster.Members
	Peers           *roster.Peers
	Progress        *raftstate.Progress
	Dir             *datadir.Dir
	Joiner          *join.Client
	Call            protocol.CallFunc
	Log             *slog.Logger
	ElectionTimeout time.Duration

	Machine Machine
	// DiscardState stops the node, and makes its next start fetch the leader's state.
	DiscardState func(why string)
	// Standalone says that this node's list alone decides, because there are no other nodes; see cluster/salvage.go.
	Standalone bool

	comparedTerm atomic.Uint64 // the term of the last comparison, or 0 to force a new comparison
	awaitsVoters atomic.Bool   // a decision depends on voters that have not answered
	anyListed    atomic.Bool   // skipped or undecided is not empty
	warned       sync.Once     // limits the warning about an undecided entry to one line

	mu waitlock.Mutex // held during a comparison; guards its result:
	// The names of entries that have not been reached: those that are to be skipped, and those that are not decided yet.
	skipped, undecided []string
}

// Advice is logged when an entry could not be applied.
const Advice = "if this entry stops every node, and again after a start, the cluster can go on without it: start all nodes with " +
	"--skip-entry and the name of the entry, as it stands here"

// EntriesOf returns the names in Options.SkipEntries that belong to a group, without the group's prefix. It returns an error if a name of
// any group is malformed.
func EntriesOf(group int, all []string) (names []string, err error) {
	for _, name := range all {
		entryGroup := 0
		if before, rest, found := strings.Cut(name, "/"); found {
			entryGroup, err = strconv.Atoi(before)
			if err != nil || entryGroup < 0 {
				return nil, fmt.Errorf("%q does not name an entry: want the number of a group in front of the slash", name)
			}
			name = rest
		}
		if _, err := entry.ParseName(name); err != nil {
			return nil, err
		}
		if entryGroup == group {
			names = append(names, name)
		}
	}
	return names, nil
}

// List returns this node's list of entries to skip. A caller that needs the applied index as well must read the index first. Otherwise an
// entry that is skipped in between would seem to have been applied.
func (s *Skipper) List() []string {
	applied := s.Progress.Index()
	list := slices.Clone(s.Machine.Skipped())
	for _, name := range s.Dir.Identity().SkipEntries {
		if index, _ := entry.ParseName(name); index > applied && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// ShouldSkip reports whether to skip an entry. The caller has verified its checksum. ShouldSkip waits for the decision, and returns an
// error if the group stops first.
func (s *Skipper) ShouldSkip(l *raft.Log) (bool, error) {
	if s.Standalone {
		return slices.Contains(s.List(), entry.Name(l.Index, l.Data)), nil
	}
	for {
		if err := s.compare(); err != nil {
			return false, err
		}
		if !s.anyListed.Load() {
			return false, nil
		}
		name := entry.Name(l.Index, l.Data)
		if skip, decided := s.decision(name); decided {
			return skip, nil
		}
		s.warned.Do(func() {
			s.Log.Warn("some nodes were told to skip an entry, and too few to be a majority: this node waits in front of it. "+
				"Start the others with the same --skip-entry", "entry", s.Qualified(name))
		})
		if err := s.wait(); err != nil {
			return false, err
		}
		s.comparedTerm.Store(0)
	}
}

// decision returns the result of the last comparison for an entry.
func (s *Skipper) decision(name string) (skip, decided bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.skipped, name), !slices.Contains(s.undecided, name)
}

// wait waits for skipRetryInterval. It returns an error if the group stops.
func (s *Skipper) wait() error {
	select {
	case <-time.After(skipRetryInterval):
		return nil
	case <-s.Tasks.Done():
		return proposal.ErrStopping
	}
}

// compare compares the lists of the voters, unless that was done in this term. It waits for a majority.
func (s *Skipper) compare() error {
	if !s.State.AwaitRaft(s.Tasks.Context()) {
		return proposal.ErrStopping
	}
	if s.comparedTerm.Load() == s.State.Raft().CurrentTerm() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		term := s.State.Raft().CurrentTerm()
		if s.comparedTerm.Load() == term {
			return nil
		}
		lists := s.fullestLists()
		if lists.hasMajority() {
			if err := s.decide(lists); err != nil {
				return err
			}
			s.comparedTerm.Store(term)
			return nil
		}
		if err := s.wait(); err != nil {
			return err
		}
	}
}

// decide determines for every entry in the lists whether to skip it. It returns an error if this node has treated an entry differently from
// a majority. The caller holds mu.
func (s *Skipper) decide(lists skipLists) error {
	names := map[string]bool{}
	for _, l := range lists.Answers {
		for _, name := range l.Names {
			names[name] = true
		}
	}
	s.skipped, s.undecided = nil, nil
	s.awaitsVoters.Store(false)
	appliedHere, _ := s.Machine.Applied() // read before Skipped, for the same reason as in List
	skippedByMachine := s.Machine.Skipped()
	majority := lists.Voters/2 + 1
	for name := range names {
		index, err := entry.ParseName(name)
		if err != nil {
			continue // from a newer version
		}
		listed, applied := 0, 0
		for _, l := range lists.Answers {
			if slices.Contains(l.Names, name) {
				listed++
			} else if l.Applied >= index {
				applied++
			}
		}
		skip := listed >= majority
		undecided := !skip && listed+lists.missing() >= majority
		if undecided {
			s.awaitsVoters.Store(true)
		}
		skippedHere := slices.Contains(skippedByMachine, name)
		wronglyApplied := skip && !skippedHere
		wronglySkipped := applied >= majority && skippedHere
		switch {
		case index <= appliedHere && (wronglyApplied || wronglySkipped):
			return s.diverged(name)
		case index <= appliedHere: // already handled, and in the same way as the majority
		case skip:
			s.skipped = append(s.skipped, name)
		case undecided:
			s.undecided = append(s.undecided, name)
		}
	}
	s.anyListed.Store(len(s.skipped)+len(s.undecided) > 0)
	return nil
}

// diverged stops this node, because its state differs from the other nodes'.
func (s *Skipper) diverged(name string) error {
	what := "this node and a majority of the others have treated entry " + name + " differently: the state here is of no use"
	s.DiscardState(what)
	return proposal.ErrStopping
}

// Recheck starts a new comparison if the result may have changed. Housekeeping calls it every second.
func (s *Skipper) Recheck() {
	if (s.awaitsVoters.Load() || s.othersListMore()) && s.mu.TryLock() { // TryLock only checks that no comparison is under way
		s.mu.Unlock()
		s.comparedTerm.Store(0)
		s.Tasks.Spawn(func() { _ = s.compare() }) // an error means that the group stops, or that compare has stopped the node
	}
}

// othersListMore reports whether a member's last status lists an entry that this node does not list. That may happen within a
// term, when members are started again with --skip-entry.
func (s *Skipper) othersListMore() bool {
	ownList := s.List()
	for _, member := range s.Members.All() {
		last, _ := s.Peers.Last(string(member.ID))
		for _, name := range last.Skipped {
			if !slices.Contains(ownList, name) {
				return true
			}
		}
	}
	return false
}

// Qualified returns the name of an entry in the form that Options.SkipEntries takes.
func (s *Skipper) Qualified(name string) string {
	if s.Self.Group == 0 {
		return name
	}
	return strconv.Itoa(s.Self.Group) + "/" + name
}

// IsWaitingForVoters reports whether the decision about an entry depends on voters that have not answered.
func (s *Skipper) IsWaitingForVoters() bool { return s.awaitsVoters.Load() }
