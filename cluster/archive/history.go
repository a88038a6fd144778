package archive

import (
	"bytes"
	"errors"
	"fmt"
)

var errOtherHistory = errors.New("the cluster was put back to an old copy of its directories, and has gone on differently: " +
	"move its directories in archive-dir and backup-dir away")

// history is what a Writer knows of the entries that were in the archive already.
type history struct {
	found    uint64 // the last entry that resume has found
	compared uint64 // the last entry that was compared with the log
	disputed Entry  // the log entry that differed from the archive; the zero value if there is none
}

// checkHistory returns an error if the log, which has the entries from firstIndex to lastIndex, contradicts the files that resume has
// found.
//
// That happens if all nodes start from old copies of their directories. The cluster keeps its id, and uses indexes a second time. If the
// Writer continued where the archive ends, a restore would apply new entries on top of old ones, and reach a state that never existed.
//
// Comparing one entry is enough, because each command has a timestamp and a random seed. An entry that cannot be read proves nothing.
func (w *Writer) checkHistory(firstIndex, lastIndex uint64) error {
	logEntry := w.past.disputed // a saved copy, because the log may have been truncated since
	if logEntry.Index == 0 {
		index := min(lastIndex, w.past.found)
		if index < firstIndex || index <= w.past.compared {
			return nil
		}
		w.past.compared = index
		var err error
		logEntry, err = w.applied.Read(index)
		if err != nil {
			return nil
		}
	}
	w.past.disputed = Entry{}
	r, err := NewReader(w.cluster, []string{w.dir}, logEntry.Index, func(error) {})
	if err != nil {
		return err
	}
	defer r.Close()
	e, err := r.Next()
	same := e.Term == logEntry.Term && e.Kind == logEntry.Kind && bytes.Equal(e.Data, logEntry.Data)
	if err == nil && !same {
		w.past.disputed = logEntry
		return fmt.Errorf("entry %d in %s is not the one in the log; %w", logEntry.Index, w.dir, errOtherHistory)
	}
	return nil
}
