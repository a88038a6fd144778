package fsm_test

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// indexesOnAll returns the items that create indexes on the hashes and documents of machinetest.RandomCommand.
func indexesOnAll() [][]byte {
	hashes := "FT.CREATE hashes SCHEMA"
	for i := range 12 {
		hashes += fmt.Sprintf(" field:%d %s", i, []string{"TEXT", "TAG", "NUMERIC"}[i%3])
	}
	return [][]byte{machine.Item(strings.Fields(hashes)...),
		machine.Item(strings.Fields("FT.CREATE documents ON JSON SCHEMA $..n NUMERIC $..text TEXT")...)}
}
