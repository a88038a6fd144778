package crossgroup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestRetriesKeepTimeout: a blocked command ends on time, wherever it has to wait again. Clients such as Sidekiq hang up on a command that is
// late, and lose an element that it pops at that moment.
func TestRetriesKeepTimeout(t *testing.T) { harness.AlwaysSimulated(t, testRetriesKeepTimeout) }

func testRetriesKeepTimeout(t *harness.T) {
	c := t.StartSpread(4)
	moveTo := func(p *place, tag string, n *harness.Node) {
		c.Move(fmt.Sprint(harness.KeySlot(p.keys.Replace(tag))), n)
	}
	for i, test := range []struct {
		name    string
		disturb func(*place)
	}{
		{"the slots change places", func(p *place) { moveTo(p, "@", p.far); moveTo(p, "#", p.node) }},
		{"the slots come together, and part again", func(p *place) { moveTo(p, "#", p.node); moveTo(p, "@", p.far) }},
		{"the member dies", func(p *place) { p.far.Kill() }},
	} {
		t.Log(test.name)
		checkTimeouts(newPlace(t, c, fmt.Sprint("timeouts", i)), test.disturb)
	}
}

// checkTimeouts lets each kind of blocking command wait in the near group, in the far group, and in both. Meanwhile it calls disturb.
func checkTimeouts(p *place, disturb func(*place)) {
	const timeout, tolerance = 8 * time.Second, 500 * time.Millisecond
	p.connect(p.node).run("XGROUP CREATE @s g $ MKSTREAM", "OK", "XGROUP CREATE #s g $ MKSTREAM", "OK")
	lines := []string{"BLPOP @a #a 8", "BLMOVE @a #a LEFT LEFT 8", "XREADGROUP GROUP g c BLOCK 8000 STREAMS @s #s > >", "XREAD BLOCK 8000 STREAMS @s $"}
	for _, line := range []string{"BRPOP @a 8", "BLMOVE @a @b LEFT LEFT 8.0", "BZMPOP 8 1 @z MIN COUNT 2", "XREADGROUP GROUP g c BLOCK 8000 STREAMS @s >"} {
		lines = append(lines, line, strings.ReplaceAll(line, "@", "#"))
	}
	harness.RunConcurrently(p.t, len(lines)+1, func(i int) error {
		if i == len(lines) {
			time.Sleep(timeout / 4)
			disturb(p)
			return nil
		}
		began := time.Now()
		p.connect(p.node).run(lines[i], "<nil>")
		if took := time.Since(began); took < timeout || took > timeout+tolerance {
			p.t.Errorf("%s took %v", lines[i], took)
		}
		return nil
	})
}
