package search

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
	"github.com/redraftdb/redraft/snapshot"
)

// An IndexCollector finds the search indexes and the dictionaries in an RDB file of Redis or redraft.
type IndexCollector struct {
	found        []foreign.Index
	dictionaries []foreign.Dictionary
	basic        bool // the feature level is below call.LevelProduction
}

// CollectIndexes makes rd read Redis' index definitions and dictionaries. An index that redraft cannot build is reported as unsupported
// content. The caller must pass all auxiliary fields to ReadAux.
func CollectIndexes(rd *snapshot.Reader) *IndexCollector {
	c := new(IndexCollector)
	accepts := func(id snapshot.ModuleID) bool {
		return foreign.Accepts(id) || (foreign.HasDictionaries(id) && !c.basic)
	}
	rd.ReadModuleData(accepts, c.readModuleData)
	return c
}

// LimitTo makes c treat what Redis has written as unsupported if it needs a feature level for which hasLevel is false.
func (c *IndexCollector) LimitTo(hasLevel func(level uint64) bool) {
	c.basic = !hasLevel(call.LevelProduction)
}

func (c *IndexCollector) readModuleData(r *snapshot.ModuleReader) (unsupported []string, err error) {
	if foreign.HasDictionaries(r.ID()) {
		dictionaries, err := foreign.ReadDictionaries(r)
		c.dictionaries = append(c.dictionaries, dictionaries...)
		return nil, err
	}
	indexes, err := foreign.Read(r)
	for _, x := range indexes {
		if c.basic {
			x = foreign.Basic(x)
		}
		if x.Problem != nil {
			unsupported = append(unsupported, x.String())
		} else {
			c.found = append(c.found, x)
		}
	}
	return unsupported, err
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
	for name, words := range indexes.Dictionaries().All() {
		c.dictionaries = append(c.dictionaries, foreign.Dictionary{Name: name, Words: words})
	}
	return nil
}

// Take returns the indexes that were found since the previous call to Take. Indexes that redraft cannot build (those with a Problem) are
// left out.
func (c *IndexCollector) Take() (indexes []foreign.Index) {
	indexes, c.found = c.found, nil
	return indexes
}

// TakeDictionaries returns the FT.DICTADD commands for the dictionaries that were found since the previous call.
func (c *IndexCollector) TakeDictionaries() (commands [][][]byte) {
	for _, d := range c.dictionaries {
		commands = append(commands, d.Commands()...)
	}
	c.dictionaries = nil
	return commands
}

// TakeCommands returns the commands that create what Take and TakeDictionaries would return.
func (c *IndexCollector) TakeCommands() (commands [][][]byte) {
	for _, x := range c.Take() {
		commands = append(commands, x.Commands()...)
	}
	return append(commands, c.TakeDictionaries()...)
}
