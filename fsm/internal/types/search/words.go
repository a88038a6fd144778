package search

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
)

// wordCommands declares the commands on synonyms and dictionaries.
func wordCommands() []*command.Spec {
	const perWord = "O(N*log(M)) for N words in the command and M stored words"
	shared := command.Spread{Scope: command.ScopeShared}
	hooks := &call.IndexHooks{}
	specs := []*command.Spec{
		{Name: "ft.synupdate", Usage: "index:string synonym_group_id:string [SKIPINITIALSCAN] term [term ...]", Complexity: perWord,
			Summary: "Add words to a group of synonyms", Flags: defineFlags | command.DenyOOM, Hooks: hooks,
			Handler: redefining(synUpdateCommand), Differs: "The synonyms apply to all documents at once, even with SKIPINITIALSCAN."},
		{Name: "ft.syndump", Usage: "index:string", Complexity: "O(N) for N synonyms",
			Summary: "List the synonyms of a search index, each with its groups", Flags: command.ReadOnly, Hooks: hooks,
			Handler: call.Handler(synDumpCommand)},
		{Name: "ft.dictadd", Usage: "dict term [term ...]", Complexity: perWord, Summary: "Add words to a dictionary for FT.SPELLCHECK",
			Flags: defineFlags | command.DenyOOM, Hooks: hooks, Handler: redefining(dictAddCommand)},
		{Name: "ft.dictdel", Usage: "dict term [term ...]", Complexity: perWord, Summary: "Delete words from a dictionary",
			Flags: defineFlags, Hooks: hooks, Handler: redefining(dictDelCommand)},
		{Name: "ft.dictdump", Usage: "dict", Complexity: "O(N) for N words", Summary: "List the words of a dictionary",
			Flags: command.ReadOnly, Handler: call.Handler(dictDumpCommand)},
	}
	for _, s := range specs {
		s.Since = "8.0.0"
		s.Categories = onlyInSearch
		s.Level = call.LevelProduction
		s.Spread = shared
	}
	return specs
}

// workWord is the work of adding a short word to a list, or of deleting it.
const workWord = 2 * call.WorkStore

// readWords returns the arguments as words for the named list, without empty and repeated ones, and counts the work of changing the list.
// If an argument is too long, it replies with an error instead.
func readWords(ctx *call.Context, name []byte, args [][]byte, normalize func(string) string) (words []string, ok bool) {
	for _, arg := range args {
		ctx.Spend(workWord + int64(len(name)+len(arg)))
		word := normalize(string(arg))
		if max(len(name), len(word)) > lexicon.MaxWord {
			ctx.OverLimit(errLongWord())
			return nil, false
		}
		if word != "" {
			words = append(words, word)
		}
	}
	slices.Sort(words)
	return slices.Compact(words), true
}

func verbatim(word string) string { return word }

// makeRoom reports whether the words that a list lacks fit, if each is stored the given number of times. If not, it replies with an error.
func makeRoom(ctx *call.Context, lists lexicon.Lists, name string, words []string, copies int64) bool {
	var need int64
	for _, word := range words {
		if !lists.Has(name, word) {
			need += copies * lexicon.WordBytes(name, word)
		}
	}
	if indexesFor(ctx).WordBytes()+need > lexicon.MaxBytes {
		ctx.OverLimit(errManyWords())
		return false
	}
	ctx.NeedRoom(need)
	return true
}

func synUpdateCommand(ctx *call.Context) {
	x := lookup(ctx, ctx.Args[1], errNoSuchIndex(ctx.Args[1]))
	if x == nil {
		return
	}
	def, group, terms := x.Definition(), string(ctx.Args[2]), ctx.Args[3:]
	if command.IsWord(terms[0], "SKIPINITIALSCAN") {
		terms = terms[1:]
	}
	words, ok := readWords(ctx, ctx.Args[2], terms, func(word string) string { return def.Language.Spelling(def.Tokenizer.Term(word)) })
	if !ok || !makeRoom(ctx, def.Synonyms.Groups(), group, words, 2) {
		return
	}
	ctx.Spend(int64(len(def.Fields)))
	indexesFor(ctx).Alter(x, def.WithSynonyms(def.Synonyms.With(group, words...)), false)
	redefined(ctx)
	ctx.Out.Status("OK")
}

func synDumpCommand(ctx *call.Context) {
	x := lookup(ctx, ctx.Args[1], errNoSuchIndex(ctx.Args[1]))
	if x == nil {
		return
	}
	words := x.Definition().Synonyms.Words()
	ctx.Spend(2*call.WorkCopy*int64(words.Len()) + words.Bytes()/call.BytesPerUnit)
	count := 0
	for range words.All() {
		count++
	}
	ctx.Out.Map(count)
	for word, groups := range words.All() {
		ctx.Out.Text(word)
		ctx.Out.Array(len(groups))
		for _, group := range groups {
			ctx.Out.Text(group)
		}
	}
}

func dictAddCommand(ctx *call.Context) {
	old, name := indexesFor(ctx).Dictionaries(), string(ctx.Args[1])
	words, ok := readWords(ctx, ctx.Args[1], ctx.Args[2:], verbatim)
	if ok && makeRoom(ctx, old, name, words, 1) {
		setDictionaries(ctx, old.With(name, words...))
	}
}

func dictDelCommand(ctx *call.Context) {
	words, ok := readWords(ctx, ctx.Args[1], ctx.Args[2:], verbatim)
	if ok {
		setDictionaries(ctx, indexesFor(ctx).Dictionaries().Without(string(ctx.Args[1]), words...))
	}
}

// setDictionaries stores the dictionaries, and replies with the number of words that they have gained or lost.
func setDictionaries(ctx *call.Context, next lexicon.Lists) {
	gained := next.Len() - indexesFor(ctx).Dictionaries().Len()
	if gained != 0 {
		indexesFor(ctx).SetDictionaries(next)
		redefined(ctx)
	}
	ctx.Out.Int(int64(max(gained, -gained)))
}

func dictDumpCommand(ctx *call.Context) {
	var words []string
	for word := range indexesFor(ctx).Dictionaries().Words(string(ctx.Args[1])) {
		ctx.Spend(call.WorkCopy)
		words = append(words, word)
	}
	answerNames(ctx, words)
}
