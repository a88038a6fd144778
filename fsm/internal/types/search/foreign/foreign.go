// Package foreign reads index definitions that come from RediSearch: from its RDB files, and from its replication stream.
//
// RediSearch stores only definitions, and indexes the keys again when it loads them. So an index is converted to the commands that
// create it. This package translates every option that affects results. Package schema then decides whether redraft
// can build the index.
package foreign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// An Index is the definition of an index, with its aliases.
type Index struct {
	Name      string
	Args      []string // the arguments after the name in FT.CREATE; equal definitions have equal arguments
	Aliases   []string // sorted
	Temporary bool     // the index deletes its keys when it expires or is dropped
	Problem   error    // why redraft cannot build the index; if set, Args is nil

	synonyms lexicon.Lists // the words of each group
}

// New returns the index that FT.CREATE would create. args are the arguments after the name. If they are rejected, the result has a
// Problem.
func New(name string, args, aliases []string) Index {
	def, err := schema.Create(toBytes(append([]string{name}, args...)...), schema.Defaults{Analysis: schema.RedisAnalysis()})
	if err != nil {
		return Index{Name: name, Problem: errors.New(strings.TrimPrefix(err.Error(), "ERR "))}
	}
	return Of(def, aliases)
}

// Of returns the index for a definition. It drops SKIPINITIALSCAN, as Redis does when it loads an RDB file, because the existing keys
// must be indexed again.
func Of(def *schema.Definition, aliases []string) Index {
	scanning := *def
	scanning.SkipInitialScan = false
	x := Index{Name: def.Name, Aliases: slices.Sorted(slices.Values(aliases)), synonyms: def.Synonyms.Groups()}
	x.Temporary = def.MaxIdle > 0
	for _, arg := range scanning.Args()[1:] {
		x.Args = append(x.Args, string(arg))
	}
	return x
}

// Basic returns an index as a cluster below feature level 12 sees it: with a Problem if it needs that level.
func Basic(x Index) Index {
	if x.Problem != nil {
		return x
	}
	_, err := schema.Create(toBytes(append([]string{x.Name}, x.Args...)...), schema.Defaults{Analysis: schema.RedisAnalysis(), Basic: true})
	if err != nil || x.synonyms.Len() > 0 {
		return Index{Name: x.Name, Problem: errors.New("it needs feature level 12")}
	}
	return x
}

// Commands returns FT.CREATE, FT.SYNUPDATE for the synonyms, and FT.ALIASADD for each alias. They are meant to run as another server's
// commands, for which FT.CREATE has the defaults of Redis. The index must have no Problem.
func (x Index) Commands() [][][]byte {
	commands := [][][]byte{toBytes(append([]string{"FT.CREATE", x.Name}, x.Args...)...)}
	commands = append(commands, x.SynonymCommands()...)
	for _, alias := range x.Aliases {
		commands = append(commands, toBytes("FT.ALIASADD", alias, x.Name))
	}
	return commands
}

// RedisOptions returns the options that a client must put before Args, so that the index does not get the defaults of the cluster.
func (Index) RedisOptions() []string { return schema.RedisAnalysis().Options() }

// AddSynonym adds a word to groups of synonyms.
func (x *Index) AddSynonym(word string, groups []string) {
	for _, group := range groups {
		x.synonyms = x.synonyms.With(group, word)
	}
}

// SynonymCommands returns the FT.SYNUPDATE commands among Commands. Equal synonyms have equal commands.
func (x Index) SynonymCommands() (commands [][][]byte) {
	for group, all := range x.synonyms.All() {
		for words := range slices.Chunk(all, wordsPerCommand) {
			commands = append(commands, toBytes(append([]string{"FT.SYNUPDATE", x.Name, group, "SKIPINITIALSCAN"}, words...)...))
		}
	}
	return commands
}

// String names the index and its problem. The result is safe to print.
func (x Index) String() string {
	if x.Problem != nil {
		return fmt.Sprintf("the search index %.64q (%.200q)", x.Name, x.Problem)
	}
	return fmt.Sprintf("the search index %.64q", x.Name)
}

func toBytes(words ...string) (args [][]byte) {
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}
