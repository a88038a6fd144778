package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// The source changes the values meanwhile. The target has an index on the document, writes snapshots, and is restored from them.
func TestModulesMoveInPieces(t *testing.T) {
	t.Parallel()
	from := newPartsLog(t)
	to := newDataLog(from, 1)
	from.says("OK", "FT.CREATE i ON JSON SCHEMA $..n AS n NUMERIC")
	to.copyFrom(from)
	from.says("OK", "JSON.SET {x}json $ "+documentOf(400))
	from.says("OK", "BF.RESERVE {x}bloom 0.01 20000")
	from.says("#t", "BF.MADD {x}bloom"+repeated("#", 100))
	from.says(":1", "EXPIRE {x}json 1000")
	from.says(":1", "EXPIRE {x}bloom 2000")
	v, items := beginMove(from, to, slotsOf("x")), 0
	for it := v.next(smallPage); it != nil; it = v.next(smallPage) {
		if len(it) > 2*smallPage {
			t.Fatalf("an item has %d bytes", len(it))
		}
		before, written := v.to.image(), v.to.view()
		v.to.step(ownership.OK, it)
		if !bytes.Equal(written(), before) {
			t.Fatal("a piece has changed a snapshot")
		}
		v.to.check()
		items++
		if items%2 == 0 {
			v.to.reload()
		}
		if items%8 == 0 {
			from.says("OK", fmt.Sprint("JSON.SET {x}json $.list[399].n ", items%7))
			from.says("#t", fmt.Sprint("BF.ADD {x}bloom new", items))
		}
	}
	v.catchUp("the pieces", "{x}json", "{x}bloom")
	want := v.freeze().from.exactly(v.Slots)
	v.give().finish()
	if v.to.exactly(v.Slots) != want {
		t.Error("the keys have changed on their way")
	}
}

func TestPiecesOfModulesNeedTheirLevelAndType(t *testing.T) {
	t.Parallel()
	set := slotsOf("x")
	pagesOf := func(lines ...string) (pages [][]byte) {
		from := newPartsLog(t)
		to := newDataLog(from, 1)
		for _, line := range lines {
			from.says("", line)
		}
		v := beginMove(from, to, set)
		for it := v.next(smallPage); it != nil; it = v.next(smallPage) {
			_, args, _ := logitem.Read(it, nil)
			pages = append(pages, args[4])
		}
		return pages
	}
	document, filter := pagesOf("JSON.SET x $ "+documentOf(200)), pagesOf("BF.RESERVE x 0.01 3000", "BF.ADD x a")
	for _, level := range []uint64{call.LevelModules - 1, call.LevelModules} {
		target := move.Target{DB: keyspace.New(1), Slots: &set, Level: level, Codecs: ModuleCodecs(level)}
		if work, ok := target.Load(document[0]); ok != (level == call.LevelModules) || ok && work < smallPage/10 {
			t.Errorf("level %d: %v with %d units", level, ok, work)
		}
		if _, ok := target.Load(filter[1]); ok {
			t.Errorf("level %d: a document takes the piece of a filter", level)
		}
	}
}
