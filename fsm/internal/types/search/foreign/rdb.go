package foreign

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/snapshot"
)

// The versions of the encoding, named for what they added.
const (
	versionOldest   = 17 // RediSearch 2.0; earlier versions stored an index as a key
	versionPaths    = 18
	versionBlobSize = 20
	versionMulti    = 21
	versionTiered   = 22
	versionShapes   = 23
	versionIndexAll = 24
	versionVamana   = 25
	versionRerank   = 27
	versionNewest   = 27
)

// The flags of an index.
const (
	storesPositions   = 0x1
	storesFields      = 0x2
	hasStopWords      = 0x8
	storesFrequencies = 0x10
	storesOffsets     = 0x40
	hasWideSchema     = 0x80
	hasSynonyms       = 0x100
	isTemporary       = 0x200
)

// languages lists the languages in the order in which RediSearch numbers them.
const languages = `english arabic basque catalan chinese danish dutch finnish french german greek hindi hungarian italian indonesian irish
	lithuanian nepali norwegian portuguese romanian russian spanish swedish tamil turkish armenian serbian yiddish tagalog malay`

// Accepts reports whether a module's auxiliary data, which is stored outside keys, contains index definitions.
func Accepts(id snapshot.ModuleID) bool { return id.Name == "ft_index0" && id.Version >= versionOldest }

// Read reads all index definitions from auxiliary data for which Accepts is true. An index that redraft cannot build is not an error: it
// is returned with its Problem set.
func Read(r *snapshot.ModuleReader) (indexes []Index, err error) {
	d := decoder{r, r.ID().Version}
	d.skip(1) // whether the data precedes or follows the keys
	for range d.elements {
		if d.version > versionNewest {
			return nil, fmt.Errorf("the newest known version is %d", versionNewest)
		}
		indexes = append(indexes, d.index())
	}
	if err := r.End(); err != nil {
		return nil, err
	}
	return indexes, nil
}

// A decoder reads the parts of definitions, and returns them as arguments of FT.CREATE.
type decoder struct {
	*snapshot.ModuleReader
	version int
}

func (d decoder) index() Index {
	name := d.text()
	flags := d.Unsigned()
	var fields []string
	for range d.elements {
		fields = append(fields, d.field()...)
	}
	options := slices.Concat(d.rule(), wordsOf(flags, flag{hasWideSchema, "MAXTEXTFIELDS"}),
		wordsOf(^flags, flag{storesPositions, "NOOFFSETS"}, flag{storesOffsets, "NOHL"}, flag{storesFields, "NOFIELDS"},
			flag{storesFrequencies, "NOFREQS"}))
	if flags&hasStopWords != 0 {
		options = append(options, counted("STOPWORDS", d.texts())...)
	}
	var synonyms lexicon.Lists
	if flags&hasSynonyms != 0 {
		synonyms = d.synonyms()
	}
	if ms := d.Unsigned(); flags&isTemporary != 0 {
		options = append(options, "TEMPORARY", strconv.FormatUint(ms/1000, 10))
	}
	x := New(name, slices.Concat(options, []string{"SCHEMA"}, fields), d.texts())
	x.synonyms = synonyms
	return x
}

// rule reads the options that say which keys are indexed, and what their languages and scores are.
func (d decoder) rule() []string {
	args := []string{"ON", d.text()}
	args = append(args, counted("PREFIX", d.texts())...)
	for _, option := range []string{"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"} {
		if d.Unsigned() != 0 {
			args = append(args, option, d.text())
		}
	}
	args = append(args, "SCORE", d.double(), "LANGUAGE", d.choice(languages))
	if d.version >= versionIndexAll {
		d.skip(1) // INDEXALL changes no result
	}
	return args
}

// synonyms reads each word with its groups, and returns the words of each group.
func (d decoder) synonyms() (groups lexicon.Lists) {
	for range d.elements {
		word := d.text()
		for _, group := range d.texts() {
			groups = groups.With(group, word)
		}
	}
	return groups
}

// elements reads a count, and yields that many times, or until reading fails. The loop's body must read at least one item.
func (d decoder) elements(yield func() bool) {
	for n := d.Unsigned(); n > 0 && d.Err() == nil && yield(); n-- {
	}
}

// skip skips n integers.
func (d decoder) skip(n int) {
	for range n {
		d.Unsigned()
	}
}

// text reads a string. Most strings are stored with their terminating NUL byte, which text removes.
func (d decoder) text() string { return strings.TrimSuffix(string(d.String()), "\x00") }

func (d decoder) texts() (list []string) {
	for range d.elements {
		list = append(list, d.text())
	}
	return list
}

func (d decoder) integer() string { return strconv.FormatUint(d.Unsigned(), 10) }

func (d decoder) double() string { return strconv.FormatFloat(d.Double(), 'g', -1, 64) }

// choice reads a number, and returns the word at that position in the space-separated list words. A number that is out of range is
// returned in decimal, so that FT.CREATE rejects it.
func (d decoder) choice(words string) string {
	n := d.Unsigned()
	list := strings.Fields(words)
	if n < uint64(len(list)) {
		return list[n]
	}
	return strconv.FormatUint(n, 10)
}

func counted(option string, list []string) []string {
	return append([]string{option, strconv.Itoa(len(list))}, list...)
}

// A flag pairs a bit in the RDB encoding with the FT.CREATE option that it stands for.
type flag struct {
	bit   uint64
	words string
}

// wordsOf returns the words of the flags that are set in bits.
func wordsOf(bits uint64, flags ...flag) (words []string) {
	for _, f := range flags {
		if bits&f.bit != 0 {
			words = append(words, strings.Fields(f.words)...)
		}
	}
	return words
}
