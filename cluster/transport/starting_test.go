package transport

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

// failingStreams is a raft.StreamLayer whose dials fail with the result of a function.
type failingStreams struct {
	net.Listener
	dial func() error
}

func (s failingStreams) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, s.dial()
}

// TestHeartbeatToStartingNode: a heartbeat must wait while the other node starts, and fail when that node has ended.
func TestHeartbeatToStartingNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		leader, _ := startRafts(t)
		errStarting := errors.New("starting")
		errEnded := errors.New("ended")
		attempts := 0
		try := func() error {
			attempts++
			if attempts <= 3 {
				return errStarting
			}
			return errEnded
		}
		l, err := t.Listen()
		if err != nil {
			t.Fatal(err)
		}
		tr := New(Options{
			Streams: failingStreams{l, try}, Storage: emptyStorage{}, LibraryLog: hclog.NewNullLogger(), HeartbeatTimeout: time.Second,
			Raft:       func() *raft.Raft { return leader },
			Locate:     func(_ raft.ServerID, target raft.ServerAddress) raft.ServerAddress { return target },
			Reach:      func(raft.ServerAddress) error { return try() },
			IsStarting: func(err error) bool { return errors.Is(err, errStarting) },
		})
		defer tr.Close()
		giveUp := time.AfterFunc(10*time.Second, tr.Silence)
		defer giveUp.Stop()
		peer := leader.GetConfiguration().Configuration().Servers[1]
		err = tr.AppendEntries(peer.ID, peer.Address, &raft.AppendEntriesRequest{Term: leader.CurrentTerm()}, &raft.AppendEntriesResponse{})
		if !errors.Is(err, errEnded) {
			t.Errorf("after %d attempts the heartbeat fails with %q, want %q", attempts, err, errEnded)
		}
	})
}
