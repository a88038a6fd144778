package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Digests compares the copies of each group during the faults. Unlike a comparison at the end of the run, it also finds differences that
// later writes or expiry would remove.
type Digests struct {
	seen     map[entry][]testbed.Digests
	compared int // digests that another node had also reported for the same entry
	err      error
}

// entry names an entry in the log of a group.
type entry struct {
	group int
	index string
}

// Prepare implements Workload.
func (d *Digests) Prepare(l *Load) error {
	d.seen = map[entry][]testbed.Digests{}
	return l.needsLevel(sameTokensLevel)
}

// Start implements Workload.
func (d *Digests) Start(l *Load) {
	c := l.newClient("digests")
	l.spawn(func() {
		defer c.ended.Store(true)
		for d.err == nil && c.runs() {
			if _, err := c.anyNode().Ask(c.nextTimeout(), "RAFT", "DIGEST"); err == nil {
				c.succeeded()
			}
			c.sleep(time.Duration(c.rnd.IntN(2000)) * time.Millisecond)
			for _, n := range c.nodes {
				if info, err := n.Ask(200*time.Millisecond, "INFO", "raft"); err == nil {
					d.add(n.ID, fmt.Sprint(info))
				}
			}
		}
	})
}

// add records the digests in a node's INFO raft, and compares them with the digests reported earlier for the same entries.
func (d *Digests) add(id, info string) {
	for _, group := range testbed.DigestedGroups(info) {
		digests := testbed.ParseDigests(id, info, group)
		at := entry{group, digests.Index}
		if digests.Data == "" || slices.Contains(d.seen[at], digests) {
			continue
		}
		if len(d.seen[at]) > 0 {
			d.compared++
		}
		d.seen[at] = append(d.seen[at], digests)
		d.err = cmp.Or(d.err, testbed.CompareDigests(group, d.seen[at]))
	}
}

// Check implements Workload.
func (d *Digests) Check(*Load) error { return d.err }

// String implements Workload.
func (d *Digests) String() string { return fmt.Sprintf("%d digests compared", d.compared) }
