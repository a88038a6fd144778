package catalog

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// TestUpdateIsBounded: however many indexes cover a key, Update stops near its limit. No index is then wrong without saying so.
func TestUpdateIsBounded(t *testing.T) {
	const indexes, limit = 100, 2000
	var c Catalog
	ample := Limits{Room: 1 << 30}
	for i := range indexes {
		def, err := schema.Parse(bytes.Fields(fmt.Appendf(nil, "i%d PREFIX 1 %d SKIPINITIALSCAN SCHEMA t TEXT", i, i%2)))
		if err != nil {
			t.Fatal(err)
		}
		c.Create(def, 0)
	}
	db := keyspace.New(1)
	store := func(key string) {
		h := value.NewHash(db.Memory())
		h.Set([]byte("t"), []byte("some words"), value.HashLimits{})
		db.PutHash([]byte(key), h, 0)
		c.KeyChanged([]byte(key))
	}
	store("0:old")
	store("1:other")
	c.Update(db, ample)
	ref, _ := db.Find([]byte("0:old"))
	db.Delete(ref)
	c.KeyChanged([]byte("0:old"))
	store("0:new")
	if work := c.updateWithin(db, ample, limit); work > 2*limit || !c.Building() || c.Named("i99").Building() {
		t.Errorf("after %d units of work, building is %t, and %t for another prefix", work, c.Building(), c.Named("i99").Building())
	}
	for c.Building() {
		c.Build(db, ample)
	}
	for i := range indexes {
		got, want := slices.Collect(c.Named(fmt.Sprint("i", i)).Keys()), [][]string{{"0:new"}, {"1:other"}}[i%2]
		if !slices.Equal(got, want) {
			t.Errorf("index %d has %q, want %q", i, got, want)
		}
	}
}

// TestScanKeepsItsProgress: a key that does not fit restarts the scan only if the scan has passed it. Otherwise a large key that changes
// often could keep the scan from ever reaching it.
func TestScanKeepsItsProgress(t *testing.T) {
	def, err := schema.Parse(bytes.Fields([]byte("i SCHEMA t TEXT")))
	if err != nil {
		t.Fatal(err)
	}
	db := keyspace.New(1)
	for i := range 200 {
		h := value.NewHash(db.Memory())
		h.Set([]byte("t"), []byte("some words"), value.HashLimits{})
		db.PutHash(fmt.Append(nil, "{tag", i%2, "}", i), h, 0)
	}
	midway := scan{running: true}
	passed := map[string]bool{}
	for len(passed) < 50 {
		midway.cursor = db.ScanStored(midway.cursor, func(ref keyspace.Ref) { passed[string(db.Key(ref))] = true })
	}
	var c Catalog
	c.Create(def, 0)
	for i := range 200 {
		key := fmt.Append(nil, "{tag", i%2, "}", i)
		c.Named("i").scan = midway
		c.KeyChanged(key)
		c.Update(db, Limits{})
		if restarted := c.Named("i").scan != midway; restarted != passed[string(key)] {
			t.Errorf("%s: passed is %t, and restarted is %t", key, passed[string(key)], restarted)
		}
	}
}
