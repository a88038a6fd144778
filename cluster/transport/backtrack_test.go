package transport

import (
	"testing"

	"github.com/hashicorp/raft"
)

// TestBacktrack: a leader must find the last entry that two logs have in common in at most 9 messages. It must not send more than
// about four times as many entries as differ.
func TestBacktrack(t *testing.T) {
	t.Parallel()
	const last = 12000 // the last index of both logs
	for _, common := range []uint64{0, 1, 100, 1999, 2000, 11000, 11998, 11999, 12000} {
		messages, next := 0, uint64(last+1)
		for next-1 > common {
			messages++
			sent := &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: next - 1}
			resp := &raft.AppendEntriesResponse{Term: 2, LastLog: last, NoRetryBackoff: true}
			backtrack(sent, resp, 1)
			to := max(min(next-1, resp.LastLog+1), 1) // raft.replicateTo calculates the next index like this
			if to >= next {
				t.Fatalf("the next index went from %d to %d, want a lower one", next, to)
			}
			next = to
		}
		if differ := last - common; messages > 9 || last+1-next > 4*differ+1 {
			t.Errorf("%d common entries: the leader needed %d messages, and starts at entry %d", common, messages, next)
		}
	}
}

// TestBacktrackChangesRefusalsOnly: backtrack must change only the refusal of a message whose previous entry the follower lacks.
// It must not go below the first entry of the leader's log before that was tried, because the leader would send a snapshot.
func TestBacktrackChangesRefusalsOnly(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prev uint64
		resp raft.AppendEntriesResponse
		want uint64
	}{
		"accepted":                           {100, raft.AppendEntriesResponse{Term: 2, LastLog: 200, NoRetryBackoff: true, Success: true}, 200},
		"a newer term":                       {100, raft.AppendEntriesResponse{Term: 3, LastLog: 200, NoRetryBackoff: true}, 200},
		"a disk error":                       {100, raft.AppendEntriesResponse{Term: 2, LastLog: 200}, 200},
		"a heartbeat":                        {0, raft.AppendEntriesResponse{Term: 2, LastLog: 200, NoRetryBackoff: true}, 200},
		"a shorter log":                      {100, raft.AppendEntriesResponse{Term: 2, LastLog: 70, NoRetryBackoff: true}, 70},
		"below the leader's first entry":     {100, raft.AppendEntriesResponse{Term: 2, LastLog: 200, NoRetryBackoff: true}, 60},
		"the leader's first entry was tried": {60, raft.AppendEntriesResponse{Term: 2, LastLog: 61, NoRetryBackoff: true}, 56},
	} {
		backtrack(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: c.prev}, &c.resp, 60)
		if c.resp.LastLog != c.want {
			t.Errorf("%s: LastLog is %d, want %d", name, c.resp.LastLog, c.want)
		}
	}
}
