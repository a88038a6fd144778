package compaction

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// TestReportOfFormerLeader: a node that refused writes as the leader, and no longer leads, must not log that writes are accepted
// again.
func TestReportOfFormerLeader(t *testing.T) {
	t.Parallel()
	store, err := snapshots.Open(t.TempDir(), snapshots.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	stores := &raftstate.Stores{Snapshots: store}
	zero := func() int64 { return 0 }
	for _, leads := range []bool{false, true} {
		var log bytes.Buffer
		_, s := New(SnapshotterConfig{Stores: stores, LogLimit: zero, KeepLog: zero}, SpaceConfig{
			Stores:      stores,
			Admission:   diskspace.NewAdmission(nil, nil, nil),
			Log:         slog.New(slog.NewTextHandler(&log, nil)),
			DiskSpace:   func() (free, total int64, err error) { return 0, 0, nil },
			OtherGroups: func() (count, need int64) { return 0, 0 },
		})
		if leads {
			s.Admission.Update(time.Now(), nil, 1, 0, 0)
		}
		f := &diskspace.Usage{Free: 1 << 40}
		s.usage.Store(f)
		now := time.Now()
		s.stages.refusing.Change(true, now.Add(-time.Minute))
		s.logStages(now, f)
		if said := strings.Contains(log.String(), "writes are accepted"); said != leads {
			t.Errorf("leader %v: the log is %q, want the message that writes are accepted only from a leader", leads, log.String())
		}
	}
}
