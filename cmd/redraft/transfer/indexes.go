package transfer

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
)

// An index is the definition of a search index.
type index struct {
	fsm.ForeignIndex
	hidesAliases bool     // its server does not list aliases
	hidden       []string // options that the index may have, but that its server does not show
}

// dropCommand returns the command that drops the index, and keeps its keys.
func (x index) dropCommand() command {
	if x.Temporary {
		return command{"FT.DROP", x.Name, "KEEPDOCS"}
	}
	return command{"FT.DROPINDEX", x.Name}
}

// indexSet maps names to indexes.
type indexSet map[string]index

// readIndexes returns the indexes of a server. A server without search has no indexes.
func readIndexes(ctx context.Context, s *server) (indexSet, error) {
	db := s.database(0)
	set := indexSet{}
	names, err := db.do(ctx, "FT._LIST")
	if err != nil && !isUnknown(err) {
		return nil, err
	}
	for _, name := range asTexts(names) {
		set[name], err = readIndex(ctx, s, name)
		if err != nil {
			return nil, fmt.Errorf("search index %.64q: %w", name, err)
		}
	}
	return set, nil
}

func readIndex(ctx context.Context, s *server, name string) (index, error) {
	db := s.database(0)
	info, err := db.do(ctx, "FT.INFO", name)
	if err != nil {
		return index{}, err
	}
	aliases, err := db.do(ctx, "FT.ALIASLIST", name)
	if err != nil && !isReply(err) {
		return index{}, err
	}
	shown := createArguments(info)
	x := index{ForeignIndex: fsm.NewForeignIndex(name, shown, asTexts(aliases)), hidesAliases: err != nil}
	isRedraft := s.clusterID != "" // it shows all options, and refuses FT.SYNDUMP only if its feature level has no synonyms
	if !isRedraft {
		x.hidden = hiddenOptions(shown, x.Args)
	}
	synonyms, err := db.do(ctx, "FT.SYNDUMP", name)
	switch {
	case isReply(err) && (!isRedraft || !isUnknown(err)):
		x.hidden = append(x.hidden, "synonyms")
	case err != nil && !isReply(err):
		return index{}, err
	}
	for list := asList(synonyms); len(list) >= 2; list = list[2:] {
		x.AddSynonym(asText(list[0]), asTexts(list[1]))
	}
	return x, nil
}

// indexes returns the indexes of the source and of the target. All masters of a Redis Cluster have the same indexes. Both sets are nil if
// indexes are not selected, or if the user may not read them.
func (s *sides) indexes(ctx context.Context) (from, to indexSet, err error) {
	if !s.selection.hasIndexes() {
		return nil, nil, nil
	}
	from, err = readIndexes(ctx, s.masters[0])
	if err == nil {
		to, err = readIndexes(ctx, s.target)
	}
	if hasCode(err, "NOPERM") {
		s.progress.say("warning: search indexes are left out: %v", err)
		return nil, nil, nil
	}
	return from, to, err
}

// sameDefinition reports whether other, an index of the target, has the same definition as x. It ignores the options that the source
// hides.
func (x index) sameDefinition(other index) bool {
	shown := func(args []string) (kept []string) {
		for i := 0; i < len(args); i++ {
			isName := (i > 0 && args[i-1] == "AS") || (i+1 < len(args) && args[i+1] == "AS")
			if slices.Contains(x.hidden, args[i]) && !isName {
				i++ // its value
			} else {
				kept = append(kept, args[i])
			}
		}
		return kept
	}
	sameSynonyms := slices.Contains(x.hidden, "synonyms") || reflect.DeepEqual(x.SynonymCommands(), other.SynonymCommands())
	return sameSynonyms && slices.Equal(shown(x.Args), shown(other.Args))
}

// indexDifferences returns a sentence for each index that is not the same on both sides.
func (s *sides) indexDifferences(ctx context.Context) (found []string, err error) {
	from, to, err := s.indexes(ctx)
	if err != nil {
		return nil, err
	}
	both := indexSet{}
	maps.Copy(both, to)
	maps.Copy(both, from)
	for _, x := range both.sorted() {
		_, atSource := from[x.Name]
		other, atTarget := to[x.Name]
		switch {
		case x.Problem != nil && s.SkipUnsupported: // skipped, so not a difference
		case !atSource || !atTarget || !x.sameDefinition(other):
			found = append(found, x.String()+": "+missingOr(atSource, atTarget, "the definition differs"))
		case !x.hidesAliases && !slices.Equal(x.Aliases, other.Aliases):
			found = append(found, x.String()+": the aliases differ")
		}
	}
	return found, nil
}

func (set indexSet) sorted() []index {
	return slices.SortedFunc(maps.Values(set), func(a, b index) int { return strings.Compare(a.Name, b.Name) })
}

// copyIndexes makes the target's indexes match the source's. Unless ImportOptions.Overwrite is set, the indexes that the target had at the
// first call stay as they are: the user created them as substitutes for indexes of the source.
//
// Temporary indexes are copied only in the last pass. Until then nobody queries the target, so they would expire and delete their keys.
func (im *importer) copyIndexes(ctx context.Context, lastPass bool) error {
	from, to, err := im.indexes(ctx)
	if err != nil {
		return err
	}
	if im.keptIndexes == nil {
		im.keptIndexes = maps.Clone(to)
	}
	if !lastPass {
		maps.DeleteFunc(from, func(_ string, x index) bool { return x.Temporary })
	}
	var removals []command // sent before anything is created, because an alias may have moved to another index
	for _, old := range to.sorted() {
		_, kept := im.keptIndexes[old.Name]
		x, wanted := from[old.Name]
		switch {
		case kept:
			delete(from, old.Name)
		case x.Problem != nil:
			im.progress.say("warning: redraft cannot build %v, and keeps the index that it has", x)
			delete(from, old.Name)
		case !wanted || !x.sameDefinition(old):
			removals = append(removals, old.dropCommand())
			delete(to, old.Name)
		case !x.hidesAliases:
			for _, alias := range without(old.Aliases, x.Aliases) {
				removals = append(removals, command{"FT.ALIASDEL", alias})
			}
		}
	}
	for _, c := range removals {
		if _, err := im.target.database(0).do(ctx, c...); err != nil {
			return err
		}
	}
	return im.createIndexes(ctx, from, to)
}

// addIndexes creates the indexes whose names the target lacks.
func (a *adder) addIndexes(ctx context.Context, from indexSet) error {
	if len(from) == 0 {
		return nil
	}
	to, err := readIndexes(ctx, a.target)
	if err != nil {
		return err
	}
	for name := range to {
		delete(from, name)
	}
	return a.createIndexes(ctx, from, to)
}

// createIndexes creates the indexes and aliases that are in atSource but not in atTarget.
func (s *sides) createIndexes(ctx context.Context, atSource, atTarget indexSet) error {
	var taken []string // the aliases of indexes that stay as they are
	for _, x := range atTarget {
		if _, updated := atSource[x.Name]; !updated {
			taken = append(taken, x.Aliases...)
		}
	}
	for _, x := range atSource.sorted() {
		old, exists := atTarget[x.Name]
		if !exists {
			created, err := s.createIndex(ctx, x)
			if err != nil {
				return err
			}
			if !created {
				continue
			}
		}
		for _, alias := range without(without(x.Aliases, old.Aliases), taken) {
			if _, err := s.target.database(0).do(ctx, "FT.ALIASUPDATE", alias, x.Name); err != nil {
				return fmt.Errorf("%v: %w", x, err)
			}
		}
	}
	return nil
}

// createIndex creates an index without its aliases. If redraft cannot build the index, it returns an error, or skips the index if
// SkipUnsupported is set.
func (s *sides) createIndex(ctx context.Context, x index) (created bool, err error) {
	if x.Problem == nil {
		switch err := s.define(ctx, x.ForeignIndex); {
		case isUnknown(err), strings.HasSuffix(replyText(err), " is not supported"): // the cluster's feature level is too low
			x.Problem = err
		case err != nil:
			return false, fmt.Errorf("%v: %w", x, err)
		}
	}
	switch {
	case x.Problem != nil && !s.SkipUnsupported:
		return false, fmt.Errorf("redraft cannot build %v; create another index with that name first, or add --skip-unsupported", x)
	case x.Problem != nil:
		s.progress.say("skipped %v", x)
	case x.hidesAliases:
		s.progress.say("created %v; the source does not list aliases, so add them with FT.ALIASADD", x)
	default:
		s.progress.say("created %v", x)
	}
	if x.Problem == nil && len(x.hidden) > 0 {
		s.progress.say("warning: the source does not show %s; if %v has any of that, its copy differs", strings.Join(x.hidden, ", "), x)
	}
	return x.Problem == nil, nil
}

// define creates an index with its synonyms. Whatever x.Args leave open gets the value that it has in Redis, not the target's default.
func (s *sides) define(ctx context.Context, x fsm.ForeignIndex) error {
	create := func(args []string) error {
		c := command{"FT.CREATE", x.Name}
		for _, arg := range args {
			c = append(c, arg)
		}
		_, err := s.target.database(0).do(ctx, c...)
		return err
	}
	err := create(slices.Concat(x.RedisOptions(), x.Args))
	if strings.Contains(replyText(err), "Unknown argument `TOKENIZER`") { // below feature level 12, the defaults are those of Redis
		err = create(x.Args)
	}
	if err != nil && !strings.Contains(replyText(err), "Index already exists") { // a retry gets this if the first reply was lost
		return err
	}
	return s.runAtTarget(ctx, x.SynonymCommands())
}

// runAtTarget runs commands in database 0 of the target.
func (s *sides) runAtTarget(ctx context.Context, commands [][][]byte) error {
	for _, args := range commands {
		var c command
		for _, arg := range args {
			c = append(c, string(arg))
		}
		if _, err := s.target.database(0).do(ctx, c...); err != nil {
			return err
		}
	}
	return nil
}

// without returns the texts that are not among others.
func without(texts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(others, text) })
}
