package storage

import (
	"encoding/binary"
	"fmt"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/boltfile"
	"github.com/redraftdb/redraft/cluster/storage/damage"
)

const (
	// settingsBucket is the bucket in which raft-boltdb keeps settings.
	settingsBucket = "conf"
	// settingsSum is the name under which the checksum is stored. Its value is the number of the transaction that wrote it (8 bytes), then
	// a CRC-32C of that number and all other names and values (4 bytes). Both are little-endian.
	settingsSum = "redraft-sum"
)

// settings is a small bolt database of names and values, in the format of raft-boltdb. Bolt has no checksums for its content, so each write
// also stores a checksum of all settings.
//
// If a version of redraft without checksums writes to the file, it leaves a stale checksum behind. A stale checksum is ignored. It is
// recognized by its transaction number, which differs from the file's last transaction.
type settings struct {
	db   *bbolt.DB
	disk fileutil.Disk
	path string
}

func openSettings(disk fileutil.Disk, path string) (*settings, error) {
	return boltfile.OpenOn(disk, path, func(path string) (*settings, error) {
		db, err := bbolt.Open(path, 0o600, boltfile.Options())
		if err != nil {
			return nil, err
		}
		err = db.Update(func(tx *bbolt.Tx) error {
			if _, err := tx.CreateBucketIfNotExists([]byte(settingsBucket)); err != nil {
				return err
			}
			return writeSum(tx)
		})
		if err != nil {
			_ = db.Close()
			return nil, err
		}
		return &settings{db: db, disk: disk, path: path}, nil
	})
}

// Set writes a value, and returns when it is on disk.
func (s *settings) Set(name, value []byte) error {
	put := func(tx *bbolt.Tx) error {
		if err := tx.Bucket([]byte(settingsBucket)).Put(name, value); err != nil {
			return err
		}
		return writeSum(tx)
	}
	return s.disk.Transact(s.path, func() error { return s.db.Update(put) })
}

// writeSum writes the checksum.
func writeSum(tx *bbolt.Tx) error {
	b := tx.Bucket([]byte(settingsBucket))
	summed := appendTx(nil, uint64(tx.ID()))
	err := b.ForEach(func(name, value []byte) error {
		summed = appendSetting(summed, name, value)
		return nil
	})
	if err != nil {
		return err
	}
	return b.Put([]byte(settingsSum), binary.LittleEndian.AppendUint32(appendTx(nil, uint64(tx.ID())), entry.Checksum(summed)))
}

// appendTx appends the number of a transaction to the input of the checksum.
func appendTx(b []byte, tx uint64) []byte { return binary.LittleEndian.AppendUint64(b, tx) }

// appendSetting appends a name and its value to the input of the checksum. It skips the checksum's own setting.
func appendSetting(b, name, value []byte) []byte {
	if string(name) == settingsSum {
		return b
	}
	return fmt.Appendf(b, "%q=%q\n", name, value)
}

// Get reads a value. If there is none, it returns raftboltdb.ErrKeyNotFound, which raft recognizes.
func (s *settings) Get(name []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		stored := tx.Bucket([]byte(settingsBucket)).Get(name)
		if stored == nil {
			return raftboltdb.ErrKeyNotFound
		}
		value = append([]byte{}, stored...)
		return nil
	})
	return value, err
}

// GetUint64 reads a number.
func (s *settings) GetUint64(name []byte) (uint64, error) {
	b, err := s.Get(name)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("%s is no number: %x", name, b)
	}
	return binary.BigEndian.Uint64(b), nil
}

// Close closes the file.
func (s *settings) Close() error { return s.db.Close() }

// readSettings reads and verifies all settings of the file at path without opening it as a database. The error is a
// *damage.Error if they are damaged.
func readSettings(path string) (map[string][]byte, error) {
	values := map[string][]byte{}
	var all []byte
	tx, err := boltfile.Read(path, func(bucket string, name, value []byte) error {
		if bucket == settingsBucket {
			values[string(name)] = append([]byte{}, value...)
			all = appendSetting(all, name, value)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	sum := values[settingsSum]
	if len(sum) != 8+entry.ChecksumSize || binary.LittleEndian.Uint64(sum) != tx {
		return values, nil // written by a version without checksums
	}
	if entry.Checksum(append(appendTx(nil, tx), all...)) != binary.LittleEndian.Uint32(sum[8:]) {
		return nil, damage.Errorf("the checksum of term and vote is wrong")
	}
	return values, nil
}
