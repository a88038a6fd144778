//go:build linux

package upgrade

import "strings"

// What levels 11 and 12 add to the directories: the change feed, and tokens.

// onceKey is in the slot that moves in a sharded cluster.
const onceKey = ballastTag + "once"

// switchFeedOn keeps changes and tokens for decades. All later writes count for the offsets in the answers.
func (w *directoryWriter) switchFeedOn() {
	w.node.MustAll("CONFIG SET changes-keep-bytes 1gb changes-keep-seconds 2000000000 once-keep-seconds 2000000000")
}

// writeOnce writes with a new token. The first call also takes the cursor for questionsOnOnce.
func (w *directoryWriter) writeOnce(token string) {
	if w.cursor == "" {
		w.cursor = w.node.Must("RAFT", "CHANGES", "NOW").([]any)[0].(string)
	}
	w.node.Must("RAFT", "ONCE", token, "INCR", onceKey)
}

func (w *directoryWriter) questionsOnOnce() [][]string {
	return [][]string{{"RAFT", "ONCE", "first", "INCR", onceKey}, {"RAFT", "CHANGES", w.cursor, "MATCH", onceKey}, {"GET", onceKey}}
}

// limitedOnce writes the forms that level 12 adds: a token of a user with an identity, the leader's limits for tokens, and an upload that
// the attempts of a token share.
func (w *directoryWriter) limitedOnce() {
	w.node.MustAll("ACL SETUSER worker on >secret ~* +@all", "CONFIG SET maxmemory 1gb")
	w.do("AUTH", "worker", "secret")
	w.do("RAFT", "ONCE", "of worker", "INCR", onceKey)
	w.do("RAFT", "ONCE", "in parts", "SET", "large once", strings.Repeat("x", 2<<20))
	w.do("RESET")
	w.node.MustAll("CONFIG SET maxmemory 0")
}
