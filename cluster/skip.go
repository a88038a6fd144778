package cluster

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

// This file lets a cluster go on without an entry that cannot be applied.
//
// An entry that makes the Machine panic or hang does so on every node, and again after every start. Operators can start the nodes
// with Options.SkipEntries, which names the entry. All nodes must treat an entry alike, or their states differ. So a majority of
// the voters decides:
//
//  1. Each node has a list of entries to skip: those that it has skipped, and those that it was told to skip and has not reached
//     yet. The latter are kept in node.json, so that a later start need not name them again. The node's status contains the list.
//  2. In each term, before it applies an entry, a node compares the lists of a majority of the voters, itself included. A healthy
//     start does not wait for this: nothing is applied without a leader, and a leader needs a majority as well. A node that gets
//     to know a list with an entry that its own does not have compares again. If too few of the voters in its own log
//     answer, the leader collects the lists for it.
//  3. An entry that a majority lists is skipped, even by a node that was not told to. An entry that cannot get a majority any
//     more is applied, even by a node that was told to skip it. While the decision depends on voters that have not answered, a
//     node waits in front of the entry.
//  4. A node that has already treated an entry differently from a majority discards its state, and fetches the leader's.

// skipRetryInterval is how long a node waits before it compares the lists again.
const skipRetryInterval = 100 * time.Millisecond

// skipMachine is what an entrySkipper reads of the state machine; see cluster.Machine.
type skipMachine interface {
	Applied() (index, term uint64)
	Skipped() []string
}

// entrySkipper decides which entries are skipped. The applier asks it before each entry.
type entrySkipper struct {
	self            protocol.Self
	tasks           *tasks.Set
	state           *raftstate.State
	members         *roster.Members
	peers           *roster.Peers
	progress        *raftstate.Progress
	dir             *datadir.Dir
	joiner          *join.Client
	call            protocol.CallFunc
	log             *slog.Logger
	electionTimeout time.Duration

	machine skipMachine
	// discardState stops the node, and makes its next start fetch the leader's state.
	discardState func(why string)
	// standalone says that this node's list decides alone, because there are no other nodes; see cluster/salvage.go.
	standalone bool

	comparedTerm atomic.Uint64 // the term of the last comparison, or 0 to make another one
	awaitsVoters atomic.Bool   // a decision depends on voters that have not answered
	anyListed    atomic.Bool   // skipped or undecided is not empty
	warned       sync.Once     // about an entry that this node waits for

	mu waitlock.Mutex // held during a comparison; guards its result:
	// The names of entries that have not been reached: those that are to be skipped, and those that are not decided yet.
	skipped, undecided []string
}

// skipAdvice is logged after an entry that could not be applied.
const skipAdvice = "if this entry stops every node, and again after a start, the cluster can go on without it: start all nodes with " +
	"--skip-entry and the name of the entry, as it stands here"

// skipEntriesOf returns the names in Options.SkipEntries that belong to a group, without its number. It returns an error if a name of any
// group is malformed.
func skipEntriesOf(number int, all []string) (names []string, err error) {
	for _, name := range all {
		group := 0
		if before, rest, found := strings.Cut(name, "/"); found {
			group, err = strconv.Atoi(before)
			if err != nil || group < 0 {
				return nil, fmt.Errorf("%q does not name an entry: want the number of a group in front of the slash", name)
			}
			name = rest
		}
		if _, err := entry.ParseName(name); err != nil {
			return nil, err
		}
		if group == number {
			names = append(names, name)
		}
	}
	return names, nil
}

// list returns this node's list of entries to skip. A caller that needs the applied index as well has to read that first:
// otherwise an entry that is skipped in between would seem to have been applied.
func (s *entrySkipper) list() []string {
	applied := s.progress.Index()
	list := slices.Clone(s.machine.Skipped())
	for _, name := range s.dir.Identity().SkipEntries {
		if index, _ := entry.ParseName(name); index > applied && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// shouldSkip reports whether to skip an entry, whose checksum is right. It waits until that is decided, and returns an error if
// the group stops before.
func (s *entrySkipper) shouldSkip(l *raft.Log) (bool, error) {
	if s.standalone {
		return slices.Contains(s.list(), entry.Name(l.Index, l.Data)), nil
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
			s.log.Warn("some nodes were told to skip an entry, and too few to be a majority: this node waits in front of it. "+
				"Start the others with the same --skip-entry", "entry", s.qualified(name))
		})
		if err := s.wait(); err != nil {
			return false, err
		}
		s.comparedTerm.Store(0)
	}
}

// decision returns the result of the last comparison for an entry.
func (s *entrySkipper) decision(name string) (skip, decided bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.skipped, name), !slices.Contains(s.undecided, name)
}

// wait waits for skipRetryInterval. It returns an error if the group stops.
func (s *entrySkipper) wait() error {
	select {
	case <-time.After(skipRetryInterval):
		return nil
	case <-s.tasks.Done():
		return proposal.ErrStopping
	}
}

// compare compares the lists of the voters, unless that was done in this term. It waits for a majority.
func (s *entrySkipper) compare() error {
	if !s.state.AwaitRaft(s.tasks.Context()) {
		return proposal.ErrStopping
	}
	if s.comparedTerm.Load() == s.state.Raft().CurrentTerm() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		term := s.state.Raft().CurrentTerm()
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

// decide decides about every entry in the lists. It returns an error if this node has treated an entry differently from a majority. The
// caller holds mu.
func (s *entrySkipper) decide(lists skipLists) error {
	names := map[string]bool{}
	for _, l := range lists.Answers {
		for _, name := range l.Names {
			names[name] = true
		}
	}
	s.skipped, s.undecided = nil, nil
	s.awaitsVoters.Store(false)
	here, _ := s.machine.Applied() // before the list, as for list
	own := s.machine.Skipped()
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
		skippedHere := slices.Contains(own, name)
		wronglyApplied := skip && !skippedHere
		wronglySkipped := applied >= majority && skippedHere
		switch {
		case index <= here && (wronglyApplied || wronglySkipped):
			return s.diverged(name)
		case index <= here:
		case skip:
			s.skipped = append(s.skipped, name)
		case undecided:
			s.undecided = append(s.undecided, name)
		}
	}
	s.anyListed.Store(len(s.skipped)+len(s.undecided) > 0)
	return nil
}

// diverged ends this node, because its state is not that of the others.
func (s *entrySkipper) diverged(name string) error {
	what := "this node and a majority of the others have treated entry " + name + " differently: the state here is of no use"
	s.discardState(what)
	return proposal.ErrStopping
}

// recheck has the lists compared again if the result may have changed. Housekeeping calls it every second.
func (s *entrySkipper) recheck() {
	if (s.awaitsVoters.Load() || s.othersListMore()) && s.mu.TryLock() { // no comparison is under way
		s.mu.Unlock()
		s.comparedTerm.Store(0)
		s.tasks.Spawn(func() { _ = s.compare() }) // an error means that the group stops, or that compare has ended the node
	}
}

// othersListMore reports whether a member's last status lists an entry that this node does not list. That may happen within a
// term, when members are started again with --skip-entry.
func (s *entrySkipper) othersListMore() bool {
	own := s.list()
	for _, member := range s.members.All() {
		last, _ := s.peers.Last(string(member.ID))
		for _, name := range last.Skipped {
			if !slices.Contains(own, name) {
				return true
			}
		}
	}
	return false
}

// qualified returns the name of an entry in the form that Options.SkipEntries takes.
func (s *entrySkipper) qualified(name string) string {
	if s.self.Group == 0 {
		return name
	}
	return strconv.Itoa(s.self.Group) + "/" + name
}

// isWaitingForVoters reports whether the decision about an entry depends on voters that have not answered.
func (s *entrySkipper) isWaitingForVoters() bool { return s.awaitsVoters.Load() }
