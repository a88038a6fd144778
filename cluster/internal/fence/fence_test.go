package fence

import "testing"

func TestDecide(t *testing.T) {
	older, newer := Position{Term: 2, Index: 5}, Position{Term: 3, Index: 20}
	newcomer := func(c *Case) { c.Claim.Newcomer = true }
	vacated := func(addr string) func(*Case) { return func(c *Case) { c.Claim.Vacated = []string{addr} } }
	accepted := func(former string) func(*Case) {
		return func(c *Case) { c.Claim.Accepted, c.Claim.Former = true, []string{former, "new"} }
	}
	incumbent := func(i Incumbent) func(*Case) { return func(c *Case) { c.Incumbent = i } }
	ends := func(p Position) func(*Case) { return func(c *Case) { c.Claim.Last = p } }
	led := func(c *Case) { c.HasLeader = true }
	reported := func(c *Case) { c.LeaderReported = true }
	many := func(c *Case) { c.Copies = 2 }
	listed := func(c *Case) { c.Listed, c.Current = "new", "new" }
	displaced := func(c *Case) { c.Listed = "" }
	uncommitted := func(c *Case) { c.Committed = false }
	type facts []func(*Case)
	for _, test := range []struct {
		name  string
		facts facts
		want  Verdict
	}{
		{"silence proves nothing", facts{newcomer}, Undecided},
		{"nor does a longer log", facts{newcomer, ends(newer)}, Undecided},
		{"the same directory", facts{newcomer, vacated("old")}, Accepted},
		{"a fenced original that moves", facts{newcomer, vacated("older")}, Undecided},
		{"a second move that was missed", facts{newcomer, vacated("between"), ends(newer)}, Accepted},
		{"most have moved", facts{newcomer, many}, Accepted},
		{"accepted before a restart", facts{newcomer, accepted("old")}, Accepted},
		{"accepted by a node that has missed a move", facts{newcomer, accepted("older")}, Undecided},
		{"most are copies", facts{newcomer, many, incumbent(Running)}, Duplicate},
		{"no recruiting from a leader", facts{newcomer, many, led}, Undecided},
		{"nor from another node's leader", facts{newcomer, many, reported}, Undecided},
		{"the confirmation was lost", facts{newcomer, listed}, Accepted},
		{"the move may be undone", facts{newcomer, listed, uncommitted}, Undecided},

		{"the member", facts{listed, led}, Accepted},
		{"another name of the member", facts{incumbent(Alias), led}, Accepted},
		{"a displaced member", facts{displaced, led}, Displaced},
		{"it has got its address back since", facts{displaced, led, ends(newer)}, Accepted},
		{"a fenced original", facts{}, Duplicate},
		{"the fence may be undone", facts{uncommitted}, Undecided},
		{"a missed move", facts{ends(newer)}, Accepted},
		{"its original has yet to stop", facts{ends(newer), incumbent(Running)}, Undecided},
		{"a copied cluster", facts{ends(newer), led, incumbent(Following)}, Duplicate},
		{"a copied cluster while the original is down", facts{ends(newer), led}, Undecided},
		{"a copied cluster that lacks applied entries", facts{ends(Position{Term: 9, Index: 8})}, Undecided},
	} {
		c := Case{Claim: Claim{Addr: "new", Last: older}, Listed: "old", Current: "old", Committed: true,
			Last: Position{Term: 2, Index: 10}, Applied: 10, Voters: 3, Copies: 1}
		for _, set := range test.facts {
			set(&c)
		}
		if got := c.Decide(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func TestGate(t *testing.T) {
	var g Gate
	expect := func(listed, want string) {
		t.Helper()
		if got := g.Address("n", listed); got != want {
			t.Errorf("a member that is listed at %s has the address %s, want %s", listed, got, want)
		}
	}
	release := g.Reserve("n", "c")
	g.Accept("n", "a", "b")
	expect("a", "c")
	release()
	expect("a", "b")
	expect("c", "c")
	g.Committed("n", "a")
	expect("a", "b")
	g.Committed("n", "b")
	expect("a", "a")
}
