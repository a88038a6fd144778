package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/boltfile"
	"github.com/redraftdb/redraft/cluster/storage/damage"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// boltLogBucket is the bucket in which raft-boltdb keeps entries, keyed by their big-endian index.
const boltLogBucket = "logs"

// openBoltLog opens a log of the kind boltdb.
func openBoltLog(disk fileutil.Disk, path string) (*boltLog, error) {
	store, err := boltfile.OpenOn(disk, path, func(path string) (*raftboltdb.BoltStore, error) {
		return raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltfile.Options()})
	})
	if err != nil {
		return nil, err
	}
	return &boltLog{BoltStore: store, disk: disk, path: path}, nil
}

// boltLog is a log of the kind boltdb. Each change runs in Disk.Transact.
type boltLog struct {
	*raftboltdb.BoltStore
	disk fileutil.Disk
	path string
}

// StoreLog implements raft.LogStore.
func (l *boltLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (l *boltLog) StoreLogs(entries []*raft.Log) error {
	return l.disk.Transact(l.path, func() error { return l.BoltStore.StoreLogs(entries) })
}

// DeleteRange implements raft.LogStore.
func (l *boltLog) DeleteRange(first, last uint64) error {
	return l.disk.Transact(l.path, func() error { return l.BoltStore.DeleteRange(first, last) })
}

// readOnlyBoltLog is a log of the kind boltdb that is open for reading. It has a shared lock on its file.
type readOnlyBoltLog struct {
	*raftboltdb.BoltStore
	file *os.File // BoltStore closes it
}

// openBoltLogReadOnly opens a log whose file boltfile.Read has found to be sound.
func openBoltLogReadOnly(path string) (*readOnlyBoltLog, error) {
	var file *os.File
	open := func(name string, flag int, mode fs.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, mode)
		return file, err
	}
	store, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{ReadOnly: true, OpenFile: open}})
	if err != nil {
		return nil, err
	}
	return &readOnlyBoltLog{BoltStore: store, file: file}, nil
}

// Close unlocks the file and closes it. bbolt closes a read-only file without unlocking it. That leaves the file locked while a child
// process, between fork and exec, has a copy of the descriptor.
func (l *readOnlyBoltLog) Close() error {
	return errors.Join(syscall.Flock(int(l.file.Fd()), syscall.LOCK_UN), l.BoltStore.Close())
}

// checkBoltLog reads a log of the kind boltdb. The error is a *damage.Error if the log is damaged or incomplete.
func checkBoltLog(path string, ignoreDamage bool) (log wal.Extent, err error) {
	_, err = boltfile.Read(path, func(bucket string, key, _ []byte) error {
		if bucket != boltLogBucket {
			return nil
		}
		if len(key) != 8 {
			return damage.Errorf("%x is no index of an entry", key)
		}
		index := binary.BigEndian.Uint64(key)
		if log.First == 0 {
			log.First = index
		} else if index != log.Last+1 {
			return damage.Errorf("entries %d to %d are missing", log.Last+1, index-1)
		}
		log.Last = index
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return log, nil
	}
	if err != nil || log.Last == 0 {
		return log, damage.In(path, err)
	}
	store, err := openBoltLogReadOnly(path)
	if err != nil {
		return log, err
	}
	defer func() { _ = store.Close() }() // it was only read
	for i := log.First; i <= log.Last; i++ {
		var e raft.Log
		if err := readEntry(store, i, &e, ignoreDamage); err != nil {
			return log, damage.New(path, "entry %d: %v", i, err)
		}
		log.Term = max(log.Term, e.Term)
	}
	return log, nil
}

// openDamagedBoltLog opens a log of the kind boltdb for reading, and returns its last index. The log is nil if there is no file. It is also
// nil if the file's structure is damaged, because bbolt would crash on it. In that case damageText describes the damage.
func openDamagedBoltLog(path string) (log *readOnlyBoltLog, last uint64, damageText string, err error) {
	_, err = boltfile.Read(path, func(bucket string, key, _ []byte) error {
		if bucket == boltLogBucket && len(key) == 8 {
			last = binary.BigEndian.Uint64(key)
		}
		return nil
	})
	var bad *damage.Error
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, 0, "", nil
	case errors.As(damage.In(path, err), &bad):
		return nil, 0, bad.Why, nil
	case err != nil:
		return nil, 0, "", err
	}
	log, err = openBoltLogReadOnly(path)
	return log, last, "", err
}
