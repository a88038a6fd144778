package admin

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
)

// TestMigrateUsesOnlyDeclaredKeys is TestHandlersUseOnlyDeclaredKeys of package fsm for MIGRATE.
func TestMigrateUsesOnlyDeclaredKeys(t *testing.T) {
	t.Parallel()
	table, err := command.NewTable(new(Migrate).Commands()...)
	if err != nil {
		t.Fatal(err)
	}
	words := bytes.Split([]byte("KEYS keys AUTH AUTH2 COPY REPLACE k "), []byte(" "))
	rnd, valid := rand.New(rand.NewPCG(12, 6)), 0
	for range 20_000 {
		args := [][]byte{[]byte("migrate"), words[0], words[0], words[len(words)-1-rnd.IntN(2)], []byte("0"), []byte("1")}
		for range rnd.IntN(8) {
			args = append(args, words[rnd.IntN(len(words))])
		}
		m, problem := parseMigration(args)
		if problem != "" {
			continue
		}
		valid++
		declared, _ := table.Named("migrate").AppendKeys(nil, args)
		for _, k := range m.keys {
			if !slices.ContainsFunc(declared, func(key []byte) bool { return bytes.Equal(key, k.key) }) {
				t.Fatalf("%q declares %q, and moves %q", args, declared, k.key)
			}
		}
		if len(m.keys) > 0 && table.Named("migrate").SlotOf(args) == command.NoSlot {
			t.Fatalf("%q has no slot", args)
		}
	}
	if valid < 1000 {
		t.Errorf("only %d commands were valid", valid)
	}
}
