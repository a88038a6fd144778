package migrate

import (
	"maps"
	"testing"
)

func TestMayHaveWritten(t *testing.T) {
	t.Parallel()
	const offset, changes, saved = "master_repl_offset", "rdb_changes_since_last_save", "rdb_last_save_time"
	before := fields{"master_replid": "a", offset: "100", changes: "7", saved: "1"}
	for _, c := range []struct {
		name    string
		changed fields
		want    bool
	}{
		{"nothing", nil, false},
		{"a save", fields{changes: "0", saved: "2"}, false},
		{"a ping to a replica", fields{offset: "114"}, false},
		{"a write", fields{offset: "150", changes: "8"}, true},
		{"a save, and as many writes as before", fields{offset: "400", saved: "2"}, true},
		{"another change of role", fields{"master_replid2": "c"}, true},
	} {
		after := fields{"master_replid": "b", "master_replid2": "a", "second_repl_offset": "101", offset: "100", changes: "7", saved: "1"}
		maps.Copy(after, c.changed)
		if got := mayHaveWritten(before, after); got != c.want {
			t.Errorf("after %s: got %v, want %v", c.name, got, c.want)
		}
	}
}
