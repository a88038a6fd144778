package boltfile

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/redraftdb/redraft/cluster/storage/damage"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// boltContent returns all keys and values that Read finds, with keys of the form "bucket/key".
func boltContent(path string) (map[string]string, error) {
	found := map[string]string{}
	_, err := Read(path, func(bucket string, key, value []byte) error {
		found[bucket+"/"+string(key)] = string(value)
		return nil
	})
	return found, err
}

// writeBolt creates a bolt file with small and large buckets, free pages, and values that need several pages. It returns the
// content, with keys of the form "bucket/key".
func writeBolt(t testing.TB, path string, noFreelist bool) map[string]string {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: noFreelist})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{}
	put := func(bucket, key, value string) {
		t.Helper()
		err := db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			if err != nil {
				return err
			}
			return b.Put([]byte(key), []byte(value))
		})
		if err != nil {
			t.Fatal(err)
		}
		want[bucket+"/"+key] = value
	}
	put("small", "a", "1")
	for i := range 60 {
		put("large", fmt.Sprint(i), string(make([]byte, i*200)))
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return want
}

func TestReadBolt(t *testing.T) {
	for _, noFreelist := range []bool{true, false} {
		path := filepath.Join(t.TempDir(), "x.db")
		want := writeBolt(t, path, noFreelist)
		found, err := boltContent(path)
		if err != nil || len(found) != len(want) {
			t.Fatalf("Read found %d keys, want %d (error %v)", len(found), len(want), err)
		}
		for key, value := range want {
			if found[key] != value {
				t.Errorf("%s is %q, want %q", key, found[key], value)
			}
		}
	}
}

// TestReadDamagedBolt damages files at random. Read must not panic. If it finds no damage, bbolt must be able to open the file.
func TestReadDamagedBolt(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	path := filepath.Join(t.TempDir(), "x.db")
	writeBolt(t, path, false)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	noticed := 0
	for range 150 {
		broken := storagetest.Damage(append([]byte(nil), whole...), rnd.IntN(len(whole)), uint8(rnd.IntN(4)))
		if err := os.WriteFile(path, broken, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := boltContent(path)
		if _, ok := errors.AsType[*damage.Error](err); ok {
			noticed++
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		db, err := bbolt.Open(path, 0o600, nil)
		if err != nil {
			t.Fatalf("Read found no damage, but bbolt cannot open the file: %v", err)
		}
		_ = db.Close()
	}
	// Only damage to the structure of a file can be found, because bbolt has no checksums for the data. That is 20 files on
	// average, and fewer than 3 once in three million runs.
	t.Logf("Read found the damage in %d of 150 files", noticed)
	if noticed < 3 {
		t.Error("the damage was found too rarely, want at least 3 files")
	}
}

// FuzzReadBolt: whatever a file contains, Read must not panic, and must return no other error than a damage.Error.
func FuzzReadBolt(f *testing.F) {
	path := filepath.Join(f.TempDir(), "x.db")
	writeBolt(f, path, false)
	whole, err := os.ReadFile(path)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Fuzz(func(t *testing.T, b []byte) {
		path := filepath.Join(t.TempDir(), "x.db")
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := boltContent(path)
		if bad := (*damage.Error)(nil); err != nil && !errors.As(err, &bad) {
			t.Fatal(err)
		}
	})
}

func TestOpenCreatesFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new.db")
	var opened []string
	f, err := Open(path, func(name string) (*os.File, error) {
		opened = append(opened, filepath.Base(name))
		return os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got := fmt.Sprint(opened); got != "[new.db.tmp new.db]" {
		t.Errorf("it has opened %s, want a temporary name first", got)
	}
}
