package spread

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSpreadWithWrongClock: one node of four is an hour ahead. No key may expire when that node gets slots, or when it passes them on.
// INFO must name the node.
func TestSpreadWithWrongClock(t *testing.T) { harness.Simulated(t, testSpreadWithWrongClock) }

func testSpreadWithWrongClock(t *harness.T) {
	harness.SkipIfShort(t)
	c := t.StartUnspread(3)
	wrong := c.Add()
	wrong.Stop()
	wrong.Env = append(wrong.Env, cmdline.ClockVariable+"=1h")
	wrong.Start().Ready()
	const keys = 200
	c.EachKey(c.Nodes[0], keys, func(key, value string) ([]string, any) { return []string{"SET", key, value, "EX", "1800"}, "OK" })
	c.Spread()
	c.Verify(c.Nodes[0], keys)
	c.Drain(wrong)
	c.Verify(c.Nodes[0], keys)
	for _, p := range c.Nodes {
		redistest.Eventually(t, p.Name+" to name the wrong clock", func() error {
			got, err := p.Status("wrong_clocks")
			if err == nil && got != wrong.Addr {
				err = fmt.Errorf("it names %q", got)
			}
			return err
		})
	}
}

// TestSpreadWhileLogIsBehind: keys got their deadlines while the first node was alone, and its clock was behind. They must not expire when
// their slots move, or when the nodes restart one by one.
func TestSpreadWhileLogIsBehind(t *testing.T) { harness.Simulated(t, testSpreadWhileLogIsBehind) }

func testSpreadWhileLogIsBehind(t *harness.T) {
	harness.SkipIfShort(t)
	first := t.NewNode("node1", harness.AvoidElections()...)
	first.Env = append(first.Env, cmdline.ClockVariable+"=-8h")
	c := &harness.SpreadCluster{T: t, Args: harness.AvoidElections(), Nodes: []*harness.Node{first.Start().Ready()}, Added: 1}
	const keys = 200
	c.EachKey(first, keys, func(key, value string) ([]string, any) { return []string{"SET", key, value, "EX", "1800"}, "OK" })
	c.Add()
	c.Add()
	harness.AwaitVoters(t, first, 3)
	c.Spread()
	c.Verify(first, keys)
	for _, p := range c.Nodes {
		p.Stop()
		p.Start().Ready()
		c.Settle()
	}
	c.Move("0-16383", c.Nodes[1])
	c.Verify(first, keys)
}
