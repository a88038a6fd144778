package transport

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

// idleObserver is a SnapshotObserver that does nothing.
type idleObserver struct{ SnapshotObserver }

func (idleObserver) Sending(_ raft.ServerID, _ *raft.InstallSnapshotRequest, data io.Reader) (io.Reader, func(error)) {
	return data, func(error) {}
}

// TestDeposedLeaderSendsNothing: raft's goroutine for a follower may outlive its term, and read what the next leader has written to this
// node. None of that must be sent, even if the term ends while the entries are being read.
func TestDeposedLeaderSendsNothing(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		deposed, _ := startRafts(t)
		term := deposed.CurrentTerm()
		l, err := t.Listen()
		if err != nil {
			t.Fatal(err)
		}
		dials := 0
		dial := func() error {
			dials++
			return io.EOF
		}
		deposeWhileReading := func(e *raft.Log) (*raft.Log, error) {
			if deposed.CurrentTerm() > term {
				return e, nil
			}
			return e, deposed.LeadershipTransfer().Error()
		}
		tr := New(Options{
			Streams: failingStreams{l, dial}, Storage: emptyStorage{}, Observer: idleObserver{}, LibraryLog: hclog.NewNullLogger(),
			HeartbeatTimeout: time.Second,
			Raft:             func() *raft.Raft { return deposed },
			Locate:           func(_ raft.ServerID, target raft.ServerAddress) raft.ServerAddress { return target },
			Fill:             deposeWhileReading,
		})
		defer tr.Close()
		entries := &raft.AppendEntriesRequest{Term: term, Entries: []*raft.Log{{Index: 1, Term: term, Data: []byte("a")}}}

		if err := tr.AppendEntries("c", "c", entries, &raft.AppendEntriesResponse{}); !errors.Is(err, errDeposed) {
			t.Errorf("AppendEntries returned %v, want %v", err, errDeposed)
		}
		snapshot := &raft.InstallSnapshotRequest{Term: term}
		if err := tr.InstallSnapshot("c", "c", snapshot, &raft.InstallSnapshotResponse{}, strings.NewReader("")); !errors.Is(err, errDeposed) {
			t.Errorf("InstallSnapshot returned %v, want %v", err, errDeposed)
		}
		p, inner := newRecordedPipeline(t, &tr.sender)
		if _, err := p.AppendEntries(entries, nil); !errors.Is(err, errDeposed) {
			t.Errorf("the pipeline returned %v, want %v", err, errDeposed)
		}
		if sent := inner.messages(); dials > 0 || len(sent) > 0 {
			t.Errorf("the node dialed %d times, and sent %d messages through the pipeline", dials, len(sent))
		}
	})
}
