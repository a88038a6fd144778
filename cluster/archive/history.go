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

// checkHistory returns an error if the log, which has the entries from first to last, contradicts the files that resume has found.
//
// That happens if all nodes start from old copies of their directories. The cluster keeps its id, and uses indexes a second time. If the
// Writer continued where the archive ends, a restore would apply new entries to old ones, and reach a state that never existed.
//
// Comparing one entry is enough, because each command has a timestamp and a random seed. An entry that cannot be read proves nothing.
func (w *Writer) checkHistory(first, last uint64) error {
	own := w.past.disputed // the log may have lost it since
	if own.Index == 0 {
		index := min(last, w.past.found)
		if index < first || index <= w.past.compared {
			return nil
		}
		w.past.compared = index
		var err error
		own, err = w.applied.Read(index)
		if err != nil {
			return nil
		}
	}
	w.past.disputed = Entry{}
	r, err := NewReader(w.cluster, []string{w.dir}, own.Index, func(error) {})
	if err != nil {
		return err
	}
	defer r.Close()
	e, err := r.Next()
	same := e.Term == own.Term && e.Kind == own.Kind && bytes.Equal(e.Data, own.Data)
	if err == nil && !same {
		w.past.disputed = own
		return fmt.Errorf("entry %d in %s is not the one in the log; %w", own.Index, w.dir, errOtherHistory)
	}
	return nil
}
