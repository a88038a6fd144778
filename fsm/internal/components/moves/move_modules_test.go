package moves_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// The source changes the values meanwhile. The target has an index on the document, writes snapshots, and is restored from them.
func TestModulesMoveInPieces(t *testing.T) {
	t.Parallel()
	from := machinetest.NewLatestLog(t)
	to := machinetest.NewDataLog(from, 1)
	from.Says("OK", "FT.CREATE i ON JSON SCHEMA $..n AS n NUMERIC")
	to.CopySharedFrom(from)
	from.Says("OK", "JSON.SET {x}json $ "+machinetest.DocumentOf(400))
	from.Says("OK", "BF.RESERVE {x}bloom 0.01 20000")
	from.Says("#t", "BF.MADD {x}bloom"+machinetest.Repeated("#", 100))
	from.Says(":1", "EXPIRE {x}json 1000")
	from.Says(":1", "EXPIRE {x}bloom 2000")
	v, items := machinetest.BeginMove(from, to, machinetest.SlotsOf("x")), 0
	for it := v.Next(machinetest.SmallPage); it != nil; it = v.Next(machinetest.SmallPage) {
		if len(it) > 2*machinetest.SmallPage {
			t.Fatalf("an item has %d bytes", len(it))
		}
		before, written := v.Target.Image(), v.Target.BeginSnapshot()
		v.Target.MoveStep(ownership.OK, it)
		if !bytes.Equal(written(), before) {
			t.Fatal("a piece has changed a snapshot")
		}
		v.Target.Check()
		items++
		if items%2 == 0 {
			v.Target.Reload()
		}
		if items%8 == 0 {
			from.Says("OK", fmt.Sprint("JSON.SET {x}json $.list[399].n ", items%7))
			from.Says("#t", fmt.Sprint("BF.ADD {x}bloom new", items))
		}
	}
	v.CatchUp("the pieces", "{x}json", "{x}bloom")
	want := exactly(v.Freeze().Source, v.Slots)
	v.Give().Finish()
	if exactly(v.Target, v.Slots) != want {
		t.Error("the keys have changed on their way")
	}
}

func TestPiecesOfModulesNeedTheirLevelAndType(t *testing.T) {
	t.Parallel()
	set := machinetest.SlotsOf("x")
	pagesOf := func(lines ...string) (pages [][]byte) {
		from := machinetest.NewLatestLog(t)
		to := machinetest.NewDataLog(from, 1)
		for _, line := range lines {
			from.Says("", line)
		}
		v := machinetest.BeginMove(from, to, set)
		for it := v.Next(machinetest.SmallPage); it != nil; it = v.Next(machinetest.SmallPage) {
			_, args, _ := logitem.Read(it, nil)
			pages = append(pages, args[4])
		}
		return pages
	}
	document, filter := pagesOf("JSON.SET x $ "+machinetest.DocumentOf(200)), pagesOf("BF.RESERVE x 0.01 3000", "BF.ADD x a")
	for _, level := range []uint64{call.LevelModules - 1, call.LevelModules} {
		target := move.Target{DB: keyspace.New(1), Slots: &set, Level: level, Codecs: fsm.ModuleCodecs(level)}
		if work, ok := target.Load(document[0]); ok != (level == call.LevelModules) || ok && work < machinetest.SmallPage/10 {
			t.Errorf("level %d: %v with %d units", level, ok, work)
		}
		if _, ok := target.Load(filter[1]); ok {
			t.Errorf("level %d: a document takes the piece of a filter", level)
		}
	}
}
