//go:build linux

package upgrade

// What level 11 adds to the directories: the change feed, and tokens.

// onceKey is in the slot that moves in a spread cluster.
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
