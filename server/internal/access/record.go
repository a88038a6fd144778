package access

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The file is described in docs/internals/formats/directory.md.
const (
	fileName = "known-users"
	magic    = "redraft-users 1\n"
)

// retryPause is the time between attempts to write the file.
const retryPause = 5 * time.Second

var errDamaged = errors.New("the file is damaged")

// A Record keeps the newest users that this node has applied in the data directory. Any goroutine may use it.
type Record struct {
	disk fileutil.Disk
	path string // empty if the node has no data directory
	log  *slog.Logger
	wake chan struct{} // has a capacity of 1

	loaded   atomic.Pointer[contents] // what the file had at startup; nil if there was none, or it belongs to another cluster
	isNeeded atomic.Bool              // there is a file, or the cluster has had access control since the start
}

// contents is what the file says.
type contents struct {
	cluster string
	access  *fsm.Access
}

// Open reads the Record in the data directory dir. If dir is empty, the Record keeps nothing. A file that cannot be read is ignored with a
// warning, because it must not keep the node from rejoining its cluster.
func Open(disk fileutil.Disk, dir string, log *slog.Logger) *Record {
	r := &Record{disk: disk, log: log, wake: make(chan struct{}, 1)}
	if dir == "" {
		return r
	}
	r.path = filepath.Join(dir, fileName)
	b, err := os.ReadFile(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return r
	}
	r.isNeeded.Store(true)
	var c *contents
	if err == nil {
		c, err = decode(b)
	}
	if err != nil {
		log.Warn("the users from before the restart cannot be read; until this node has caught up, it uses those of its snapshot",
			"file", r.path, "error", err)
	}
	r.loaded.Store(c)
	return r
}

// Newest returns the users from before the restart if they are newer than applied, and otherwise applied.
func (r *Record) Newest(applied *fsm.Access) *fsm.Access {
	if c := r.loaded.Load(); c != nil && c.access.Index > applied.Index {
		return c.access
	}
	return applied
}

// SetCluster forgets the users from before the restart, unless they are those of the given cluster.
func (r *Record) SetCluster(id string) {
	if c := r.loaded.Load(); c != nil && c.cluster != id {
		r.loaded.Store(nil)
	}
}

// Changed makes Run write the file. users are the machine's users. Changed does not block.
func (r *Record) Changed(users *acl.Users) {
	first := users.Named(acl.Default)
	if len(users.All()) > 1 || !first.NeedsNoAuth() || !first.Unrestricted() {
		r.isNeeded.Store(true)
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run writes the result of current to the file after each change, and a last time when ctx ends. The node must have locked its directory.
// A cluster that has never had a password or an ACL rule gets no file.
func (r *Record) Run(ctx context.Context, cluster string, current func() *fsm.Access) {
	var saved *fsm.Access
	if c := r.loaded.Load(); c != nil {
		saved = c.access
	}
	for failing := false; r.path != ""; {
		isLast := ctx.Err() != nil
		var retry <-chan time.Time
		if a := current(); a != saved && a.Index != 0 && r.isNeeded.Load() {
			err := r.disk.WriteFile(r.path, encode(contents{cluster, a}))
			if err != nil && !failing {
				r.log.Warn("the users cannot be saved; after a restart, this node may use older ones until it has caught up", "error", err)
			}
			failing = err != nil
			if failing {
				retry = time.After(retryPause)
			} else {
				saved = a
			}
		}
		if isLast {
			return
		}
		select {
		case <-r.wake:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

func encode(c contents) []byte {
	b := wire.AppendBytes([]byte(magic), c.cluster)
	b = binary.AppendUvarint(b, c.access.Index)
	for _, u := range c.access.Users.All() {
		b = wire.AppendBytes(b, u.Name())
		b = binary.AppendUvarint(b, u.Generation())
		b = binary.AppendUvarint(b, u.Identity())
		b = wire.AppendBytes(b, acl.AppendWords(nil, u.Words()))
	}
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

func decode(b []byte) (*contents, error) {
	end := len(b) - crc32.Size
	if end < len(magic) || string(b[:len(magic)]) != magic || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return nil, errDamaged
	}
	r := wire.NewReader(b[len(magic):end])
	cluster := string(r.Bytes())
	a := &fsm.Access{Users: acl.New(), Index: r.Uvarint()}
	for r.Len() > 0 && !r.Failed() {
		name := string(r.Bytes())
		generation := r.Uvarint()
		identity := r.Uvarint()
		u, err := acl.ReadUser(name, generation, r.Bytes())
		if err != nil {
			return nil, err
		}
		a.Users.Add(u.WithIdentity(identity))
	}
	if r.Failed() {
		return nil, errDamaged
	}
	return &contents{cluster, a}, nil
}
