package datadir

import (
	"errors"
	"log/slog"
	"testing"
)

// TestNodeIDIsText: a new node refuses an ID with control characters. A directory that has one still opens, with its groups.
func TestNodeIDIsText(t *testing.T) {
	const id = "a\r\nrole:slave"
	o := Options{Path: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	for _, o.NodeID = range []string{id, "a\x1b[2J", "a\xff"} {
		if d, err := Open(o); !errors.Is(err, errNodeID) {
			t.Errorf("%q: got %v", o.NodeID, err)
			if err == nil {
				d.Close()
			}
		}
	}
	o.NodeID = "node é 1"
	d, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Save(func(i *Identity) { i.NodeID, i.ClusterID = id, "cluster" }); err != nil {
		t.Fatal(err)
	}
	d.Close()
	for _, o.NodeID = range []string{id, ""} {
		d, err = Open(o)
		if err != nil || d.Identity().NodeID != id {
			t.Fatalf("with the ID %q: %v", o.NodeID, err)
		}
		group, err := d.OpenGroup(1, o.Log)
		if err != nil {
			t.Fatal(err)
		}
		group.Close()
		d.Close()
	}
}
