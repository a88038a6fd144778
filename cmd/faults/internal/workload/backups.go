package workload

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Backups takes backups amid the faults. At the end, one of them is restored. The grow-only values in that backup (see growingKinds) are
// added to the history as reads, which must see every write that was acknowledged before the backup began.
type Backups struct {
	// Restore starts a node outside the cluster, with the data of a backup.
	Restore func(backup []byte) (*testbed.Node, error)

	taken            int
	chosen           []byte // a randomly chosen backup
	called, returned time.Duration
}

// Prepare implements Workload.
func (*Backups) Prepare(l *Load) error { return l.needsLevel(searchLevel) }

// Start implements Workload.
func (b *Backups) Start(l *Load) {
	c := l.newClient("backups")
	l.spawn(func() {
		for c.runs() {
			c.sleep(time.Duration(c.rnd.IntN(5000)) * time.Millisecond)
			called := l.now()
			backup, err := download(c.anyNode())
			if err != nil {
				continue
			}
			c.succeeded()
			b.taken++
			if c.rnd.IntN(b.taken) == 0 { // reservoir sampling: each backup is equally likely to be chosen
				b.chosen = backup
				b.called = called
				b.returned = l.now()
			}
		}
	})
}

// download fetches a backup from a node.
func download(n *testbed.Node) (backup []byte, err error) {
	conn, err := n.Connect(longTimeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := conn.Do("RAFT", "BACKUP", "BEGIN"); err != nil {
		return nil, err
	}
	for {
		answer, err := conn.Do("RAFT", "BACKUP", "NEXT")
		piece, _ := answer.(string)
		if err != nil || piece == "" {
			return backup, err
		}
		backup = append(backup, piece...)
	}
}

// Check implements Workload.
func (b *Backups) Check(l *Load) error {
	if b.chosen == nil {
		return nil
	}
	restored, err := b.Restore(b.chosen)
	if err != nil {
		return fmt.Errorf("the backup from %v cannot be restored: %w", b.called, err)
	}
	events, err := l.readFrom(restored, l.growingReads())
	for _, e := range events {
		e.Level = "bounded:0" // not linearizable: a backup reads the groups of a sharded cluster at different instants
		e.Called, e.Returned = b.called, b.returned
		l.History.Add(e)
	}
	return err
}

// String implements Workload.
func (b *Backups) String() string { return fmt.Sprintf("%d backups", b.taken) }
