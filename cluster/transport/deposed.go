package transport

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// raft does not wait for its replication goroutines when it steps down. One that was blocked on a slow follower may build further messages
// long afterwards. They have the old term, but their contents come from a log that the next leader has written to. A follower that is still
// in the old term would accept them. Its log would then be ahead of its term, which the next start mistakes for damage. A message that
// was read while the log was being overwritten could even combine entries of two different logs.

var errDeposed = errors.New("the term in which the sender was the leader is over")

// checkTerm returns errDeposed if this node has moved on from the term of an outgoing message. Call it after the message has been read from
// the log or the snapshot store. raft raises its term before it stores anything from another leader, so an unchanged term proves that the
// message holds nothing from a successor.
func (s *sender) checkTerm(term uint64) error {
	if s.currentTerm() > term {
		return errDeposed
	}
	return nil
}

// hasLaterEntries reports whether an incoming message has entries of a later term than its own. Only a deposed leader of a release without
// checkTerm sends one.
func hasLaterEntries(a *raft.AppendEntriesRequest) bool {
	return slices.ContainsFunc(a.Entries, func(e *raft.Log) bool { return e.Term > a.Term })
}

// coversLaterEntries reports whether an incoming snapshot covers entries of a later term than its sender's; see hasLaterEntries.
func coversLaterEntries(snapshot *raft.InstallSnapshotRequest) bool {
	return snapshot.LastLogTerm > snapshot.Term
}
