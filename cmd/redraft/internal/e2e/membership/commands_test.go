package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/member"
	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/server/resp/client"
)

// A terminal runs the membership subcommands in the network of a test, and checks their results.
type terminal struct {
	t       *harness.T
	trigger string // react is called once, when a line of progress contains this
	react   func()
}

// newTerminal also returns a context that ends a subcommand which hangs.
func newTerminal(t *harness.T) (*terminal, context.Context) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	t.Cleanup(cancel)
	return &terminal{t: t}, ctx
}

// at returns an Operator that begins with a node.
func (term *terminal) at(p *harness.Node) *member.Operator {
	connect := func(ctx context.Context, addr string) (*client.Conn, error) {
		return client.Dial(ctx, term.t, addr, nil)
	}
	return member.NewOperator(connect, p.Addr, term)
}

func (term *terminal) Write(line []byte) (int, error) {
	term.t.Logf("%s", strings.TrimSpace(string(line)))
	if react := term.react; react != nil && strings.Contains(string(line), term.trigger) {
		term.react = nil
		react()
	}
	return len(line), nil
}

func (term *terminal) when(trigger string, react func()) { term.trigger, term.react = trigger, react }

// interruptAt returns a context that ends as with Ctrl-C when a line contains a text.
func (term *terminal) interruptAt(ctx context.Context, trigger string) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	term.when(trigger, cancel)
	return ctx
}

// says returns a check that a subcommand has succeeded with a text.
func (term *terminal) says(want string) func(string, error) {
	return func(result string, err error) {
		term.t.Helper()
		if err != nil || !strings.Contains(result, want) || term.react != nil {
			term.t.Fatalf("got %q and the error %v, want %q after a line with %q", result, err, want, term.trigger)
		}
	}
}

// fails returns a check that a subcommand has failed with a text.
func (term *terminal) fails(want string) func(string, error) {
	return func(result string, err error) {
		term.t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			term.t.Fatalf("got %q and the error %v, want an error with %q", result, err, want)
		}
	}
}

func nodeID(p *harness.Node) string {
	id, err := p.Status("node_id")
	if err != nil {
		p.T.Fatal(err)
	}
	return id
}

// expectSettled checks that a subcommand has left no work. gone are the nodes that it has removed.
func expectSettled(c *harness.SpreadCluster, gone ...*harness.Node) {
	c.T.Helper()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(p *harness.Node) bool { return slices.Contains(gone, p) })
	before := fmt.Sprint(c.Groups())
	err := c.Unsettled()
	if errors.Is(err, harness.ErrOtherEpoch) {
		c.Settle()
		if fmt.Sprint(c.Groups()) == before {
			return
		}
	}
	if err != nil {
		c.T.Fatalf("the command has ended too early: %v", err)
	}
}

func TestMemberVotes(t *testing.T) { harness.Simulated(t, testMemberVotes) }

func testMemberVotes(t *harness.T) {
	term, ctx := newTerminal(t)
	nodes := t.StartUnspread(3).Nodes
	a, b, c := nodes[0], nodes[1], nodes[2]
	term.says(b.Addr + "  " + nodeID(b) + "  follower")(term.at(c).List(ctx, false))
	term.says(`"id": "` + nodeID(b))(term.at(c).List(ctx, true))
	for range 2 {
		term.says(b.Addr + " is the leader")(term.at(c).Transfer(ctx, nodeID(b)[:8]))
		expectLeader(c, b)
	}
	term.says(" is the leader")(term.at(c).Transfer(ctx, "")) // to whichever has caught up
	if nodes[harness.Leader(t, nodes)] == b {
		t.Fatal("the leader has not changed")
	}
	term.says(a.Addr + " is the leader")(term.at(c).Transfer(ctx, a.Addr))
	term.says("has no vote. The cluster has 3 nodes, and 0 may fail")(term.at(a).Demote(ctx, a.Addr))
	expectMembers(a, 3, 2)
	expectDemoted(a)
	a.Kill()
	expectDemoted(a.Start().Ready())
	term.fails("only a voter can lead")(term.at(a).Transfer(ctx, a.Addr))
	term.says("is a voter. The cluster has 3 nodes, and 1 may fail")(term.at(a).Promote(ctx, a.Addr))

	term.fails("no member has this address")(term.at(a).Remove(ctx, "127.0.0.1:1"))
	term.fails("no member has this address")(term.at(a).Remove(ctx, nodeID(b)[:1]))
	term.fails("fits several members")(term.at(a).Remove(ctx, "127.0.0.1"))
	term.fails("no voter left")(term.at(a).Remove(ctx, a.Addr, b.Addr, c.Addr))
	term.fails("not spread")(term.at(a).Drain(ctx, b.Addr))
	c.Kill()
	term.fails("connection refused")(term.at(c).Remove(ctx, c.Addr))
	term.fails("would have no majority")(term.at(a).Remove(ctx, a.Addr))
	term.fails("Not answering: " + c.Addr)(term.at(a).Demote(ctx, b.Addr))
	term.fails("is down")(term.at(a).Transfer(ctx, c.Addr))
	expectMembers(a, 3, 3)
	for range 2 { // the second time at a node that is no longer a member
		term.says("The cluster has one node")(term.at(b).Remove(ctx, b.Addr, c.Addr))
	}
	expectMembers(a, 1, 1)
}

// expectDemoted checks that a non-voter is a warning, for which `redraft status --wait` does not wait.
func expectDemoted(p *harness.Node) {
	p.T.Helper()
	c, err := overview.Parse(fmt.Sprint(p.Must("INFO", "overview")))
	if err != nil || !c.Settled || len(c.Problems) != 1 || c.Problems[0].Kind != "demoted" {
		p.T.Fatalf("got %+v, %v", c, err)
	}
}

// TestRemoveOnlyContact: a command that reaches only one node must not remove it, because it would wait forever afterwards.
func TestRemoveOnlyContact(t *testing.T) { harness.Simulated(t, testRemoveOnlyContact) }

func testRemoveOnlyContact(t *harness.T) {
	term, ctx := newTerminal(t)
	p := t.StartUnspread(3).Nodes[1]
	connect := func(ctx context.Context, _ string) (*client.Conn, error) { return client.Dial(ctx, t, p.Addr, nil) }
	term.fails("Name a node that stays")(member.NewOperator(connect, p.Addr, term).Remove(ctx, p.Addr))
	expectMembers(p, 3, 3)
}

func TestRemoveWithBootstrapExpect(t *testing.T) { harness.Simulated(t, testRemoveWithBootstrapExpect) }

func testRemoveWithBootstrapExpect(t *harness.T) {
	term, ctx := newTerminal(t)
	nodes := t.IdenticalNodes()
	for _, p := range nodes {
		p.Start()
	}
	for _, p := range nodes {
		p.Ready()
	}
	term.fails("would join again")(term.at(nodes[0]).Remove(ctx, nodes[2].Addr))
	nodes[2].Kill()
	term.says("The cluster has 2 nodes")(term.at(nodes[0]).Remove(ctx, nodes[2].Addr))
}

func TestMemberReplace(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) { testMemberReplace(t, t.StartUnspread(3)) })
}

func TestMemberReplaceSpread(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) { testMemberReplace(t, t.StartSpread(3)) })
}

// testMemberReplace replaces a running node and a dead one, at another address and at the same one.
func testMemberReplace(t *harness.T, c *harness.SpreadCluster) {
	const keys, whole = 100, "The cluster has 3 nodes, and 1 may fail"
	term, ctx := newTerminal(t)
	c.Fill(keys)
	check := func(next *harness.Node, gone ...*harness.Node) {
		t.Helper()
		expectSettled(c, gone...)
		expectMembers(next, 3, 3)
		if len(c.Groups()) > 1 && c.Home(next).Slots.Len() < 16384/3 {
			t.Fatalf("%s has only the slots %v", next.Name, c.Home(next).Slots)
		}
		c.Verify(next, keys)
	}
	for _, dead := range []bool{false, true} {
		old := c.RootLeader()
		next := c.Add()
		contact := old
		if dead {
			old.Kill()
			contact = next
		}
		term.says(whole)(term.at(contact).Replace(ctx, old.Addr, next.Addr))
		check(next, old)
		term.says(whole)(term.at(next).Replace(ctx, old.Addr, next.Addr))

		contact = c.Nodes[0]
		id := nodeID(next)
		if dead {
			next.Emptied()
		}
		term.fails("run the command again")(term.at(contact).Replace(term.interruptAt(ctx, "waiting for a new node"), id, ""))
		if !dead {
			next.Emptied()
		}
		next.Args = append(next.Args, "--join", contact.Addr)
		term.when("waiting for a new node", func() { next.Start() })
		term.says(whole)(term.at(contact).Replace(ctx, next.Addr, ""))
		check(next)
		term.when("has replaced another one already", func() {})
		term.says(whole)(term.at(next).Replace(ctx, next.Addr, ""))
	}
}

// TestSpreadDrainGather interrupts the commands, and kills the node that they talk to.
func TestSpreadDrainGather(t *testing.T) { harness.Simulated(t, testSpreadDrainGather) }

func testSpreadDrainGather(t *harness.T) {
	const keys = 100
	term, ctx := newTerminal(t)
	c := t.StartUnspread(3)
	c.Fill(keys)
	first, second := c.Nodes[0], c.Nodes[1]
	term.fails("run the command again")(term.at(second).Spread(term.interruptAt(ctx, "spreading")))
	term.says("The slots are spread")(term.at(second).Spread(ctx))
	expectSettled(c)
	term.fails("chooses its voters itself")(term.at(first).Demote(ctx, second.Addr))
	c.Nodes[2].Kill()
	time.Sleep(time.Second) // until the overview shows it
	term.fails("would have no majority")(term.at(first).Drain(ctx, second.Addr))
	c.Nodes[2].Start().Ready()

	fourth, fifth := c.Add(), c.Add()
	term.says("5 nodes, and 1 may fail")(term.at(second).Spread(ctx))
	expectSettled(c)
	if got := c.Home(fifth).Slots.Len(); got < 16384/5 {
		t.Fatalf("the newest node has %d slots", got)
	}
	term.says("is drained")(term.at(fifth).Drain(ctx, fifth.Addr))
	expectSettled(c)

	term.says("is the leader")(term.at(first).Transfer(ctx, fourth.Addr))
	term.when("draining", fourth.Kill)
	term.says("3 nodes, and 1 may fail")(term.at(fourth).Remove(ctx, fourth.Addr, fifth.Addr))
	expectSettled(c, fourth, fifth)

	lead := c.RootLeader()
	term.when("gathering", lead.Kill)
	term.says("All slots are in one group")(term.at(lead).Gather(ctx))
	if groups := c.Groups(); len(groups) != 1 {
		t.Errorf("the groups are %v", groups)
	}
	c.Verify(c.Running()[0], keys)
}
