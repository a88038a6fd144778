package access

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
)

func open(dir string) *Record { return Open(fileutil.Disk{}, dir, slog.New(slog.DiscardHandler)) }

// save lets a Record write users, as a node does when it stops.
func save(dir string, a *fsm.Access) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	r := open(dir)
	r.Changed(a.Users)
	r.Run(ctx, "c1", func() *fsm.Access { return a })
}

func withUser(t *testing.T, index uint64) *fsm.Access {
	u, err := acl.NewUser("app", 7, false).Change([]string{"on", "nopass", "+get"}, false)
	if err != nil {
		t.Fatal(err)
	}
	return &fsm.Access{Users: acl.New().With(u.WithIdentity(3)), Index: index}
}

// TestRecord: the saved users must apply only while they are newer than the machine's, and only in their own cluster.
func TestRecord(t *testing.T) {
	t.Parallel()
	dir, saved := t.TempDir(), withUser(t, 20)
	save(dir, &fsm.Access{Users: acl.New(), Index: 5})
	if files, _ := os.ReadDir(dir); len(files) > 0 {
		t.Errorf("a cluster without access control has the files %v", files)
	}
	save(dir, saved)
	r, older, newer := open(dir), &fsm.Access{Users: acl.New(), Index: 19}, &fsm.Access{Users: acl.New(), Index: 20}
	r.SetCluster("c1")
	u := r.Newest(older).Users.Named("app")
	if u == nil || u.Generation() != 7 || u.Identity() != 3 || !slices.Equal(u.Words(), saved.Users.Named("app").Words()) {
		t.Errorf("the saved user is %v", u)
	}
	if r.Newest(newer) != newer {
		t.Error("the saved users have replaced newer ones")
	}
	r.SetCluster("c2")
	if r.Newest(older) != older {
		t.Error("the saved users apply in another cluster")
	}
	save(dir, &fsm.Access{Users: acl.New(), Index: 30})
	if got := open(dir).Newest(older); got.Index != 30 || got.Users.Named("app") != nil {
		t.Error("the deletion of the last user was not saved")
	}
}

// TestDamagedRecord: a file with a changed byte, or a part of one, must be ignored.
func TestDamagedRecord(t *testing.T) {
	t.Parallel()
	dir, older := t.TempDir(), &fsm.Access{Users: acl.New(), Index: 1}
	whole := encode(contents{"c1", withUser(t, 20)})
	if !bytes.HasPrefix(whole, []byte("redraft-users 1\n\x02c1\x14\x03app\x07\x03")) {
		t.Errorf("the format has changed: %q", whole)
	}
	for i := range whole {
		flipped := bytes.Clone(whole)
		flipped[i] ^= 1
		for _, b := range [][]byte{flipped, whole[:i]} {
			if err := os.WriteFile(filepath.Join(dir, fileName), b, 0o600); err != nil {
				t.Fatal(err)
			}
			if open(dir).Newest(older) != older {
				t.Errorf("%q was accepted", b)
			}
		}
	}
}
