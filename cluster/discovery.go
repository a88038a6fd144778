package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/founding"
	"github.com/redraftdb/redraft/cluster/internal/forwarding"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file lets nodes with the same options find each other, and create a cluster or join it. Package founding has the protocol.
// Package enrollment removes the members that are gone, and rejoin.go brings back those that return.

const (
	// roundPause is the pause between two rounds of requests to all addresses, and roundTimeout limits a round.
	roundPause   = 100 * time.Millisecond
	roundTimeout = 2 * time.Second
	// While a node waits, it logs a new reason at most once per waitNotice, and a warning once per waitWarning.
	waitNotice  = 5 * time.Second
	waitWarning = time.Minute
)

// ownReport answers protocol.CallReport.
func (n *Node) ownReport() ([]byte, error) {
	var r founding.Report
	if id := n.dir.Identity(); id.ClusterID != "" {
		r.Member = true
		r.Starting = len(n.groups()) == 0
	} else {
		r.State = id.Founding
		if n.options.Discovery != nil {
			r.Expect = n.options.Discovery.Expect
			r.FirstData = n.options.Discovery.FirstData
			r.Clock = n.options.WallClock().UnixMilli()
			if seen := n.seen.Load(); seen != nil {
				r.Seen = *seen
			}
		}
	}
	if g, err := n.group(0); err == nil && !g.members.WasRemoved() {
		_, leader := g.state.Leader()
		r.Leads = n.Leads(0)
		r.KnowsLeader = r.Leads || (leader != "" && leader != n.id)
	}
	return json.Marshal(&r)
}

// askReport asks the node at an address for its report. An earlier version does not know the call, so its status is used instead.
func (n *Node) askReport(ctx context.Context, addr string) (r founding.Report, err error) {
	b, err := n.calls.Call(ctx, link.To("", addr), protocol.CallReport, 0, nil)
	if err == nil {
		err = json.Unmarshal(b, &r)
		return r, err
	}
	if !protocol.IsUnknownCall(err) {
		return r, err
	}
	b, err = n.calls.Call(ctx, link.To("", addr), protocol.CallStatus, 0, nil)
	if err != nil {
		return r, err
	}
	s, err := protocol.DecodeStatus(b)
	return founding.Report{Member: true, Leads: s.IsLeader, KnowsLeader: s.LeaderID != ""}, err
}

// askAll makes one round of requests, and returns the answers in the order of the addresses. If a leader answers, it returns
// that answer alone, at once.
func (n *Node) askAll(ctx context.Context) []founding.Answer {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	addrs, err := n.options.Discovery.Addresses(ctx)
	addrs = slices.DeleteFunc(slices.Sorted(slices.Values(addrs)), func(addr string) bool { return addr == n.addr })
	answers := make([]founding.Answer, len(addrs))
	arrived := make(chan int, len(addrs))
	for i, addr := range addrs {
		answers[i] = founding.Answer{Addr: addr, Err: forwarding.ErrNoAnswer}
		requests.Go(panics.Guard(n.fatal, func() {
			defer func() { arrived <- i }()
			answers[i].Report, answers[i].Err = n.askReport(ctx, addr)
		}))
	}
	for range addrs {
		i := <-arrived
		if a := answers[i]; a.Err == nil && a.Report.Leads {
			return []founding.Answer{a}
		}
	}
	if err != nil {
		answers = append(answers, founding.Answer{Addr: "a name in --join", Err: err})
	}
	return slices.DeleteFunc(answers, func(a founding.Answer) bool { return errors.Is(a.Err, link.ErrSelf) })
}

// knowsLeader reports whether an answer comes from a member that knows a leader.
func knowsLeader(a founding.Answer) bool { return a.Err == nil && a.Report.KnowsLeader }

// discoverMember returns the cluster address of a member. It prefers the leader, then a member that knows the leader, then any member. A
// node with Options.Discovery uses it instead of Options.Join. The choice is random, so that members without a leader all find each other.
//
// If a node of another cluster answers, a member that is starting does not count, and the error includes link.ErrCluster. Otherwise two
// members of a cluster that was replaced (salvage.go) would let each other start.
func (n *Node) discoverMember(ctx context.Context) (string, error) {
	answers := n.askAll(ctx)
	rand.Shuffle(len(answers), func(i, j int) { answers[i], answers[j] = answers[j], answers[i] })
	if i := slices.IndexFunc(answers, knowsLeader); i >= 0 {
		return answers[i].Addr, nil
	}
	failures := []error{errors.New("no member of a cluster answers")}
	foreign := slices.ContainsFunc(answers, func(a founding.Answer) bool { return errors.Is(a.Err, link.ErrCluster) })
	for _, a := range answers {
		mayBeReplaced := a.Report.Starting && foreign
		if a.Err == nil && a.Report.Member && !mayBeReplaced {
			return a.Addr, nil
		}
		failures = append(failures, a.Err)
	}
	return "", errors.Join(failures...)
}

// foundOrJoin joins the existing cluster, or creates a new one with this node as its first member. The node must not belong to a cluster
// yet.
func (n *Node) foundOrJoin(ctx context.Context) error {
	if err := n.saveToken(); err != nil {
		return err
	}
	expect := n.options.Discovery.Expect
	n.log.Info("looking for the other nodes, to join their cluster or to found one with them", "expect", expect)
	waiting := n.newRoundWaiter("this node belongs to no cluster yet")
	defer n.showWait("", nil)
	for {
		before := n.dir.Identity().Founding
		asked := n.clocks.Elapsed()
		answers := n.askAll(ctx)
		d := founding.Step(expect, before, answers)
		if other := n.otherFirstData(answers); other != "" { // a promise does no harm, but the cluster must not be created
			d.Found = false
			d.Waiting = other
		}
		if d.State != before {
			if err := n.dir.Save(func(id *datadir.Identity) { id.Founding = d.State }); err != nil {
				return err
			}
		}
		n.seen.Store(&d.Seen)
		switch {
		case d.Found:
			n.log.Info("all expected nodes are there and empty: this node founds the cluster", "nodes", expect)
			n.clocks.Found(answers, asked)
			if err := n.found(ctx); err != nil {
				return err
			}
			return n.options.onRecoveryStep("founded")
		case slices.ContainsFunc(answers, knowsLeader):
			return n.joiner.Join(ctx)
		}
		n.showWait(fmt.Sprintf("the node waits for a leader, or for the %d empty nodes of bootstrap-expect", expect), failuresOf(answers))
		if err := waiting.pause(ctx, d.Waiting); err != nil {
			return err
		}
	}
}

// otherFirstData says which empty node would create the cluster with other data than this one, or returns "".
func (n *Node) otherFirstData(answers []founding.Answer) string {
	own := n.options.Discovery.FirstData
	for _, a := range answers {
		if a.Err == nil && !a.Report.Member && a.Report.FirstData != own {
			return fmt.Sprintf("the node at %s would start the cluster with %s, and this one with %s: give all nodes the same settings",
				a.Addr, cmp.Or(a.Report.FirstData, "no data"), cmp.Or(own, "no data"))
		}
	}
	return ""
}

// found creates the cluster, once all expected nodes have promised to join it. They keep waiting while it loads its first data.
func (n *Node) found(ctx context.Context) (err error) {
	var data *FirstData
	if choose := n.options.Discovery.ChooseFirstData; choose != nil {
		n.showWait("the node is restoring the data of the cluster", nil)
		data, err = choose(ctx)
	}
	switch {
	case err != nil:
		return err
	case data == nil:
		return n.createCluster(false)
	}
	if err := n.createFromData(ctx, data, finishWithoutWaiting); err != nil {
		return err
	}
	return n.dir.Save(func(id *datadir.Identity) { id.Unused = false })
}

// failuresOf joins the errors of the nodes that have not answered.
func failuresOf(answers []founding.Answer) (err error) {
	for _, a := range answers {
		err = errors.Join(err, a.Err)
	}
	return err
}

// saveToken gives the directory its token: step 1 in package founding. If the directory has any data, it also sets founding.State.Met.
func (n *Node) saveToken() error {
	hasStores, err := fileutil.Exists(n.dir.Stores())
	if err != nil {
		return err
	}
	return n.dir.Save(func(id *datadir.Identity) {
		if id.Founding.Token == "" {
			id.Founding.Token = datadir.RandomID()
		}
		id.Founding.Met = id.Founding.Met || hasStores || n.options.Discovery.HasData
	})
}

// awaitsReplacement is why a new node has no vote while a voter has lost its address. Clients without a password see it, so it names no node.
const awaitsReplacement = "the node waits to replace a voter whose address was taken over: the leader removes that voter after " +
	"replace-timeout, and `redraft member replace` does so at once"

// AwaitVoters waits until this node is a voter. A node that helped to bootstrap the cluster also waits until the cluster has
// Discovery.Expect voters. Other nodes must not wait for that: their cluster may serve clients already, and would stop if a waiting node
// led it. AwaitVoters returns at once without Options.Discovery, or if such a wait succeeded in an earlier run. It returns an error if ctx
// ends.
//
// Until AwaitVoters returns, the node should neither accept writes nor report that it is ready. A write to a cluster that has just been
// created would be on only one disk. Also, a program that replaces the nodes one by one must not stop the next node before this node is a
// voter.
func (n *Node) AwaitVoters(ctx context.Context) error {
	g, err := n.group(0)
	if err != nil || n.options.Discovery == nil || n.dir.Identity().Founding.Token == "" {
		return err
	}
	expect := n.options.Discovery.Expect
	isFounder := n.dir.Identity().Founding.Promise != founding.Promise{}
	waiting := n.newRoundWaiter("this node serves no clients yet")
	defer n.showWait("", nil)
	for {
		self, _ := g.members.Find(n.id)
		voters := g.members.Voters()
		why := fmt.Sprintf("the cluster has %d of the %d voters that bootstrap-expect asks for", len(voters), expect)
		shown := ""
		switch isVoter := slices.Contains(voters, self); {
		case !isVoter && slices.ContainsFunc(voters, roster.IsPlaceholder):
			why, shown = awaitsReplacement, awaitsReplacement
		case !isVoter:
			why = "it gets its vote when it has caught up, and when each voter answers or has been silent for replace-timeout"
		case len(voters) >= expect || !isFounder:
			n.dir.TrySave(n.log, func(id *datadir.Identity) { id.Founding = founding.State{} })
			return nil
		}
		n.showWait(shown, nil)
		if err := waiting.pause(ctx, why); err != nil {
			return err
		}
	}
}

// roundWaiter pauses between two rounds. It tells the operator what the node waits for, without logging a line for each round.
type roundWaiter struct {
	node            *Node
	message, last   string // last is the most recently logged reason
	noticed, warned time.Time
}

func (n *Node) newRoundWaiter(message string) *roundWaiter {
	return &roundWaiter{node: n, message: message, noticed: time.Now(), warned: time.Now()}
}

// pause logs the reason if a log line is due, and waits for roundPause. It returns an error if ctx ends.
func (w *roundWaiter) pause(ctx context.Context, reason string) error {
	now := time.Now()
	switch {
	case now.Sub(w.warned) >= waitWarning:
		w.warned, w.last = now, reason
		w.node.log.Warn(w.message, "reason", reason)
	case now.Sub(w.noticed) >= waitNotice && reason != w.last:
		w.noticed, w.last = now, reason
		w.node.log.Info(w.message, "reason", reason)
	}
	select {
	case <-time.After(roundPause):
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s (%s): %w", w.message, reason, context.Cause(ctx))
	}
}
