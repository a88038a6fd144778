package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/enrollment"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// fleet is a set of nodes with the same options, and the name under which they find each other.
type fleet struct {
	*testCluster
	timeout time.Duration // Discovery.ReplaceTimeout

	mu   sync.Mutex
	name map[string]string // the address of each node that the name shows, by directory
}

func newFleet(t *simtest.T, timeout time.Duration) *fleet {
	f := &fleet{testCluster: &testCluster{t: t}, timeout: timeout, name: map[string]string{}}
	t.Cleanup(f.close)
	return f
}

// starting is a node whose Open may not have returned.
type starting struct {
	*testNode
	rounds atomic.Int64 // how often it has resolved the name
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

// launch starts a node in the background. tune may be nil.
func (f *fleet) launch(tune func(*Options)) *starting {
	ctx, cancel := context.WithCancel(context.Background())
	s := &starting{testNode: &testNode{t: f.t, machine: newTestMachine(), fatal: &errorList{}}, cancel: cancel, done: make(chan struct{})}
	o := testOptions(f.t)
	o.Machine, o.ClientAddr = s.machine, "client:6379"
	o.Fatal = func(err error) {
		s.fatal.mu.Lock()
		defer s.fatal.mu.Unlock()
		s.fatal.errs = append(s.fatal.errs, err)
	}
	o.Discovery = &Discovery{Expect: 3, ReplaceTimeout: f.timeout, Addresses: func(context.Context) (addrs []string, err error) {
		s.rounds.Add(1)
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, addr := range f.name {
			addrs = append(addrs, addr)
		}
		return addrs, nil
	}}
	if tune != nil {
		tune(&o)
	}
	bound := make(chan struct{})
	o.OnBound = func(addr string) { f.list(o.Dir, addr); close(bound) }
	s.options = o
	go func() {
		defer close(s.done)
		s.Node, s.err = Open(ctx, o)
	}()
	f.t.Cleanup(func() {
		cancel()
		<-s.done
		if s.err == nil && !slices.Contains(f.nodes, s.testNode) {
			s.kill()
		}
	})
	select {
	case <-bound:
	case <-s.done:
	}
	return s
}

// list changes the address that the name shows for a directory. An empty one removes it.
func (f *fleet) list(dir, addr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.name[dir] = addr
	if addr == "" {
		delete(f.name, dir)
	}
}

// opened waits until Open has returned, and adds the node to the cluster.
func (f *fleet) opened(s *starting) *testNode {
	f.t.Helper()
	select {
	case <-s.done:
	case <-time.After(testWait):
		f.t.Fatalf("timed out waiting for a node to found or join%s", f.describe())
	}
	if s.err != nil {
		f.t.Fatal(s.err)
	}
	f.nodes = append(f.nodes, s.testNode)
	return s.testNode
}

// form waits until the nodes are voters of one complete cluster.
func (f *fleet) form(nodes ...*starting) {
	f.t.Helper()
	for _, s := range nodes {
		f.opened(s)
	}
	for _, s := range nodes {
		if err := s.AwaitVoters(testContext(f.t)); err != nil {
			f.t.Fatal(err)
		}
		if s.ClusterID() != f.nodes[0].ClusterID() {
			f.t.Fatal("there are two clusters")
		}
	}
}

// end kills a node, and removes it from the name.
func (f *fleet) end(n *testNode) {
	n.kill()
	f.list(n.options.Dir, "")
}

// stayOutside fails the test if one of the nodes founds or joins in more rounds than a founding takes.
func (f *fleet) stayOutside(nodes ...*starting) {
	f.t.Helper()
	until := nodes[0].rounds.Load() + 8
	redistest.Eventually(f.t, "some rounds", func() bool {
		for _, s := range nodes {
			select {
			case <-s.done:
				f.t.Fatalf("a node has not waited; its error is %v", s.err)
			default:
			}
		}
		return nodes[0].rounds.Load() >= until
	})
}

// awaitMembers waits until exactly these nodes are members, all of them voters at their addresses, and have the item.
func (f *fleet) awaitMembers(item string, nodes ...*testNode) {
	f.t.Helper()
	redistest.Eventually(f.t, fmt.Sprintf("%d members with %q", len(nodes), item), func() bool {
		members := nodes[0].groups()[0].members.All()
		return len(members) == len(nodes) && !slices.ContainsFunc(nodes, func(n *testNode) bool {
			m, _ := nodes[0].groups()[0].members.Find(n.id)
			return string(m.Address) != n.Addr() || !n.Status(0).Voter || n.machine.get(item) != "yes"
		})
	})
}

// acknowledge writes an item, also if there are elections.
func (f *fleet) acknowledge(item string) {
	f.t.Helper()
	redistest.Eventually(f.t, "a write", func() bool {
		_, err := f.leader().Propose(testContext(f.t), 0, [][]byte{[]byte(item + "=yes")}, nil)
		return err == nil
	})
}

func withDir(n *testNode) func(*Options) { return func(o *Options) { o.Dir = n.options.Dir } }

// TestDiscoveryFounding: nodes do not found while an address is silent. The founder crashes before anybody has joined, and the others do not found
// with a fourth node meanwhile.
func TestDiscoveryFounding(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Minute)
		crashed := make(chan string, 3)
		crash := func(o *Options) {
			dir := o.Dir
			o.onRecoveryStep = func(step string) error {
				if step != "founded" {
					return nil
				}
				f.list(dir, "")
				crashed <- dir
				return errors.New("a crash")
			}
		}
		f.list("a node that is slow", "127.0.0.1:1")
		nodes := []*starting{f.launch(crash), f.launch(crash), f.launch(crash)}
		f.stayOutside(nodes...)
		f.list("a node that is slow", "")
		var founder string
		select {
		case founder = <-crashed:
		case <-time.After(testWait):
			t.Fatal("no node has founded")
		}
		i := slices.IndexFunc(nodes, func(s *starting) bool { return s.options.Dir == founder })
		<-nodes[i].done
		nodes = append(slices.Delete(nodes, i, i+1), f.launch(nil))
		f.stayOutside(nodes...)
		f.form(append(nodes, f.launch(func(o *Options) { o.Dir = founder }))...)
		f.acknowledge("first")
		f.awaitMembers("first", f.nodes...)
	})
}

// TestDiscoveryEmptyNodesBesideData: empty nodes that have met a member without a leader never found, also when it is gone. They join when the
// cluster has a leader again.
func TestDiscoveryEmptyNodesBesideData(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		f := newFleet(t, time.Minute)
		f.form(f.launch(nil), f.launch(nil), f.launch(nil))
		f.acknowledge("kept")
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		f.awaitMembers("kept", a, b, c)
		f.end(a)
		f.end(b)
		redistest.Eventually(t, "no leader", func() bool { return c.Status(0).LeaderID == "" })
		empty := []*starting{f.launch(nil), f.launch(nil), f.launch(nil)}
		f.stayOutside(empty...)
		f.end(c)
		f.stayOutside(empty...)
		f.form(append(empty, f.launch(withDir(a)), f.launch(withDir(b)), f.launch(withDir(c)))...) // all three have new addresses
		f.awaitMembers("kept", f.nodes[3:]...)
	})
}

// TestDiscoveryReplacing: a new node takes the address of a dead voter, which is removed before the new one gets its vote. When the removed
// node comes back, it joins anew. When it stops again, the cluster shrinks to three.
func TestDiscoveryReplacing(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		f := newFleet(t, time.Second)
		f.form(f.launch(nil), f.launch(nil), f.launch(nil))
		f.acknowledge("kept")
		old, rest := f.leader(), f.followers()
		f.end(old)
		fresh := f.opened(f.launch(func(o *Options) { o.Listen = old.Addr() }))
		redistest.Eventually(t, "the vote of the new node", func() bool {
			members := fresh.Members(0)
			isVoter := slices.Contains(members, Member{ID: fresh.id, Addr: fresh.Addr(), Voter: true})
			if isVoter && slices.ContainsFunc(members, func(m Member) bool { return m.ID == old.id }) {
				t.Fatalf("the new node has its vote beside the dead one: %v", members)
			}
			return isVoter
		})
		f.awaitMembers("kept", fresh, rest[0], rest[1])

		back := f.opened(f.launch(withDir(old)))
		redistest.Eventually(t, "the removed node to end", func() bool { return len(back.fatalErrors()) > 0 })
		if err := back.fatalErrors()[0]; !errors.Is(err, errRemoved) {
			t.Fatal(err)
		}
		f.end(back)
		again := f.opened(f.launch(withDir(old)))
		if again.id == old.id {
			t.Error("the node has its old id")
		}
		f.awaitMembers("kept", fresh, rest[0], rest[1], again)
		f.end(again)
		f.awaitMembers("kept", fresh, rest[0], rest[1])
	})
}

// TestDiscoveryScalingUpDuringRestart: a new node gets the address of a voter that restarts. It waits for its vote, and the voter stays.
func TestDiscoveryScalingUpDuringRestart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		f := newFleet(t, time.Hour)
		f.form(f.launch(nil), f.launch(nil), f.launch(nil))
		f.acknowledge("kept")
		slow := f.followers()[0]
		rest := slices.DeleteFunc(slices.Clone(f.nodes), func(n *testNode) bool { return n == slow })
		f.awaitMembers("kept", f.nodes...)
		f.end(slow)
		fresh := f.opened(f.launch(func(o *Options) { o.Listen = slow.Addr() }))
		redistest.Eventually(t, "the new node to ask for its vote", func() bool {
			for _, m := range f.leader().groups()[0].replacer.Assess() {
				if m.Candidate {
					return true
				}
			}
			return false
		})
		ctx, cancel := context.WithTimeout(context.Background(), 3*enrollment.RegistrationInterval)
		defer cancel()
		if fresh.AwaitVoters(ctx) == nil {
			t.Fatal("the new node has its vote while a voter is silent")
		}
		response, err := fresh.joiner.Send(testContext(t), f.leader().Addr(), fresh.joiner.NewRequest(join.KindRemoved, 0))
		if err == nil && response.Removed {
			t.Error("the leader says that a member was removed")
		}
		back := f.opened(f.launch(withDir(slow)))
		f.awaitMembers("kept", rest[0], rest[1], fresh, back)
		if back.id != slow.id {
			t.Error("the voter has a new id")
		}
	})
}

// TestDiscoveryEmptyNodeWithOldID: a node with an empty directory, and the id and the address of a voter, is that voter again at once.
func TestDiscoveryEmptyNodeWithOldID(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Hour)
		f.form(f.launch(nil), f.launch(nil), f.launch(nil))
		f.acknowledge("kept")
		old, rest := f.leader(), f.followers()
		f.end(old)
		again := f.launch(func(o *Options) { o.NodeID, o.Listen = old.id, old.Addr() })
		f.form(again)
		f.awaitMembers("kept", rest[0], rest[1], again.testNode)
	})
}

// TestDiscoveryOfOlderVersion: a node joins a cluster whose members do not know protocol.CallReport.
func TestDiscoveryOfOlderVersion(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Minute)
		old := f.add(func(o *Options) { o.newestCall = protocol.CallRequest })
		f.list("old", old.Addr())
		f.acknowledge("kept")
		f.form(f.launch(nil), f.launch(nil))
		f.awaitMembers("kept", f.nodes...)
	})
}

// TestDiscoveryReplacedClusterStaysDown: one node has become a new cluster. The other two start at the same time, and see each other. They must not
// go on as the old cluster.
func TestDiscoveryReplacedClusterStaysDown(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Minute)
		f.form(f.launch(nil), f.launch(nil), f.launch(nil))
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		for _, n := range f.nodes {
			f.awaitMembersSaved(n)
		}
		for _, n := range f.nodes {
			f.end(n)
		}
		f.opened(f.launch(func(o *Options) { o.Dir, o.ForceNewCluster = a.options.Dir, a.ClusterID() }))
		goOn := make(chan struct{})
		defer close(goOn)
		f.launch(func(o *Options) { // it answers, and has not asked anybody yet
			o.Dir = b.options.Dir
			o.Discovery.Addresses = func(context.Context) ([]string, error) { <-goOn; return nil, nil }
		})
		old := f.launch(withDir(c))
		<-old.done
		if !errors.Is(old.err, join.ErrOtherCluster) {
			t.Errorf("a member of the replaced cluster has started with the error %v", old.err)
		}
	})
}

// TestDiscoveryJoinerOfSmallCluster: a node joins a cluster that serves clients with fewer voters than it expects. It must not wait for more: it may
// become the leader, and then no node could write.
func TestDiscoveryJoinerOfSmallCluster(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Minute)
		f.list("first", f.add(nil).Addr())
		f.form(f.launch(nil))
	})
}

// TestDiscoveryNeededMemberStays: a member that is gone is removed only when Options.MayRemove allows it.
func TestDiscoveryNeededMemberStays(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Second)
		var asked atomic.Int64
		tune := func(o *Options) {
			o.MayRemove = func(string) error {
				if asked.Add(1) < 3 {
					return errors.New("a data group needs it")
				}
				return nil
			}
		}
		f.form(f.launch(tune), f.launch(tune), f.launch(tune))
		f.end(f.nodes[2])
		added := f.opened(f.launch(tune))
		redistest.Eventually(t, "the new node to get its vote", func() bool { return added.Status(0).Voter })
		if asked.Load() < 3 {
			t.Errorf("the member was replaced after %d refusals", asked.Load())
		}
	})
}
