package transport

import "github.com/hashicorp/raft"

// backtrack adjusts a follower's rejection so that the leader needs only a few messages to find where their logs diverge.
//
// A follower refuses entries if the entry before them does not match its log, and reports where its log ends. The library then tries the
// entry before, and so on, one for each message. With backtrack, each such refusal moves about four times as far back from the end of the
// follower's log as the previous one: by 1, 5, 21, 85 entries, and so on.
//
// This is safe, since a leader may begin at any entry of its log: the follower compares the preceding entry, and skips the entries that it
// already has. The leader sends at most about four times as many entries as actually differ. first is the first index of the leader's log:
// that entry is tried before a snapshot is sent.
func backtrack(sent *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, first uint64) {
	// The library sets NoRetryBackoff if the logs did not match, as opposed to a disk error.
	if resp.Success || !resp.NoRetryBackoff || resp.Term > sent.Term || sent.PrevLogEntry == 0 || resp.LastLog < sent.PrevLogEntry {
		return
	}
	back := 1 + 3*(resp.LastLog-sent.PrevLogEntry)
	resp.LastLog = sent.PrevLogEntry - min(back, sent.PrevLogEntry)
	if first < sent.PrevLogEntry {
		resp.LastLog = max(resp.LastLog, first)
	}
}
