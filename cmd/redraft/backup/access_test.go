package backup

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption/encryptiontest"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

func newKeyAccess(t *testing.T) *Access {
	a := new(Access)
	a.Recipients, a.IdentityFile = encryptiontest.NewKey(t)
	return a
}

// TestDamagedBackupIsNotStored: encryption hides the checksum, so the backup has to be verified on its way.
func TestDamagedBackupIsNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		l, err := network.Listen(t.Context(), "tcp", "127.0.0.1:0")
		must(t, err)
		server := objectstest.NewServer(l)
		defer server.Close()
		a := newKeyAccess(t)
		a.Getenv, a.Dial = server.Getenv, network.DialContext
		good := testBackup(t, "c1", 5)
		flipped := testBackup(t, "c1", 6)
		flipped[len(flipped)-1]++
		for _, target := range []string{filepath.Join(t.TempDir(), "b.age"), server.URL("b.age")} {
			written, err := a.Write(t.Context(), target, bytes.NewReader(good), 0)
			must(t, err)
			for _, bad := range [][]byte{flipped, flipped[:len(flipped)-1], testSnapshot(6), nil} {
				if _, err := a.Write(t.Context(), target, bytes.NewReader(bad), 0); err == nil {
					t.Errorf("%q was written to %s", bad, target)
				}
			}
			if info, err := a.readInfo(t.Context(), target); err != nil || info != written {
				t.Errorf("%s has %+v, want %+v; error %v", target, info, written, err)
			}
		}
		if _, err := a.Stream(io.Discard, bytes.NewReader(flipped)); err == nil {
			t.Error("a damaged backup was streamed without an error")
		}
	})
}

// TestForeignEncryptedFileStays: not every age file is a backup.
func TestForeignEncryptedFileStays(t *testing.T) {
	a := newKeyAccess(t)
	recipients, err := a.recipients()
	must(t, err)
	r, err := recipients.Encrypt(strings.NewReader("notes"))
	must(t, err)
	foreign, err := io.ReadAll(r)
	must(t, err)
	path := filepath.Join(t.TempDir(), "notes.age")
	must(t, os.WriteFile(path, foreign, 0o600))
	if _, err := a.Write(t.Context(), path, bytes.NewReader(testBackup(t, "c1", 1)), 0); !errors.Is(err, errNoBackup) {
		t.Error(err)
	}
	wantContent(t, path, foreign)
}

func writeBackup(t *testing.T, a *Access, dir, name, cluster string, index uint64) {
	t.Helper()
	_, err := a.Write(t.Context(), filepath.Join(dir, name), bytes.NewReader(testBackup(t, cluster, index)), 0)
	must(t, err)
}

func TestEncryptedSeries(t *testing.T) {
	dir := t.TempDir()
	a := newKeyAccess(t)
	a.IdentityFile = ""
	const foreign = "backup-20200101T000000Z-2-a.rdb.age"
	writeBackup(t, a, dir, foreign, "c2", 2)
	writeBackup(t, nil, dir, "backup-20200101T000000Z-3-a.rdb", "c1", 3)
	now := time.Date(2026, 12, 17, 10, 30, 0, 0, time.UTC)
	for i, want := range [][]uint64{{3, 10}, {3, 10}, {10, 12}} { // the second start finds the backup of the first
		s := newTestService(t, dir, &testNode{id: "a", index: uint64(10 + i)})
		s.options.Access = a
		s.backUpIfDue(now.Add(time.Duration(i) * 20 * time.Minute))
		wantIndexes(t, &s.backups, want...)
	}
	want := []string{foreign, "backup-20261217T103000Z-10-a.rdb.age", "backup-20261217T111000Z-12-a.rdb.age"}
	if got := names(t, dir); !slices.Equal(got, want) {
		t.Errorf("the directory has %v", got)
	}
}

func TestFindAfterKeyRotation(t *testing.T) {
	dir := t.TempDir()
	old, current := newKeyAccess(t), newKeyAccess(t)
	writeBackup(t, old, dir, "backup-20260101T000000Z-1-a.rdb.age", "c1", 1)
	writeBackup(t, current, dir, "backup-20260102T000000Z-2-a.rdb.age", "c1", 2)
	c, err := current.Find(t.Context(), []string{dir}, "", false)
	if err != nil || len(c.groups[0].bases) != 1 || len(c.Damaged()) != 1 {
		t.Fatalf("with the current key: %+v, %v", c, err)
	}
	if _, err := old.Find(t.Context(), []string{dir}, "", false); !errors.Is(err, encryption.ErrWrongKey) {
		t.Errorf("with the old key: %v", err)
	}

	writeBackup(t, nil, dir, "earlier.rdb", "c0", 9)
	if _, err := Find([]string{dir}, ""); err == nil || !strings.Contains(err.Error(), "choose one of these clusters") {
		t.Errorf("without a key: %v", err)
	}
	_, err = Find([]string{dir}, "c0")
	must(t, err)
}
