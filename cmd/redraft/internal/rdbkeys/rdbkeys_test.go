package rdbkeys

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot"
)

// payloads reads a file, and returns the payloads of the keys that have not expired, by "database/name".
func payloads(t *testing.T, content []byte, now int64) (map[string][]byte, error) {
	path := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	all := map[string][]byte{}
	return all, f.Read(t.Context(), Visitor{Key: func(k Key) error {
		if payload := k.Payload(now); payload != nil {
			all[fmt.Sprintf("%d/%s", k.DB, k.Name)] = payload
		}
		return nil
	}})
}

func build(write func(*snapshot.Writer)) []byte {
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	w.Header()
	write(w)
	_ = w.Close() // a buffer does not fail
	return b.Bytes()
}

func put(w *snapshot.Writer, key string) {
	w.Key(snapshot.TypeString, []byte(key))
	w.Text("v")
}

func expectKeys(t *testing.T, content []byte, now int64, want string) {
	t.Helper()
	all, err := payloads(t, content, now)
	if got := strings.Join(slices.Sorted(maps.Keys(all)), " "); got != want || err != nil {
		t.Errorf("at %d: got %q, %v; want %q", now, got, err, want)
	}
}

func TestDeadlines(t *testing.T) {
	t.Parallel()
	file := build(func(w *snapshot.Writer) {
		w.ExpireMS(0)
		put(w, "zero")
		w.ExpireMS(50)
		put(w, "string")
		w.Key(snapshot.TypeHash, []byte("hash"))
		w.Length(1)
		w.Text("f")
		w.Text("v")
		w.Aux(keyspace.AuxFields, []byte{100, 1, 'f'})
	})
	expectKeys(t, file, 49, "0/hash 0/string")
	expectKeys(t, file, 51, "0/hash")
	expectKeys(t, file, 101, "")
}

func TestSnapshotOfGroup(t *testing.T) {
	t.Parallel()
	owned, err := slots.Parse(fmt.Sprint(command.Slot([]byte("owned"))))
	if err != nil {
		t.Fatal(err)
	}
	expectKeys(t, build(func(w *snapshot.Writer) {
		w.Aux(auxOwnership, (&ownership.State{Owned: owned}).Encode())
		put(w, "owned")
		put(w, "other")
		w.SelectDB(1)
		put(w, "other")
	}), 1, "0/owned 1/other")
}

func TestRefusedFiles(t *testing.T) {
	t.Parallel()
	good := build(func(w *snapshot.Writer) { put(w, "k") })
	for want, content := range map[string][]byte{
		"unexpected EOF":    good[:len(good)-1],
		"other data follow": slices.Concat(good, good),
		"newer version":     build(func(w *snapshot.Writer) { w.Aux(auxFormat, []byte("999")) }),
		"behind a hash":     build(func(w *snapshot.Writer) { w.Aux(keyspace.AuxFields, nil) }),
		"a command":         []byte("VALKEY080\xf2*1\r\n$7\r\nFLUSHDB\r\n"),
	} {
		if _, err := payloads(t, content, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzRead checks that RESTORE can read every payload that is made from a file.
func FuzzRead(f *testing.F) {
	for _, server := range []string{"redis-6.2", "redis-7.4", "valkey-8.0"} {
		content, err := os.ReadFile("../../../../fsm/testdata/rdb/" + server + ".rdb")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		all, _ := payloads(t, content, 1)
		for key, payload := range all {
			in, typ, _ := snapshot.OpenPayload(payload)
			if err := keyspace.New(1).ReadKey(in, snapshot.Entry{Type: typ}, keyspace.ReadOptions{Foreign: true, StreamExtras: true}); err != nil {
				t.Errorf("%q: %v", key, err)
			}
		}
	})
}
