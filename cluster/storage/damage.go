package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/damage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// FindDamage looks for signs that the stores of the group in dir hold less than this node has acknowledged. It reads the log and the newest
// snapshot from end to end, and changes nothing. It must be called before any store is opened, and only if the stores have been created.
//
// It returns nil if it finds no damage. An error, such as a denied permission, means only that the files could not be read.
// docs/internals/consensus.md lists what is noticed.
func FindDamage(dir string, o Options) (*damage.Error, error) {
	err := o.findDamage(dir)
	if found, ok := errors.AsType[*damage.Error](err); ok {
		return found, nil
	}
	return nil, err
}

// findDamage is like FindDamage, but returns any damage as its error.
func (o *Options) findDamage(dir string) error {
	stable := filepath.Join(dir, stableFile)
	logs := filepath.Join(dir, logDir)
	term, hasTerm, err := readTerm(stable)
	if err != nil {
		return err
	}
	logFile := filepath.Join(logs, wal.ListFile)
	if o.Kind == BoltDB {
		logFile = filepath.Join(logs, boltLogFile)
	}
	hasLog, err := fileutil.Exists(logFile)
	if err != nil {
		return err
	}
	log, err := o.checkLog(logs)
	if err != nil && o.BugIgnoreLogDamage {
		log, err = wal.Extent{}, nil
	}
	if err != nil {
		return err
	}
	snapshotIndex, snapshotTerm, err := snapshots.FindUsable(dir, log.First, log.Last, o.Log)
	if err != nil && !o.BugIgnoreSnapshotDamage {
		return err
	}
	// stable.db is created before the log, and the log before the node takes part in an election. So a log without stable.db, or a term
	// without a log, means that a file was lost.
	newest := max(snapshotTerm, log.Term)
	switch {
	case !hasTerm && (hasLog || newest > 0):
		return damage.New(stable, "missing, and there is a log or a snapshot beside it")
	case term < newest:
		return damage.New(stable, "it says term %d, and there are entries of term %d", term, newest)
	case term > 0 && !hasLog:
		return damage.New(logFile, "missing, and this node has taken part in elections")
	}
	reached, err := readReached(logs)
	last := max(log.Last, snapshotIndex)
	if err == nil && last < reached && !o.BugIgnoreLogDamage {
		return damage.New(logs, "it ends with entry %d, and it has had entry %d", last, reached)
	}
	if err == nil && !hasTerm {
		return damage.New(dir, "it has neither a log nor a stable.db")
	}
	return err
}

// checkLog reads the log in dir. The error is a *damage.Error if the log is damaged or incomplete.
func (o *Options) checkLog(dir string) (wal.Extent, error) {
	if o.Kind == BoltDB {
		return checkBoltLog(filepath.Join(dir, boltLogFile), o.BugIgnoreLogDamage)
	}
	return wal.Check(dir, o.wal(nil))
}

// readTerm reads the term of this node from the file at path, and checks the file. It reports false if there is no file.
func readTerm(path string) (term uint64, exists bool, err error) {
	values, err := readSettings(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, true, damage.In(path, err)
	}
	current, vote := values[keyTerm], values[keyVote]
	if len(current) == 8 {
		term = binary.BigEndian.Uint64(current)
	}
	badTerm := current != nil && len(current) != 8
	badVote := vote != nil && (len(vote) < 8 || binary.BigEndian.Uint64(vote) > term)
	if badTerm || badVote {
		return 0, true, damage.New(path, "the term is %x, and the vote %x", current, vote)
	}
	return term, true, nil
}
