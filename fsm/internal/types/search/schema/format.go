package schema

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// Args returns FT.CREATE arguments that Parse turns back into an equal definition. Equal definitions have equal arguments.
func (d *Definition) Args() [][]byte {
	var c commandLine
	if d.OnJSON {
		c.add(d.Name, "ON", "JSON")
	} else {
		c.add(d.Name, "ON", "HASH")
	}
	c.addList("PREFIX", d.Prefixes)
	if d.Filter != "" {
		c.add("FILTER", d.Filter)
	}
	if d.StrictNaN {
		c.add("STRICTNAN")
	}
	c.add("LANGUAGE", d.Language.String(), "SCORE", text.FormatNumber(d.Score))
	for _, p := range d.properties() {
		if p.source.Identifier != "" {
			c.add(p.name, p.source.Identifier)
		}
	}
	c.addFlags(d.flags())
	c.addAnalysis(d.Analysis)
	if d.MaxIdle > 0 {
		c.add("TEMPORARY", strconv.Itoa(d.MaxIdle))
	}
	if d.CustomStopWords {
		c.addList("STOPWORDS", d.StopWords)
	}
	c.add("SCHEMA")
	for i := range d.Fields {
		c.addField(&d.Fields[i])
	}
	return c
}

// A commandLine collects arguments.
type commandLine [][]byte

func (c *commandLine) add(args ...string) {
	for _, arg := range args {
		*c = append(*c, []byte(arg))
	}
}

func (c *commandLine) addList(name string, list []string) {
	c.add(name, strconv.Itoa(len(list)))
	c.add(list...)
}

func (c *commandLine) addFlags(flags []flag) {
	for _, f := range flags {
		if *f.set {
			c.add(f.name)
		}
	}
}

func (c *commandLine) addField(f *Field) {
	c.add(f.Identifier, "AS", f.Name, f.Kind.String())
	switch {
	case f.Kind == Text:
		c.add("WEIGHT", text.FormatNumber(f.Weight))
	case f.Kind == Tag && f.Separator != 0:
		c.add("SEPARATOR", string([]byte{f.Separator}))
	case f.Kind == Vector:
		c.addList(f.Vector.Algorithm.String(), f.vectorArgs())
	case f.Kind == Shape:
		c.add(f.SystemName())
	}
	if f.Phonetic != "" {
		c.add("PHONETIC", f.Phonetic)
	}
	c.addFlags(f.flags())
}
