package entry

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"
)

// Check verifies the checksum of an entry of type raft.LogCommand. Entries of other types are the Raft library's own and have no checksum.
func Check(l *raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	end := len(l.Data) - ChecksumSize
	if end < 0 {
		return ErrShort
	}
	if Checksum(l.Data[:end]) != binary.LittleEndian.Uint32(l.Data[end:]) {
		return ErrChecksum
	}
	return nil
}

// Reader is the part of a raft.LogStore that reads entries.
type Reader interface {
	GetLog(index uint64, l *raft.Log) error
}

// Read reads an entry from a log on disk into l. It does not verify the checksum.
//
// The decoders of the log stores may panic on damaged bytes; Read returns an error then. The decoder of raft-boltdb writes
// into the slice that l already has, which may belong to an entry in memory. So Read clears l first.
func Read(log Reader, index uint64, l *raft.Log) (err error) {
	*l = raft.Log{}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("it cannot be decoded: %v", cause)
		}
	}()
	if err := log.GetLog(index, l); err != nil {
		return err
	}
	if l.Index != index {
		return ErrIndex
	}
	return nil
}

// IsUnreadable reports whether l stands for an entry that could not be read from disk: a command without any bytes. The
// log store returns such an entry because the Raft library would panic on an error. Every real command has bytes.
func IsUnreadable(l *raft.Log) bool { return l.Type == raft.LogCommand && len(l.Data) == 0 }
