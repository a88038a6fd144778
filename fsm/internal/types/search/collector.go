package search

import (
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
	"github.com/redraftdb/redraft/snapshot"
)

// An IndexCollector finds the search indexes in an RDB file of Redis or redraft.
type IndexCollector struct{ found []foreign.Index }

// CollectIndexes makes rd read Redis' index definitions. An index that redraft cannot build is reported as unsupported content.
// The caller must pass all auxiliary fields to ReadAux.
func CollectIndexes(rd *snapshot.Reader) *IndexCollector {
	c := new(IndexCollector)
	rd.ReadModuleData(foreign.Accepts, func(r *snapshot.ModuleReader) (unsupported []string, err error) {
		indexes, err := foreign.Read(r)
		for _, x := range indexes {
			if x.Problem != nil {
				unsupported = append(unsupported, x.String())
			} else {
				c.found = append(c.found, x)
			}
		}
		return unsupported, err
	})
	return c
}

// ReadAux reads the auxiliary field that holds redraft's indexes, and ignores all others.
func (c *IndexCollector) ReadAux(name string, value []byte) error {
	if name != FieldIndexes {
		return nil
	}
	indexes, err := catalog.Decode(value)
	if err != nil {
		return err
	}
	aliases := map[string][]string{}
	for _, a := range indexes.Aliases() {
		aliases[a.Index] = append(aliases[a.Index], a.Name)
	}
	for _, x := range indexes.All() {
		c.found = append(c.found, foreign.Of(x.Definition(), aliases[x.Name()]))
	}
	return nil
}

// Take returns the indexes that were found since the previous call to Take. Indexes that redraft cannot build (those with a Problem) are
// left out.
func (c *IndexCollector) Take() (indexes []foreign.Index) {
	indexes, c.found = c.found, nil
	return indexes
}
