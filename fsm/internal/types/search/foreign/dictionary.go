package foreign

import (
	"slices"

	"github.com/redraftdb/redraft/snapshot"
)

// A Dictionary is a list of words for FT.SPELLCHECK.
type Dictionary struct {
	Name  string
	Words []string
}

// wordsPerCommand keeps a command that adds words within the size of an entry, and its work within the default limit.
const wordsPerCommand = 200

// Commands returns the FT.DICTADD commands that fill the dictionary.
func (d Dictionary) Commands() (commands [][][]byte) {
	for words := range slices.Chunk(d.Words, wordsPerCommand) {
		commands = append(commands, toBytes(append([]string{"FT.DICTADD", d.Name}, words...)...))
	}
	return commands
}

// HasDictionaries reports whether a module's auxiliary data contains dictionaries.
func HasDictionaries(id snapshot.ModuleID) bool { return id.Name == "scdtype00" && id.Version <= 1 }

// afterKeys marks auxiliary data that follows the keys of a file.
const afterKeys = 2

// ReadDictionaries reads auxiliary data for which HasDictionaries is true.
func ReadDictionaries(r *snapshot.ModuleReader) (all []Dictionary, err error) {
	d := decoder{r, r.ID().Version}
	if d.Unsigned() == afterKeys { // the data before the keys is empty
		for range d.elements {
			all = append(all, d.dictionary())
		}
	}
	if err := r.End(); err != nil {
		return nil, err
	}
	return all, nil
}

func (d decoder) dictionary() Dictionary {
	dictionary := Dictionary{Name: d.text()}
	for range d.elements {
		dictionary.Words = append(dictionary.Words, d.text())
		d.Double() // a score, which nothing uses
	}
	return dictionary
}
