package export_test

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func TestExportHasOnlyData(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamRequirePass, Value: "secret"})
	l.DB = 5
	l.Ask("HSETEX", "k", "EX", "10", "FIELDS", "1", "f", "v")
	export, err := l.M.Export()
	if err != nil {
		t.Fatal(err)
	}
	defer export.Release()
	at := l.Position
	l.Ask("SET", "later", "v")
	var file bytes.Buffer
	if err := export.Write(&file, fsm.ExportOptions{ReplicationID: "id"}); err != nil || export.Position != at {
		t.Fatalf("got %v at %v, want %v", err, export.Position, at)
	}
	for text, want := range map[string]bool{"repl-stream-db\x015": true, "redraft": false, "secret": false, "later": false} {
		if bytes.Contains(file.Bytes(), []byte(text)) != want {
			t.Errorf("%q in the export: want %v", text, want)
		}
	}
}
