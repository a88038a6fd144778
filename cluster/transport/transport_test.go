package transport

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestLimit: limit must reduce a message to a maximum size. It must reduce the commit index to the last entry that remains, and
// to the last entry on disk.
func TestLimit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prev, commit, durable uint64
		sizes                 []int
		left                  int
		wantCommit            uint64
	}{
		"heartbeat":              {0, 0, 50, nil, 0, 0},
		"commit ahead":           {10, 50, 50, nil, 0, 10},
		"commit behind":          {10, 5, 50, nil, 0, 5},
		"small entries":          {10, 50, 50, []int{1, 1, 1}, 3, 13},
		"commit beyond the disk": {10, 50, 12, []int{1, 1, 1}, 3, 12},
		"too many bytes":         {10, 50, 50, []int{maxAppendBytes / 2, maxAppendBytes / 2, 1}, 2, 12},
		"a large entry alone":    {10, 50, 50, []int{3 * maxAppendBytes, 1}, 1, 11},
		"without the last entry": {10, 12, 50, []int{1, 1, maxAppendBytes}, 2, 12},
	} {
		args := &raft.AppendEntriesRequest{PrevLogEntry: c.prev, LeaderCommitIndex: c.commit}
		for i, size := range c.sizes {
			args.Entries = append(args.Entries, &raft.Log{Index: c.prev + uint64(i) + 1, Data: make([]byte, size)})
		}
		limit(args, c.durable)
		if len(args.Entries) != c.left || args.LeaderCommitIndex != c.wantCommit {
			t.Errorf("%s: %d entries, commit %d, want %d and %d", name,
				len(args.Entries), args.LeaderCommitIndex, c.left, c.wantCommit)
		}
	}
}

// emptyStorage is a Storage without entries and snapshots.
type emptyStorage struct{}

func (emptyStorage) FirstIndex() uint64                       { return 1 }
func (emptyStorage) DurableIndex() uint64                     { return 0 }
func (emptyStorage) CheckEntries([]*raft.Log) error           { return nil }
func (emptyStorage) SkipCommitted(*raft.AppendEntriesRequest) {}
func (emptyStorage) HasSnapshot(_, _ uint64) (bool, error)    { return false, nil }
func (emptyStorage) Install(install func() bool) (_, _ bool)  { install(); return false, false }

// TestPipelineWindow: the sender must wait for an answer when the window is full, and not before.
func TestPipelineWindow(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		for distant, want := range map[bool]int{false: nearWindow, true: distantWindow} {
			tr := &sender{storage: emptyStorage{}, endpoint: &endpoint{raft: func() *raft.Raft { return nil }}}
			tr.pipelines.distant.Store(distant)
			p, inner := newRecordedPipeline(t, tr)
			inner.answer.delay = time.Second
			for began := time.Now(); time.Since(began) == 0 && len(inner.messages()) <= want; {
				if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Entries: []*raft.Log{{Data: []byte("a")}}}, nil); err != nil {
					t.Fatal(err)
				}
			}
			if got := len(inner.messages()); got != want {
				t.Errorf("%d messages were sent before the first answer, want %d", got, want)
			}
		}
	})
}

// TestStuckPipeline: AppendEntries must return an error when a stuck pipeline is closed, by the check for stuck pipelines or by a
// shutdown.
func TestStuckPipeline(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]func(*pipelines){
		"watched":  func(l *pipelines) { l.closeStuck(5 * time.Millisecond) },
		"shutdown": func(l *pipelines) { l.closeAll() },
	} {
		tr := &sender{storage: emptyStorage{}, endpoint: &endpoint{stop: make(chan struct{}), raft: func() *raft.Raft { return nil }}}
		p := newPipeline(tr, "", &recordingPipeline{answers: make(chan raft.AppendFuture, nearWindow)}) // nobody takes the answers
		tr.pipelines.add(p)
		back := make(chan error, 1)
		go func() {
			var err error
			for range nearWindow {
				_, err = p.AppendEntries(&raft.AppendEntriesRequest{Entries: []*raft.Log{{Data: []byte("a")}}}, nil)
			}
			back <- err
		}()
		redistest.Eventually(t, "the message to be stuck", func() bool { return p.isStuck(5 * time.Millisecond) })
		tr.pipelines.closeStuck(time.Hour)
		if len(back) > 0 {
			t.Errorf("%s: AppendEntries returned before the pipeline was closed", name)
		}
		free(&tr.pipelines)
		if err := <-back; err == nil {
			t.Errorf("%s: AppendEntries returned no error", name)
		}
		if err := p.Close(); err != nil || len(tr.pipelines.open) != 0 {
			t.Errorf("%s: Close returned %v, and %d pipelines remain open", name, err, len(tr.pipelines.open))
		}
	}
}

// startRafts starts two voters that communicate in memory, and returns the leader and the follower.
func startRafts(t *simtest.T) (leader, follower *raft.Raft) {
	t.Helper()
	var members raft.Configuration
	var transports []*raft.InmemTransport
	for _, id := range []string{"a", "b"} {
		addr, transport := raft.NewInmemTransport(raft.ServerAddress(id))
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(id), Address: addr})
		transports = append(transports, transport)
	}
	transports[0].Connect("b", transports[1])
	transports[1].Connect("a", transports[0])
	var rafts []*raft.Raft
	for i, server := range members.Servers {
		config := raft.DefaultConfig()
		config.LocalID, config.Logger = server.ID, hclog.NewNullLogger()
		stores, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		if err := raft.BootstrapCluster(config, stores, stores, snapshots, transports[i], members); err != nil {
			t.Fatal(err)
		}
		r, err := raft.NewRaft(config, &raft.MockFSM{}, stores, stores, snapshots, transports[i])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Shutdown().Error() })
		rafts = append(rafts, r)
	}
	redistest.Eventually(t, "a leader that its follower knows", func() bool {
		for i, r := range rafts {
			other := rafts[1-i]
			if addr, _ := other.LeaderWithID(); r.State() == raft.Leader && addr == members.Servers[i].Address {
				leader, follower = r, other
				return true
			}
		}
		return false
	})
	return leader, follower
}

// TestIgnoreSilentLeader: a follower must ignore its leader for a vote only if it has received nothing from it for some time. The
// leader itself must not do this.
func TestIgnoreSilentLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		leader, follower := startRafts(t)
		addr, _ := leader.LeaderWithID()
		for _, c := range []struct {
			name      string
			raft      *raft.Raft
			heartbeat time.Duration
			want      bool
		}{
			{"recent heartbeat", follower, time.Hour, false},
			{"no recent heartbeat", follower, 1, true},
			{"the leader itself", leader, 1, false},
		} {
			tr := &elector{endpoint: &endpoint{heartbeat: c.heartbeat, began: time.Now().Add(-time.Minute), raft: func() *raft.Raft { return c.raft }}}
			time.Sleep(time.Millisecond) // longer than the second heartbeat timeout
			vote, pre := &raft.RequestVoteRequest{}, &raft.RequestPreVoteRequest{}
			tr.ignoreSilentLeader(vote)
			tr.ignoreSilentLeader(pre)
			if vote.LeadershipTransfer != c.want || (string(pre.RPCHeader.Addr) == string(addr)) != c.want {
				t.Errorf("%s: the vote request is %+v, the pre-vote request %+v", c.name, vote, pre)
			}
		}
	})
}

// TestDamagedEntriesAreRefused: the transport must refuse a message with a damaged entry, and not pass it to raft.
func TestDamagedEntriesAreRefused(t *testing.T) {
	t.Parallel()
	damaged := errors.New("damaged")
	tr := &receiver{storage: damagedStorage{err: damaged},
		endpoint: &endpoint{options: Options{Log: slog.New(slog.DiscardHandler), Name: strings.ToUpper}}}
	answer := make(chan raft.RPCResponse, 1)
	tr.receive(raft.RPC{Command: &raft.AppendEntriesRequest{Entries: []*raft.Log{{}}}, RespChan: answer})
	if a := <-answer; a.Error != damaged {
		t.Errorf("the response is %+v, want the error of CheckEntries", a)
	}
}

type damagedStorage struct {
	emptyStorage
	err error
}

func (s damagedStorage) CheckEntries([]*raft.Log) error { return s.err }

// TestBoundNodeRefusesVotes: a node that has granted a lease must refuse to vote for other nodes.
func TestBoundNodeRefusesVotes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		_, follower := startRafts(t)
		now := func() time.Duration { return time.Hour }
		tr := &receiver{endpoint: &endpoint{
			raft:    func() *raft.Raft { return follower },
			options: Options{PositionsExchanged: func(string) bool { return true }},
		}}
		tr.elector = &elector{endpoint: tr.endpoint, voter: lease.NewVoter(now, time.Second, 0, slog.New(slog.DiscardHandler))}
		request := lease.Request{Leader: "leader", Term: follower.CurrentTerm(), Sequence: 1, Duration: time.Second}
		if !tr.elector.grantLease(request) {
			t.Fatal("the node did not grant the lease")
		}
		answer := make(chan raft.RPCResponse, 1)
		vote := &raft.RequestVoteRequest{ID: []byte("other"), Term: 100, LeadershipTransfer: true}
		tr.receive(raft.RPC{Command: vote, RespChan: answer})
		if a := (<-answer).Response.(*raft.RequestVoteResponse); a.Granted || a.Term != follower.CurrentTerm() {
			t.Errorf("the response is %+v, want a refusal with an unchanged term", a)
		}
	})
}

// TestNoVoteBeforeRaftRuns: a node that is still opening its stores must not vote.
func TestNoVoteBeforeRaftRuns(t *testing.T) {
	t.Parallel()
	tr := &elector{endpoint: &endpoint{
		raft: func() *raft.Raft { return nil },
		options: Options{ExchangePositions: func(raft.ServerID, raft.ServerAddress) bool {
			t.Error("the node exchanged positions before raft runs")
			return true
		}},
	}}
	if tr.exchangePositions("other", "127.0.0.1:1") {
		t.Error("exchangePositions succeeded before raft runs")
	}
}
