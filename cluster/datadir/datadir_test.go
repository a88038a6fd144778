package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/storage"
)

func testOptions(t *testing.T) Options {
	return Options{Path: t.TempDir(), Log: slog.New(slog.DiscardHandler), OnStep: func(string) error { return nil }}
}

func open(t *testing.T, o Options) *Dir {
	t.Helper()
	d, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

func TestIdentity(t *testing.T) {
	o := testOptions(t)
	d := open(t, o)
	first := d.Identity()
	if len(first.NodeID) != 40 || first.LogStore != storage.WAL {
		t.Errorf("the identity of a new directory is %+v, want an id of 40 characters and the default store", first)
	}
	if _, err := Open(o); !errors.Is(err, ErrInUse) {
		t.Errorf("opening a directory that is in use: %v", err)
	}
	if err := d.Save(func(id *Identity) { id.ClusterID = "c1" }); err != nil {
		t.Fatal(err)
	}
	d.Close()
	if again := open(t, o).Identity(); again.NodeID != first.NodeID || again.ClusterID != "c1" {
		t.Errorf("the identity was %+v and is %+v after reopening", first, again)
	}
}

func TestRefusals(t *testing.T) {
	for name, c := range map[string]struct {
		format      int
		nodeID, log string // in Options
		want        error
	}{
		"newer":           {identityFormatLoading + 1, "", "", ErrNewer},
		"another node id": {identityFormat, "n2", "", ErrNode},
		"another store":   {identityFormat, "", storage.BoltDB, ErrStore},
		"no node id":      {0, "", "", ErrDamaged},
	} {
		o := testOptions(t)
		o.NodeID, o.LogStore = c.nodeID, c.log
		raw, err := json.Marshal(Identity{Format: c.format, NodeID: "n1", ClusterID: "c1", LogStore: storage.WAL})
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(o.Path, identityFile), raw, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(o); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

// TestDamagedIdentityIsNamed: when node.json is damaged, the log must name the file under which the damaged one is kept.
func TestDamagedIdentityIsNamed(t *testing.T) {
	var said bytes.Buffer
	o := testOptions(t)
	o.NodeID = "n1"
	o.CanRejoin = true
	o.Log = slog.New(slog.NewTextHandler(&said, nil))
	path := filepath.Join(o.Path, identityFile)
	if err := os.WriteFile(path, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	open(t, o)
	kept, err := filepath.Glob(path + keptMark + "*")
	if err != nil || len(kept) != 1 || !strings.Contains(said.String(), "kept="+kept[0]) {
		t.Errorf("the damaged files are %v (error %v), want one that is named in the log: %s", kept, err, said.String())
	}
}

// TestReplaceAfterLoss takes the steps that the package comment describes. It simulates a crash after each step, and then repeats
// the recovery.
func TestReplaceAfterLoss(t *testing.T) {
	crash := errors.New("crash")
	for _, last := range []string{"recorded", "moved", "created", "made", "replaced", "done"} {
		o := testOptions(t)
		at := func(step string) error {
			if step == last {
				return crash
			}
			return nil
		}
		o.OnStep = at
		d := open(t, o)
		write(t, d.Stores(), "old")
		if err := recoverGroup(d, at); !errors.Is(err, crash) {
			t.Fatalf("crash at step %q: the recovery returned %v, want the simulated crash", last, err)
		}
		d.Close()
		last = "" // the second attempt does not crash
		d = open(t, o)
		if loss := d.Identity().Loss; loss == nil || loss.What != "first" {
			t.Errorf("node.json has the loss %+v after the crash, want the first one", loss)
		}
		if err := recoverGroup(d, at); err != nil {
			t.Fatal(err)
		}
		if got := read(d.Stores()); got != "new" {
			t.Errorf("the new group contains %q, want the new state", got)
		}
		if got := read(d.KeptPath(d.Identity().Loss)); got != "old" {
			t.Errorf("the kept data is %q, want the old state", got)
		}
		if kept := d.Kept(); !strings.HasPrefix(fmt.Sprint(kept), "["+d.KeptPath(d.Identity().Loss)) {
			t.Errorf("Kept returned %v, want the path of the old data first", kept)
		}
	}
}

// recoverGroup takes the steps of a recovery, up to the one before the record of the loss is removed. It calls at after each
// step.
func recoverGroup(d *Dir, at func(step string) error) error {
	what := "first"
	if d.Identity().Loss != nil {
		what = "second"
	}
	loss, err := d.RecordLoss(what, 0)
	if err == nil {
		err = at("recorded")
	}
	if err == nil {
		err = d.MoveAside(loss)
	}
	if err == nil {
		err = at("moved")
	}
	if err == nil {
		err = d.ReplaceStores(slog.New(slog.DiscardHandler), func(fresh string) error {
			if err := os.WriteFile(filepath.Join(fresh, "state"), []byte("new"), 0o600); err != nil {
				return err
			}
			return at("created")
		})
	}
	if err == nil {
		err = at("done")
	}
	return err
}

func write(t *testing.T, dir, state string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "state"), []byte(state), 0o600); err != nil {
		t.Fatal(err)
	}
}

func read(dir string) string {
	b, _ := os.ReadFile(filepath.Join(dir, "state"))
	return string(b)
}
