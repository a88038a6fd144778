package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/storage"
)

// TestVoteDuringLongApply: a follower is busy with one entry while hundreds follow. Its main loop must still take a vote request.
func TestVoteDuringLongApply(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, f := c.leader(), c.followers()[0]
		f.machine.applying.Lock()
		for i := range 200 {
			leader.put(fmt.Sprint("a=", i))
			time.Sleep(10 * time.Millisecond)
		}
		answer := make(chan raft.RPCResponse, 1)
		request := &raft.RequestPreVoteRequest{ProtocolVersion: raft.ProtocolVersionMax}
		go f.groups()[0].transport.Deliver(raft.RPC{Command: request, RespChan: answer})
		select {
		case <-answer:
		case <-time.After(5 * time.Second):
			t.Error("the request waits for the state machine")
		}
		f.machine.applying.Unlock()
		c.checkEqual()
	})
}

// TestFirstHeartbeatOfTerm: a follower whose main loop waits for the disk answers a new leader.
func TestFirstHeartbeatOfTerm(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, avoidElections)
		leader, f := c.leader(), c.followers()[0]
		disks[f].Hang()
		defer disks[f].GoOn()
		leader.put("a=1")
		if !becomes(func() bool { return f.groups()[0].stores.Log.Hanging() > 0 }) {
			t.Fatal("the follower does not write")
		}
		heartbeat := &raft.AppendEntriesRequest{Term: leader.Status(0).Term + 1,
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID()), Addr: []byte(leader.Addr())}
		var answer raft.AppendEntriesResponse
		network := leader.groups()[0].transport.NetworkTransport
		if err := network.AppendEntries(raft.ServerID(f.ID()), raft.ServerAddress(f.Addr()), heartbeat, &answer); err != nil || !answer.Success {
			t.Errorf("got %+v and error %v", answer, err)
		}
	})
}

// meteredLog counts the bytes that are read.
type meteredLog struct {
	storage.Backend
	read *atomic.Int64
}

func (l meteredLog) GetLog(index uint64, e *raft.Log) error {
	defer func() { l.read.Add(int64(len(e.Data))) }()
	return l.Backend.GetLog(index, e)
}

// TestCatchUpWithLargeEntries: the leader reads each entry about once, although raft asks for many more than a message takes.
func TestCatchUpWithLargeEntries(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const count, size = 36, 1 << 20
		var read atomic.Int64
		c := newTestCluster(t, 3, func(o *Options) {
			avoidElections(o)
			o.wrapLog = func(b storage.Backend) storage.Backend { return meteredLog{b, &read} }
		})
		leader, f := c.leader(), c.followers()[0]
		f.kill()
		value := strings.Repeat("x", size)
		for i := range count {
			leader.put("a=" + strconv.Itoa(i) + value)
		}
		c.restart(f, nil)
		c.checkEqual()
		if got := read.Load(); got > 2*count*size {
			t.Errorf("%d MiB were read for %d MiB of entries", got>>20, count)
		}
		f.kill()
		c.restart(f, nil) // it applies stubs
		c.checkEqual()
	})
}
