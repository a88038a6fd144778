package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// testSubmission is a Submission whose owner calls Wait only after ready.
type testSubmission struct {
	*Submission
	t      testing.TB
	called chan struct{}
}

func (n *testNode) submission() testSubmission {
	called := make(chan struct{}, 100)
	return testSubmission{n.NewSubmission(func() { called <- struct{}{} }), n.t, called}
}

// watchedContext records whether Done was called.
type watchedContext struct {
	context.Context
	blocked bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.blocked = true
	return c.Context.Done()
}

// finish waits for ready, and calls Wait. blocked says whether that has called Done.
func (s testSubmission) finish() (blocked bool, err error) {
	s.t.Helper()
	select {
	case <-s.called:
	case <-time.After(testWait):
		s.t.Fatal("ready was not called")
	}
	ctx := &watchedContext{Context: testContext(s.t)}
	_, _, err = s.Wait(ctx)
	for len(s.called) > 0 {
		<-s.called
	}
	return ctx.blocked, err
}

func TestSubmissionDoesNotBlock(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newRequestCluster(t, 2, avoidElections, nil)
		leader, follower := c.leader().submission(), c.followers()[0].submission()
		for i := range 5 {
			sink := &testSink{}
			leader.Propose(0, [][]byte{[]byte("a=1")}, []any{sink})
			if blocked, err := leader.finish(); blocked || err != nil || len(sink.applied()) != 1 {
				t.Errorf("proposal %d: blocked %v, error %v, the sink got %q", i, blocked, err, sink.applied())
			}
			item := fmt.Sprint("b=", i)
			follower.Forward(0, []byte(item), 1, nil)
			if blocked, err := follower.finish(); blocked && i > 0 || err != nil { // the first may dial
				t.Errorf("request %d: blocked %v, error %v", i, blocked, err)
			}
			redistest.Eventually(t, "the item to be applied once", func() bool { return c.leader().times(item) == 1 })
			follower.Propose(i, nil, nil) // only group 0 exists
			if blocked, err := follower.finish(); blocked || !protocol.IsNotLeader(err) {
				t.Errorf("proposal to group %d at a follower: blocked %v, error %v", i, blocked, err)
			}
		}
	})
}

// TestSubmissionAfterTimeout: the answer to a request that was given up must not be taken for that of the next one.
func TestSubmissionAfterTimeout(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newRequestCluster(t, 2, avoidElections, func(propose func() error) error {
			time.Sleep(50 * time.Millisecond)
			return propose()
		})
		f := c.followers()[0]
		s, sink := f.submission(), &testSink{}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		defer cancel()
		s.Forward(0, []byte("a=1"), 1, []any{sink})
		if _, _, err := s.Wait(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Wait returned %v, want a timeout", err)
		}
		s.Forward(0, []byte("a=2"), 1, nil)
		if _, err := s.finish(); err != nil || c.leader().times("a=2")+f.times("a=2") == 0 || len(sink.applied()) > 0 {
			t.Errorf("Wait returned %v with the history %v, and the first sink got %q", err, c.leader().machine.history(), sink.applied())
		}
		s.Forward(0, []byte("a=3"), 1, nil)
		time.Sleep(time.Millisecond)
		f.kill()
		if _, err := s.finish(); !errors.Is(err, proposal.ErrStopping) {
			t.Errorf("after the node has stopped, Wait returned %v", err)
		}
	})
}
