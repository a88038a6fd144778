package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/claims"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// Survey lists the remaining members of a cluster, and how much data each one has. An operator uses it to choose the node from which to
// create a new cluster with Options.ForceNewCluster.
type Survey struct {
	ClusterID string
	// Members begins with this node.
	Members []Survivor
	// Reached is the highest index that this node is known to have had. If it is above Members[0].Last, the node has lost entries.
	Reached uint64
}

// Survivor is a member in a Survey.
type Survivor struct {
	Member
	// Intact says that the node answers, and has lost nothing as far as it knows. Otherwise Problem says what is wrong. Undecided says that
	// the node is running, but how much data it has is unknown. For a node of an older version, both are true.
	Intact, Undecided bool
	Problem           string
	// LastTerm and Last are the term and the index of the last entry that can be read. They are 0 if they are not known. Of two nodes, the
	// one with the higher LastTerm has more data. If the terms are equal, the higher Last decides.
	LastTerm, Last uint64

	members []datadir.Member // as the node knows them
}

// HasMajority reports whether a majority of the voters is intact, so that the cluster can go on.
func (s *Survey) HasMajority() bool {
	voters, intact := 0, 0
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
		if m.Voter && m.Intact {
			intact++
		}
	}
	return intact > voters/2
}

// Compare returns a positive number if s has more data than other, and a negative number if it has less.
func (s *Survivor) Compare(other *Survivor) int {
	return cmp.Or(cmp.Compare(s.LastTerm, other.LastTerm), cmp.Compare(s.Last, other.Last))
}

// errNoCluster completes a message that begins with "directory PATH".
var errNoCluster = errors.New("does not belong to a cluster: choose the right --dir")

// TakeSurvey finds out how much data the node in Options.Dir has, and asks the other members the same. If they have moved, Options.Join has
// to name a running member. The node itself must be stopped. Its data is not changed.
func TakeSurvey(ctx context.Context, o Options) (*Survey, error) {
	exists, err := fileutil.Exists(o.Dir)
	if err != nil || !exists { // newNode would create it
		return nil, errors.Join(err, fmt.Errorf("directory %s %w", o.Dir, errNoCluster))
	}
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	defer func() { _ = n.stop() }() // nothing was started that could fail
	id := n.dir.Identity()
	if id.ClusterID == "" {
		return nil, fmt.Errorf("directory %s %w", n.dir.Path(), errNoCluster)
	}
	if err := n.refuseDiverged(); err != nil { // the recovery would fail too
		return nil, err
	}
	if err := n.bind(); err != nil {
		return nil, err
	}
	own := &Survivor{ID: n.id, Addr: n.addr}
	reached, err := n.surveyOwn(id, own)
	if err != nil {
		return nil, err
	}
	found := map[string]*Survivor{n.id: own}
	n.surveyContact(ctx, found)
	n.surveyOthers(ctx, found)
	survey := newSurvey(id.ClusterID, own, found)
	survey.Reached = reached
	return survey, nil
}

// newSurvey selects the members among the nodes that were found. self is this node.
func newSurvey(clusterID string, self *Survivor, found map[string]*Survivor) *Survey {
	best := self
	for _, other := range found {
		if other.Compare(best) > 0 {
			best = other
		}
	}
	// Only the node with the most data knows the newest members.
	s := &Survey{ClusterID: clusterID, Members: []Survivor{*self}}
	for _, m := range best.members {
		if m.ID == self.ID {
			s.Members[0].Voter = m.Voter
			continue
		}
		other := *found[m.ID]
		other.Voter = m.Voter
		s.Members = append(s.Members, other)
	}
	// A node of an older version may have more data than best, so it may be a member that best does not know.
	for id, other := range found {
		if other.Intact && other.Undecided && !slices.ContainsFunc(s.Members, func(m Survivor) bool { return m.ID == id }) {
			s.Members = append(s.Members, *other)
		}
	}
	return s
}

// surveyContact surveys the member that Options.Join finds, and adds it to the map. That member knows the new addresses of the members that
// have moved.
func (n *Node) surveyContact(ctx context.Context, found map[string]*Survivor) {
	if n.joiner.Find == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, claims.SearchTimeout)
	defer cancel()
	addr, err := n.joiner.Find(ctx)
	if err != nil {
		return
	}
	if id, err := n.link.Identify(ctx, addr); err == nil {
		found[id] = &Survivor{ID: id, Addr: addr}
		n.survey(ctx, found[id])
	}
}

// surveyOthers surveys the members listed by the nodes already found, and adds them to the map. It repeats that until no new members turn
// up.
func (n *Node) surveyOthers(ctx context.Context, found map[string]*Survivor) {
	tried := map[datadir.Member]bool{}
	for {
		var requests sync.WaitGroup
		var asked []*Survivor
		for _, from := range found {
			for _, m := range from.members {
				m.Voter = false // does not matter here
				known := found[m.ID]
				hasAnswered := known != nil && known.Intact
				if tried[m] || hasAnswered || m.ID == n.id {
					continue
				}
				tried[m] = true
				s := &Survivor{ID: m.ID, Addr: m.Addr}
				asked = append(asked, s)
				requests.Go(panics.Guard(n.fatal, func() { n.survey(ctx, s) }))
			}
		}
		requests.Wait()
		if len(asked) == 0 {
			return
		}
		for _, s := range asked {
			known := found[s.ID]
			wasRunning := known != nil && (known.Intact || known.Undecided)
			if s.Intact || !wasRunning {
				found[s.ID] = s
			}
		}
	}
}

// surveyOwn finds out how much data this node has. It returns Survey.Reached.
func (n *Node) surveyOwn(id datadir.Identity, s *Survivor) (reached uint64, err error) {
	from := n.dir.Stores()
	if id.Loss != nil {
		s.Problem = id.Loss.What
		moved, err := fileutil.Exists(n.dir.KeptPath(id.Loss))
		if err != nil {
			return 0, err
		}
		if moved {
			from = n.dir.KeptPath(id.Loss)
		}
	} else {
		damage, err := storage.FindDamage(from, n.storageOptions())
		if err != nil {
			return 0, err
		}
		if damage != nil {
			s.Problem = damage.Error()
		}
	}
	s.Intact = s.Problem == ""
	err = n.examine(from, func(_ string, salvaged *storage.Salvaged) error {
		s.LastTerm = salvaged.Term
		s.Last = salvaged.Last
		reached = salvaged.Reached
		s.members = newestMembers(from, salvaged)
		if s.Intact {
			reached = salvaged.Last // any further entries were never committed, and a received snapshot has replaced them
		} else {
			s.members = mergeMembers(id.Members, s.members) // the entries that added members may be among the lost ones
		}
		return nil
	})
	return reached, err
}

// mergeMembers returns all preferred members, followed by the extra members whose IDs are not among them.
func mergeMembers(preferred, extra []datadir.Member) []datadir.Member {
	all := slices.Clone(preferred)
	for _, m := range extra {
		if !slices.ContainsFunc(preferred, func(known datadir.Member) bool { return known.ID == m.ID }) {
			all = append(all, m)
		}
	}
	return all
}

// newestMembers returns the members from the last membership entry in the log, or from the newest snapshot if there is no such entry.
func newestMembers(dir string, salvaged *storage.Salvaged) []datadir.Member {
	first, _ := salvaged.FirstIndex()
	last, _ := salvaged.LastIndex() // neither returns errors
	for i := last; i >= first && i > 0; i-- {
		var e raft.Log
		if err := salvaged.GetLog(i, &e); err == nil && e.Type == raft.LogConfiguration {
			return datadir.Members(raft.DecodeConfiguration(e.Data).Servers)
		}
	}
	return datadir.Members(snapshots.Members(dir))
}

// mayBeIntact reports whether a request's error means that the other node is running and may have all its data. That is the case if it
// rejects this node, is still starting, or hangs.
func mayBeIntact(err error) bool {
	var callErr *link.Error
	var netErr *net.OpError
	switch {
	case errors.As(err, &netErr) && netErr.Op == "dial", errors.Is(err, link.ErrCluster), errors.Is(err, link.ErrWrongNode):
		return false
	default:
		return errors.As(err, &callErr) // any other error is the answer of a node that has lost something
	}
}

// survey asks another member how much data it has.
func (n *Node) survey(ctx context.Context, s *Survivor) {
	ctx, cancel := context.WithTimeout(ctx, claims.SearchTimeout)
	defer cancel()
	response, err := n.joiner.Send(ctx, link.To(s.ID, s.Addr), n.joiner.NewRequest(join.KindCheck, 0))
	if err != nil {
		s.Problem = err.Error()
		s.Undecided = mayBeIntact(err)
		if s.Undecided && n.isEmptyAt(ctx, s.Addr) {
			s.Problem = "runs with an empty directory"
			s.Undecided = false
		}
		return
	}
	s.Intact, s.members = true, response.Members
	if response.LastIndex == nil {
		s.Problem = "runs an older version, which does not say how much it has"
		s.Undecided = true
		return
	}
	s.LastTerm, s.Last = response.LastTerm, *response.LastIndex
}

// isEmptyAt reports whether the node at an address says that it belongs to no cluster.
func (n *Node) isEmptyAt(ctx context.Context, addr string) bool {
	report, err := n.askReport(ctx, addr)
	return err == nil && !report.Member
}
