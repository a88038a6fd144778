package transport

import "github.com/hashicorp/raft"

// backtrack adjusts a follower's rejection so that the leader needs only a few messages to find where their logs diverge.
//
// A follower refuses entries if the entry before them does not match its log, and reports where its log ends. raft then steps back by one
// entry per message. With backtrack, each such refusal moves about four times as far back from the end of the follower's log as the
// previous one: by 1, 5, 21, 85 entries, and so on.
//
// This is safe, since a leader may begin at any entry of its log: the follower compares the preceding entry, and skips the entries that it
// already has. The leader sends at most about four times as many entries as actually differ. firstIndex is the first index of the leader's
// log: that entry is tried before a snapshot is sent.
func backtrack(sent *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, firstIndex uint64) {
	// raft sets NoRetryBackoff if the logs did not match, as opposed to a disk error.
	if resp.Success || !resp.NoRetryBackoff || resp.Term > sent.Term || sent.PrevLogEntry == 0 || resp.LastLog < sent.PrevLogEntry {
		return
	}
	back := 1 + 3*(resp.LastLog-sent.PrevLogEntry)
	resp.LastLog = sent.PrevLogEntry - min(back, sent.PrevLogEntry)
	if firstIndex < sent.PrevLogEntry {
		resp.LastLog = max(resp.LastLog, firstIndex)
	}
}
